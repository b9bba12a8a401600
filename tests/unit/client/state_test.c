/* What the shell's prompt says of the cluster. */
#include "client/cli/state.h"

#include <stdio.h>

#include "tests/unit/client/fake.h"
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

enum {
    LIST_BYTES = 1024,
    TRIES = 20,
};

static void add_line(void *argument, const char *line)
{
    char *list = argument;
    size_t size = strlen(list);
    snprintf(list + size, LIST_BYTES - size, "%s\n", line);
}

/* Asks until that server is listed, and up: on a slow machine it may answer too late for once. */
static void expect_listed(struct state *state, const char *server)
{
    const char *line = NULL;
    char list[LIST_BYTES];
    for (int i = 0; i < TRIES && (line == NULL || strstr(line, "up") == NULL); i++) {
        list[0] = '\0';
        state_list(state, add_line, list);
        line = strstr(list, server);
    }
    ck_assert_msg(line != NULL && strstr(line, "up") != NULL, "%s is not up in: %s", server, list);
}

static struct state *state_of(struct fake *manager)
{
    struct madkv *kv;
    fake_be_manager(manager);
    ck_assert_int_eq(madkv_open(&(struct madkv_options){.manager_addrs = fake_address(manager)}, &kv, NULL), MADKV_OK);
    struct state *state = state_new(kv);
    madkv_close(&kv);
    return state;
}

TEST_CASE("client", "state", .timeout_s = 60);

/* The cluster was founded anew behind the same manager, with its server elsewhere. */
TEST(test_state_looks_for_servers_that_went_elsewhere)
{
    struct fake *manager = fake_start(FAKE_SERVES);
    struct fake *before = fake_start(FAKE_SERVES), *after = fake_start(FAKE_SERVES);
    struct state *state = state_of(manager);
    fake_name_server(manager, fake_address(before));
    expect_listed(state, fake_address(before));
    fake_name_server(manager, fake_address(after));
    fake_stop(&before);
    expect_listed(state, fake_address(after));
    state_free(&state);
    fake_stop(&after);
    fake_stop(&manager);
}

TEST(test_state_tells_that_writes_are_refused)
{
    struct fake *manager = fake_start(FAKE_FULL);
    struct state *state = state_of(manager);
    char text[STATE_TEXT_BYTES] = "";
    for (int i = 0; i < TRIES && strstr(text, "full") == NULL; i++)
        state_ask(state, text);
    ck_assert_str_eq(text, "disks of managers full");
    state_free(&state);
    fake_stop(&manager);
}
