/* Many calls in flight from an event loop that waits for other things too. Build and run:
 *
 *     cc loop.c $(pkg-config --cflags --libs madkv) -o loop
 *     ./loop 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668        (the managers' addresses)
 */
#include <err.h>
#include <madkv.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

enum { CALLS = 32 };

static void begin_calls(struct madkv *kv)
{
    char key[16];
    for (int i = 0; i < CALLS; i++) {
        snprintf(key, sizeof key, "loop%d", i);
        if (madkv_start(kv, MADKV_PUT, key, strlen(key), "v", 1, NULL) != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
    }
}

/* Takes what has ended, and lets the library work. */
static int take_results(struct madkv *kv)
{
    struct madkv_result result;
    int count = 0;
    while (madkv_wait(kv, 0, &result) == MADKV_OK) {
        if (result.outcome != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
        count++;
    }
    return count;
}

int main(int argc, char **argv)
{
    struct madkv_options options = {.manager_addrs = argc > 1 ? argv[1] : "", .timeout_ms = 60000};
    struct madkv *kv;
    const char *problem;
    if (argc != 2 || argv[1][0] == '-')
        errx(2, "usage: loop ADDRESS,...");
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    begin_calls(kv);
    struct pollfd events[] = {
        {.fd = madkv_descriptor(kv), .events = POLLIN}}; /* and those of others */
    int done = 0;
    while (done < CALLS) {
        if (poll(events, 1, -1) < 0)
            err(1, "poll");
        done += take_results(kv);
    }
    printf("%d calls done\n", done);
    madkv_close(&kv);
    return 0;
}
