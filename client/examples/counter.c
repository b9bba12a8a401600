/* A counter that many programs add to at once: nothing is lost, and nothing counts twice. Build and
 * run:
 *
 *     cc counter.c $(pkg-config --cflags --libs madkv) -o counter
 *     ./counter 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 visits        (the managers'
 * addresses, a name)
 *     ./counter 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 visits 40 100 (adds 40, a hundred
 * times)
 */
#include <err.h>
#include <madkv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(int argc, char **argv)
{
    struct madkv_options options = {.manager_addrs = argc > 1 ? argv[1] : ""};
    const char *name = argc > 2 ? argv[2] : "counter", *problem;
    struct madkv_effect add = {
        .kind = MADKV_DO_ADD, .key = name, .key_size = strlen(name), .life_ms = MADKV_KEEP};
    struct madkv *kv;
    add.amount = argc > 3 ? atoll(argv[3]) : 1;
    if (argc < 2 || argc > 5 || argv[1][0] == '-')
        errx(2, "usage: counter ADDRESS,... [KEY [AMOUNT [TIMES]]]");
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    for (long left = argc > 4 ? atol(argv[4]) : 1; left > 0; left--) {
        struct madkv_checked checked;
        struct madkv_item sum;
        if (madkv_check(kv, NULL, 0, &add, 1, &checked) != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
        if (checked.end != MADKV_HELD)
            errx(1, "%s is no whole number, or the sum is too large", name);
        madkv_next_item(kv, &sum);
        printf("%.*s\n", (int)sum.value.size, sum.value.data);
    }
    madkv_close(&kv);
    return 0;
}
