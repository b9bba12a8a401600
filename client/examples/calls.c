/* Every call once. Build and run:
 *
 *     cc calls.c $(pkg-config --cflags --libs madkv) -o calls
 *     ./calls 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668        (the managers' addresses)
 */
#include <err.h>
#include <madkv.h>
#include <stdio.h>

static void check(struct madkv *kv, enum madkv_outcome outcome)
{
    if (outcome == MADKV_UNKNOWN)
        errx(2, "may or may not have been applied: %s", madkv_problem(kv));
    if (outcome != MADKV_OK)
        errx(1, "%s", madkv_problem(kv));
}

int main(int argc, char **argv)
{
    struct madkv_options options = {.manager_addrs = argc > 1 ? argv[1] : "", .timeout_ms = 60000};
    struct madkv *kv;
    const char *problem;
    if (argc != 2 || argv[1][0] == '-')
        errx(2, "usage: calls ADDRESS,...");
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);

    struct madkv_bytes key, value;
    bool found;
    check(kv, madkv_put(kv, "fruit", 5, "apple", 5, &found));
    check(kv, madkv_swap(kv, "fruit", 5, "pear", 4, &found, &value));
    printf("fruit was %.*s\n", (int)value.size, value.data);
    check(kv, madkv_get(kv, "fruit", 5, &found, &value));
    printf("fruit is %.*s\n", (int)value.size, value.data);
    check(kv, madkv_scan(kv, "a", 1, "z", 1));
    while (madkv_next(kv, &key, &value))
        printf("%.*s: %.*s\n", (int)key.size, key.data, (int)value.size, value.data);
    check(kv, madkv_delete(kv, "fruit", 5, &found));
    printf("fruit is %s\n", found ? "gone" : "unknown");
    madkv_close(&kv);
    return 0;
}
