/* One handle for many callers, some of which leave. Build and run:
 *
 *     cc callers.c $(pkg-config --cflags --libs madkv) -o callers
 *     ./callers 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668        (the managers' addresses)
 */
#include <err.h>
#include <madkv.h>
#include <stdio.h>

enum { CALLERS = 2000, QUEUE_BYTES = 64 * 1024 * 1024 };

int main(int argc, char **argv)
{
    struct madkv_options options = {.manager_addrs = argc > 1 ? argv[1] : "", .timeout_ms = 60000};
    struct madkv *kv;
    const char *problem;
    if (argc != 2 || argv[1][0] == '-')
        errx(2, "usage: callers ADDRESS,...");
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    madkv_set_queue(kv, QUEUE_BYTES);
    madkv_set_ordered(kv, false); /* the callers know nothing of each other */

    for (int i = 0; i < CALLERS; i++) {
        char key[32];
        uint64_t call;
        const int size = snprintf(key, sizeof key, "callers/%d", i);
        if (madkv_start(kv, MADKV_PUT, key, (size_t)size, "v", 1, &call) != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
        if (i % 10 == 0)
            madkv_cancel(kv, call); /* this caller has left */
    }

    struct madkv_result result;
    int ends[MADKV_UNKNOWN + 1] = {0};
    while (madkv_wait(kv, -1, &result) == MADKV_OK)
        ends[result.outcome]++;
    printf("%d done, %d not applied, %d unknown\n", ends[MADKV_OK], ends[MADKV_FAILED],
           ends[MADKV_UNKNOWN]);
    madkv_close(&kv);
    return 0;
}
