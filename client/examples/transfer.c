/* Money that moves from one account to another one, wherever the two are, and never below 0: both
 * change at once, or neither does. Build and run:
 *
 *     cc transfer.c $(pkg-config --cflags --libs madkv) -o transfer
 *     ./transfer 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 ann bob 25     (the managers'
 * addresses)
 */
#include <err.h>
#include <madkv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What an account holds: one that is not there, nothing. */
static long long balance_of(const struct madkv_item *item)
{
    char text[32] = "0";
    if (item->has_value)
        snprintf(text, sizeof text, "%.*s", (int)item->value.size, item->value.data);
    return atoll(text);
}

int main(int argc, char **argv)
{
    struct madkv_options options = {.manager_addrs = argc > 1 ? argv[1] : ""};
    struct madkv_checked checked = {.end = MADKV_NOT_HELD};
    struct madkv_effect effects[2];
    const char *problem;
    struct madkv *kv;
    if (argc != 5 || atoll(argv[4]) <= 0)
        errx(2, "usage: transfer ADDRESS,... FROM TO AMOUNT");
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    while (checked.end == MADKV_NOT_HELD) { /* somebody else changed the account meanwhile */
        struct madkv_item from;
        if (madkv_get_item(kv, argv[2], strlen(argv[2]), &from) != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
        if (balance_of(&from) < atoll(argv[4]))
            errx(1, "%s has only %lld", argv[2], balance_of(&from));
        struct madkv_guard same = {.kind = MADKV_HAS_VERSION,
                                   .key = argv[2],
                                   .key_size = strlen(argv[2]),
                                   .version = from.version};
        for (int i = 0; i < 2; i++)
            effects[i] = (struct madkv_effect){.kind = MADKV_DO_ADD,
                                               .key = argv[2 + i],
                                               .key_size = strlen(argv[2 + i]),
                                               .amount = i == 0 ? -atoll(argv[4]) : atoll(argv[4]),
                                               .life_ms = MADKV_KEEP};
        if (madkv_check(kv, &same, 1, effects, 2, &checked) != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
    }
    if (checked.end != MADKV_HELD)
        errx(1, "%s holds no whole number, or the sum is too large", argv[2 + checked.which]);
    struct madkv_item item;
    for (int i = 0; madkv_next_item(kv, &item); i++)
        printf("%s %lld\n", argv[2 + i], balance_of(&item));
    madkv_close(&kv);
    return 0;
}
