/* Enrols a student in a class, unless the student attends five already: enrol ann algebra.
 * MADKV_MANAGER_ADDRS names the cluster. */
#include <err.h>
#include <madkv.h>
#include <stdio.h>
#include <string.h>

enum { CLASSES_MAX = 5 };

struct enrolment {
    char prefix[600]; /* of the student's keys */
    char key[1200];
};

/* It runs again if another client changes the student's classes meanwhile. */
static bool enrol(struct madkv_tx *tx, void *argument)
{
    const struct enrolment *wanted = argument;
    const struct madkv_range classes = {
        .prefix = wanted->prefix, .prefix_size = strlen(wanted->prefix), .keys_only = true};
    struct madkv_page pairs;
    struct madkv_bytes key, value;
    int count = 0;
    if (madkv_tx_scan(tx, &classes, false, &pairs) != MADKV_TX_OK)
        return false;
    while (madkv_page_next(&pairs, &key, &value))
        count++;
    madkv_tx_put(tx, wanted->key, strlen(wanted->key), "", 0, MADKV_EVER);
    return count < CLASSES_MAX;
}

int main(int argc, char **argv)
{
    struct madkv *kv;
    const char *problem;
    struct enrolment wanted;
    if (argc != 3) {
        fputs("usage: enrol STUDENT CLASS\n", stderr);
        return 2;
    }
    if (madkv_open(&(struct madkv_options){0}, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    snprintf(wanted.prefix, sizeof wanted.prefix, "attends/%s/", argv[1]);
    snprintf(wanted.key, sizeof wanted.key, "%s%s", wanted.prefix, argv[2]);
    const enum madkv_tx_status status = madkv_transact(kv, enrol, &wanted);
    if (status != MADKV_TX_OK && status != MADKV_TX_CANCELLED)
        errx(1, "%s", madkv_problem(kv));
    puts(status == MADKV_TX_OK ? "enrolled" : "too many classes");
    madkv_close(&kv);
    return 0;
}
