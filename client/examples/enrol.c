/* Enrols a student in a class, unless the student attends five already: enrol ann algebra.
 * MADKV_MANAGER_ADDRS names the cluster. */
#include <err.h>
#include <madkv.h>
#include <stdio.h>
#include <string.h>

enum { CLASSES_MAX = 5 };

/* Returns the number of keys with that prefix, and a guard that holds while they stay the same. */
static int count_classes(struct madkv *kv, const char *prefix, struct madkv_guard *same,
                         struct madkv_range_room *room)
{
    const struct madkv_range range = {
        .prefix = prefix, .prefix_size = strlen(prefix), .limit = CLASSES_MAX, .keys_only = true};
    const struct madkv_effect scan = madkv_range_effect(&range, false, room);
    struct madkv_checked checked;
    struct madkv_item item;
    struct madkv_bytes key, value;
    int count = 0;
    if (madkv_check(kv, NULL, 0, &scan, 1, &checked) != MADKV_OK || !madkv_next_item(kv, &item))
        errx(1, "%s", madkv_problem(kv));
    struct madkv_page page = madkv_page_open(item.value);
    while (madkv_page_next(&page, &key, &value))
        count++;
    *same = madkv_range_guard(item.value, NULL, 0, room);
    return count;
}

int main(int argc, char **argv)
{
    struct madkv *kv;
    const char *problem;
    char prefix[600], key[1200];
    if (argc != 3) {
        fputs("usage: enrol STUDENT CLASS\n", stderr);
        return 2;
    }
    if (madkv_open(&(struct madkv_options){0}, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    snprintf(prefix, sizeof prefix, "attends/%s/", argv[1]);
    snprintf(key, sizeof key, "%s%s", prefix, argv[2]);
    const struct madkv_effect put = {.kind = MADKV_DO_PUT, .key = key, .key_size = strlen(key)};
    struct madkv_checked checked = {.end = MADKV_NOT_HELD};
    struct madkv_range_room room;
    struct madkv_guard same;
    while (checked.end == MADKV_NOT_HELD && count_classes(kv, prefix, &same, &room) < CLASSES_MAX)
        if (madkv_check(kv, &same, 1, &put, 1, &checked) != MADKV_OK)
            errx(1, "%s", madkv_problem(kv));
    puts(checked.end == MADKV_HELD ? "enrolled" : "too many classes");
    madkv_close(&kv);
    return 0;
}
