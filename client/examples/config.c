/* Keeps a configuration file on disk equal to a key, for programs that read only files. Build and
 * run, with the managers' addresses, a key and a file:
 *
 *     cc config.c $(pkg-config --cflags --libs madkv) -o config
 *     ./config 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 nginx/site site.conf
 *
 * A reader of the file finds the old text or the new one, never half of each. While there is no
 * such key there is no file; while the service cannot be reached the file stays as it is. Each
 * update prints a line, on which a script may reload the program. */
#include <err.h>
#include <errno.h>
#include <limits.h>
#include <madkv.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void write_file(const char *path, struct madkv_bytes text)
{
    char draft[PATH_MAX];
    snprintf(draft, sizeof draft, "%s.new", path);
    FILE *file = fopen(draft, "w");
    if (file == NULL || (text.size > 0 && fwrite(text.data, text.size, 1, file) != 1) ||
        fflush(file) != 0 || fsync(fileno(file)) != 0 || fclose(file) != 0)
        err(1, "%s", draft);
    if (rename(draft, path) != 0)
        err(1, "%s", path);
    printf("wrote %s\n", path);
}

static void remove_file(const char *path)
{
    if (unlink(path) == 0)
        printf("removed %s\n", path);
    else if (errno != ENOENT)
        err(1, "%s", path);
}

/* *is_there: the key is, as far as this watch has told. */
static void follow(const struct madkv_event *event, const char *path, bool *is_there)
{
    if (event->kind != MADKV_EVENT_CURRENT)
        *is_there = event->kind == MADKV_EVENT_PAIR || event->kind == MADKV_EVENT_PUT;
    if (*is_there && event->kind != MADKV_EVENT_CURRENT)
        write_file(path, event->value);
    else if (!*is_there && event->kind != MADKV_EVENT_RESET) /* the new list may bring it again */
        remove_file(path);
    fflush(stdout);
}

int main(int argc, char **argv)
{
    struct madkv *kv;
    struct madkv_result result;
    struct madkv_event event;
    const char *problem;
    bool is_there = false;
    if (argc != 4)
        errx(2, "usage: config ADDRESS,... KEY FILE");
    struct madkv_options options = {.manager_addrs = argv[1]};
    struct madkv_watching what = {.key = argv[2], .key_size = strlen(argv[2])};
    if (madkv_open(&options, &kv, &problem) != MADKV_OK)
        errx(1, "%s", problem);
    if (madkv_watch(kv, &what, NULL) != MADKV_OK)
        errx(2, "%s", madkv_problem(kv));
    while (madkv_wait(kv, -1, &result) == MADKV_OK && result.outcome == MADKV_OK)
        while (madkv_next_event(kv, &event))
            follow(&event, argv[3], &is_there);
    errx(1, "%s", madkv_problem(kv));
}
