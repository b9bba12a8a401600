/* A queue of tasks: many programs push, many pop, and each task goes to one of them. Build and run:
 *
 *     cc queue.c $(pkg-config --cflags --libs madkv) -o queue
 *     ./queue 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 mail push hello     (the managers'
 * addresses, a name)
 *     ./queue 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 mail pop            (status 8: the queue
 * is empty)
 *     ./queue 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 mail wait           (pop, as soon as
 * there is a task)
 *
 * A task is a key, `mail/` and its number, which a counter gave: so the oldest comes first in a
 * scan. Two programs may see the same task there; only one of them removes it. A task can appear
 * after one with a higher number, so never resume a scan behind the last task that you saw. */
#include <err.h>
#include <inttypes.h>
#include <madkv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { EMPTY = 8, KEY_BYTES = 512 };

/* One effect without a guard; returns what came of it. */
static struct madkv_item change(struct madkv *kv, const struct madkv_effect *effects, size_t count)
{
    struct madkv_checked checked;
    struct madkv_item item = {0};
    if (madkv_check(kv, NULL, 0, effects, count, &checked) != MADKV_OK)
        errx(1, "%s", madkv_problem(kv));
    if (checked.end != MADKV_HELD)
        errx(1, "the queue's counter is no number");
    madkv_next_item(kv, &item);
    return item;
}

static void push(struct madkv *kv, const char *name, const char *task)
{
    char counter[KEY_BYTES], key[KEY_BYTES], digits[24];
    snprintf(counter, sizeof counter, "%s#last", name);
    struct madkv_effect add = {
        .kind = MADKV_DO_ADD, .key = counter, .key_size = strlen(counter), .amount = 1};
    struct madkv_item number = change(kv, &add, 1);
    snprintf(digits, sizeof digits, "%.*s", (int)number.value.size, number.value.data);
    snprintf(key, sizeof key, "%s/%020" PRIu64, name, (uint64_t)strtoull(digits, NULL, 10));
    if (madkv_put(kv, key, strlen(key), task, strlen(task), NULL) != MADKV_OK)
        errx(1, "%s", madkv_problem(kv));
}

/* False: there is none. */
static bool pop(struct madkv *kv, const char *name)
{
    char first[KEY_BYTES], last[KEY_BYTES], oldest[KEY_BYTES];
    struct madkv_bytes key, value;
    snprintf(first, sizeof first, "%s/0", name);
    snprintf(last, sizeof last, "%s/9", name);
    for (;;) {
        if (madkv_scan(kv, first, strlen(first), last, strlen(last)) != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
        if (!madkv_next(kv, &key, &value))
            return false;
        memcpy(oldest, key.data, key.size);
        const struct madkv_effect take[] = {
            {.kind = MADKV_DO_GET, .key = oldest, .key_size = key.size},
            {.kind = MADKV_DO_DELETE, .key = oldest, .key_size = key.size}};
        struct madkv_item task = change(kv, take, 2);
        if (task.found) { /* else somebody else was quicker */
            printf("%.*s\n", (int)task.value.size, task.value.data);
            return true;
        }
    }
}

/* Tries again whenever the watch has news. It begins with CURRENT, so a task that was pushed before
 * is found then, and a later one is an event. */
static void pop_or_wait(struct madkv *kv, const char *name)
{
    char prefix[KEY_BYTES];
    struct madkv_result result;
    struct madkv_event event;
    snprintf(prefix, sizeof prefix, "%s/", name);
    struct madkv_watching what = {
        .prefix = prefix, .prefix_size = strlen(prefix), .keys_only = true, .from_now = true};
    if (madkv_watch(kv, &what, NULL) != MADKV_OK)
        errx(1, "%s", madkv_problem(kv));
    for (bool has_news = false; !has_news || !pop(kv, name);) {
        if (madkv_wait(kv, -1, &result) != MADKV_OK || result.outcome != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
        for (has_news = false; madkv_next_event(kv, &event);)
            has_news |= event.kind == MADKV_EVENT_PUT || event.kind == MADKV_EVENT_CURRENT;
    }
}

int main(int argc, char **argv)
{
    struct madkv_options options = {.manager_addrs = argc > 1 ? argv[1] : ""};
    struct madkv *kv;
    const char *problem;
    bool pushes = argc == 5 && strcmp(argv[3], "push") == 0,
         pops = argc == 4 && strcmp(argv[3], "pop") == 0,
         waits = argc == 4 && strcmp(argv[3], "wait") == 0;
    if (!pushes && !pops && !waits)
        errx(2, "usage: queue ADDRESS,... NAME push TASK | pop | wait");
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    bool done = true;
    if (pushes)
        push(kv, argv[2], argv[4]);
    else if (waits)
        pop_or_wait(kv, argv[2]);
    else
        done = pop(kv, argv[2]);
    madkv_close(&kv);
    return done ? 0 : EMPTY;
}
