/* Names expire. The clock stands until a test moves it, and the name server answers when told. */
#include <netdb.h>
#include <sched.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <time.h>

#include "tests/unit/support/test.h"
#include "wire/net/dial.h"

static const char OLD[] = "10.0.0.1", NEW[] = "10.0.0.2";

static _Atomic int64_t clock_ms = 1;
static const char *_Atomic next_answer; /* NULL: the look-up fails */
static sem_t may_answer;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __real_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **found);
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **found);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);

int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **found)
{
    if ((hints->ai_flags & AI_NUMERICHOST) == 0) {
        sem_wait(&may_answer);
        host = next_answer;
    }
    return host == NULL ? EAI_AGAIN : __real_getaddrinfo(host, service, hints, found);
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    (void)clock;
    *now = (struct timespec){clock_ms / 1000, clock_ms % 1000 * 1000000};
    return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* Returns "" if the name has no address now. */
static const char *find(const char *name)
{
    static char number[WIRE_NUMBER_BYTES];
    return wire_names_find(name, 0, number) == 0 ? "" : number;
}

/* Answers one look-up, and waits until the name has the expected address. */
static void answer(const char *name, const char *number, const char *expected)
{
    next_answer = number;
    sem_post(&may_answer);
    while (strcmp(find(name), expected) != 0)
        sched_yield();
}

static void setup(void)
{
    sem_init(&may_answer, 0, 0);
}

TEST_CASE("names", "all", .setup = setup, .timeout_s = 20);

TEST(test_name_in_use_is_looked_up_again_without_a_failure)
{
    answer("used", OLD, OLD);
    clock_ms += WIRE_NAMES_LIFE_MS / 2;
    ck_assert_str_eq(find("used"), OLD);
    answer("used", NEW, NEW);
    ck_assert(!wire_dial_has_number("used:1", OLD));
}

TEST(test_expired_address_is_withheld_until_the_name_server_answers)
{
    struct wire_dial dial;
    answer("idle", OLD, OLD);
    clock_ms += WIRE_NAMES_LIFE_MS;
    wire_dial_begin(&dial, "idle:1", 1);
    ck_assert_str_eq(dial.endpoint, "");
    wire_dial_lost(&dial, 1);
    ck_assert_uint_eq(dial.turn, 0); /* the host's first address is still the next to try */
    answer("idle", NEW, NEW);
}

TEST(test_expired_address_is_used_while_the_name_server_is_dead)
{
    answer("orphan", OLD, OLD);
    clock_ms += WIRE_NAMES_LIFE_MS;
    ck_assert_str_eq(find("orphan"), "");
    answer("orphan", NULL, OLD);

    clock_ms += WIRE_NAMES_LIFE_MS;
    ck_assert_str_eq(find("orphan"), "");
    clock_ms += WIRE_NAMES_HOLD_MS;
    ck_assert_str_eq(find("orphan"), OLD);
    answer("orphan", NEW, NEW);
}
