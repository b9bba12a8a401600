/* The sum of up to 64 accounts, wherever they are, as of one moment: no transfer (transfer.c) is
 * seen by half. Build and run:
 *
 *     cc audit.c $(pkg-config --cflags --libs madkv) -o audit
 *     ./audit 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 ann bob     (the managers' addresses)
 */
#include <err.h>
#include <madkv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(int argc, char **argv)
{
    struct madkv_effect reads[64];
    struct madkv_checked checked;
    struct madkv_item item;
    const char *problem;
    struct madkv *kv;
    size_t count = 0;
    long long sum = 0;
    if (argc < 3 || argc > 2 + 64)
        errx(2, "usage: audit ADDRESS,... ACCOUNT...");
    for (char **name = argv + 2; *name != NULL; name++)
        reads[count++] =
            (struct madkv_effect){.kind = MADKV_DO_GET, .key = *name, .key_size = strlen(*name)};
    if (madkv_open(&(struct madkv_options){.manager_addrs = argv[1]}, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    if (madkv_check(kv, NULL, 0, reads, count, &checked) != MADKV_OK)
        errx(1, "%s", madkv_problem(kv));
    if (checked.end != MADKV_HELD)
        errx(1, "%s holds too much for an account", argv[2 + checked.which]);
    while (madkv_next_item(kv, &item)) {
        char text[32] = "0";
        if (item.has_value)
            snprintf(text, sizeof text, "%.*s", (int)item.value.size, item.value.data);
        sum += atoll(text);
    }
    printf("%lld\n", sum);
    madkv_close(&kv);
    return 0;
}
