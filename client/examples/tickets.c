/* Transactions from an event loop, without blocking: eight buyers each take the next ticket. Build and
 * run:
 *
 *     cc tickets.c $(pkg-config --cflags --libs madkv) -o tickets
 *     ./tickets 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 [TIMEOUT_MS]
 */
#include <err.h>
#include <madkv.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { BUYERS = 8 };

/* The call of the transaction that is under way. */
enum stage { BEGINS, READS, COMMITS };

struct buyer {
    struct madkv *kv;
    struct madkv_tx *tx; /* NULL: it has ended */
    uint64_t call;       /* its request in flight; 0: none */
    int64_t wake_ms;     /* without a request: the end of its pause */
    long ticket;
    enum stage stage;
    bool has_bought;
};

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Gives up the buyer's turns. These requests are only advice, so it ignores their results. */
static void end(struct buyer *self)
{
    const struct madkv_tx_state *state = madkv_tx_state(self->tx);
    for (enum madkv_tx_status status = madkv_tx_end(self->tx); status == MADKV_TX_PENDING;
         status = madkv_tx_resume(self->tx, NULL, 0))
        madkv_start_request(self->kv, state->request.data, state->request.size, NULL);
    madkv_tx_close(&self->tx);
}

/* After an unknown outcome the commit may still happen. A second try could buy a second ticket. */
static void give_up(struct buyer *self, bool is_unknown, const char *why)
{
    if (is_unknown)
        printf("perhaps ticket %ld: %s\n", self->ticket, why);
    else
        printf("no ticket: %s\n", why);
    end(self);
}

static enum madkv_tx_status write_and_commit(struct buyer *self)
{
    struct madkv_page pairs = madkv_tx_state(self->tx)->pairs;
    struct madkv_bytes sold = {"", 0};
    char number[24], key[48];
    madkv_page_next(&pairs, NULL, &sold);
    snprintf(number, sizeof number, "%.*s", (int)sold.size, sold.data);
    self->ticket = strtol(number, NULL, 10) + 1;
    snprintf(number, sizeof number, "%ld", self->ticket);
    snprintf(key, sizeof key, "tickets/%s", number);
    enum madkv_tx_status status = madkv_tx_put(self->tx, key, strlen(key), "sold", 4, MADKV_EVER);
    if (status == MADKV_TX_OK)
        status = madkv_tx_put(self->tx, "sold", 4, number, strlen(number), MADKV_EVER);
    return status == MADKV_TX_OK ? madkv_tx_commit(self->tx) : status;
}

static void start_step(struct buyer *self)
{
    const struct madkv_tx_state *state = madkv_tx_state(self->tx);
    self->call = 0;
    if (state->request.size == 0)
        self->wake_ms = now_ms() + (state->pause_us + 999) / 1000;
    else if (madkv_start_request(self->kv, state->request.data, state->request.size, &self->call) !=
             MADKV_OK)
        give_up(self, false, madkv_problem(self->kv));
}

/* Goes on after a call with that status, until the transaction has to wait or has ended. */
static void advance(struct buyer *self, enum madkv_tx_status status)
{
    while (status == MADKV_TX_CONFLICT || (status == MADKV_TX_OK && self->stage != COMMITS)) {
        self->stage = status == MADKV_TX_CONFLICT ? BEGINS : self->stage + 1;
        if (self->stage == BEGINS)
            status = madkv_tx_begin(self->tx);
        else if (self->stage == READS)
            status = madkv_tx_get(self->tx, "sold", 4, NULL, NULL);
        else
            status = write_and_commit(self);
    }
    if (status == MADKV_TX_PENDING) {
        start_step(self);
    } else if (status == MADKV_TX_OK) {
        printf("ticket %ld\n", self->ticket);
        self->has_bought = true;
        end(self);
    } else {
        give_up(self, status == MADKV_TX_UNKNOWN || status == MADKV_TX_HUNG_UP,
                madkv_tx_state(self->tx)->problem);
    }
}

static void take_results(struct madkv *kv, struct buyer *buyers)
{
    struct madkv_result result;
    enum madkv_outcome outcome;
    while ((outcome = madkv_wait(kv, 0, &result)) == MADKV_OK) {
        struct buyer *one = buyers;
        while (one < buyers + BUYERS && (one->tx == NULL || one->call != result.call))
            one++;
        if (one == buyers + BUYERS)
            continue; /* a request of madkv_tx_end */
        if (result.outcome == MADKV_OK)
            advance(one, madkv_tx_resume(one->tx, result.value.data, result.value.size));
        else
            give_up(one, result.outcome == MADKV_UNKNOWN, madkv_problem(kv));
    }
    if (outcome == MADKV_HUNG_UP)
        errx(1, "%s", madkv_problem(kv));
}

/* Ends the pauses that are over. Returns the milliseconds until the next one ends, or -1. */
static int end_pauses(struct buyer *buyers)
{
    int64_t next_ms = -1;
    for (struct buyer *one = buyers; one < buyers + BUYERS; one++) {
        int64_t left_ms = 0;
        while (one->tx != NULL && one->call == 0 && (left_ms = one->wake_ms - now_ms()) <= 0)
            advance(one, madkv_tx_resume(one->tx, NULL, 0));
        if (left_ms > 0 && (next_ms < 0 || left_ms < next_ms))
            next_ms = left_ms;
    }
    return (int)next_ms;
}

int main(int argc, char **argv)
{
    struct buyer buyers[BUYERS] = {0};
    struct madkv *kv;
    const char *problem;
    if (argc < 2 || argc > 3 || argv[1][0] == '-')
        errx(2, "usage: tickets ADDRESS,... [TIMEOUT_MS]");
    const struct madkv_options options = {
        .manager_addrs = argv[1], .timeout_ms = argc == 3 ? strtol(argv[2], NULL, 10) : 60000};
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    madkv_set_ordered(kv, false); /* a buyer that waits must not hold up the others */
    struct pollfd events[] = {{.fd = madkv_descriptor(kv), .events = POLLIN}};
    for (struct buyer *one = buyers; one < buyers + BUYERS; one++) {
        *one = (struct buyer){.kv = kv, .tx = madkv_tx_open(options.timeout_ms)};
        if (one->tx == NULL || events[0].fd < 0)
            errx(1, "out of memory or descriptors");
        advance(one, madkv_tx_begin(one->tx));
    }
    for (int pause_ms; (pause_ms = end_pauses(buyers)) >= 0 || madkv_in_flight(kv) > 0;) {
        if (poll(events, 1, pause_ms) < 0)
            err(1, "poll");
        take_results(kv, buyers);
    }
    madkv_close(&kv);
    for (const struct buyer *one = buyers; one < buyers + BUYERS; one++)
        if (!one->has_bought)
            return 1;
    return 0;
}
