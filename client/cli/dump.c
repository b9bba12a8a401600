#include "client/cli/dump.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/call.h"
#include "client/cli/dump_share.h"
#include "client/net/key.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

static_assert(MADKV_EVER == 0, "the text takes a life of 0 for none");

/* A call that reads a pair and its remaining TTL. */
struct look {
    uint64_t call;            /* its number */
    bool found;               /* the pair is still there, ... */
    struct wire_writer value; /* ... with this value ... */
    uint64_t life_ms;         /* ... and life */
};

struct dump {
    struct madkv *kv;                   /* the service */
    struct dump_text text;              /* where the pairs go */
    struct wire_writer keys;            /* of a page, whose lives are to be asked for */
    struct look looks[MADKV_CALLS_MAX]; /* in flight, in the order of their keys */
};

static bool add_pair(void *text, struct madkv_bytes key, struct madkv_bytes value)
{
    return dump_text_add(text, span_of(key.data, key.size), span_of(value.data, value.size), 0);
}

/* --- with TTLs -------------------------------------------------------------------------------- */

static struct call_answer failure(const struct dump *self, enum madkv_outcome outcome)
{
    return (struct call_answer){.outcome = outcome, .problem = madkv_problem(self->kv)};
}

/* Takes the answers to so many looks, in whatever order they come. */
static struct call_answer take_looks(struct dump *self, size_t count)
{
    struct madkv_result result;
    struct madkv_item item;
    for (size_t left = count; left > 0; left--) {
        enum madkv_outcome outcome = madkv_wait(self->kv, -1, &result);
        outcome = outcome == MADKV_OK ? result.outcome : outcome;
        if (outcome != MADKV_OK)
            return failure(self, outcome);
        struct look *look = self->looks;
        while (look->call != result.call)
            look++;
        look->found = madkv_next_item(self->kv, &item) && item.found;
        if (!look->found)
            continue;
        wire_write_raw(&look->value, span_of(item.value.data, item.value.size));
        look->life_ms = item.life_ms;
    }
    return (struct call_answer){0};
}

/* Reads the page's next keys with their TTLs, and writes them in order. */
static struct call_answer add_looked(struct dump *self, struct wire_reader *page)
{
    struct span keys[MADKV_CALLS_MAX];
    size_t count = 0;
    while (count < MADKV_CALLS_MAX && wire_read_more(page)) {
        struct look *look = &self->looks[count];
        struct span key = keys[count++] = wire_read_bin(page, WIRE_KEY_BYTES_MAX);
        wire_writer_clear(&look->value);
        enum madkv_outcome outcome =
            madkv_start(self->kv, MADKV_ITEM, key.data, key.size, NULL, 0, &look->call);
        if (outcome != MADKV_OK)
            return failure(self, outcome);
    }
    struct call_answer answer = take_looks(self, count);
    for (size_t i = 0; i < count && answer.outcome == MADKV_OK; i++) {
        const struct look *look = &self->looks[i];
        if (look->found)
            dump_text_add(&self->text, keys[i], wire_writer_span(&look->value), look->life_ms);
    }
    return answer;
}

/* Scans the keys page by page, and then reads each pair with its TTL. */
static struct call_answer add_with_lives(struct dump *self, const struct line_call *scan)
{
    struct madkv_range range = {.prefix = scan->prefix.data,
                                .prefix_size = scan->prefix.size,
                                .keys_only = true,
                                .one_page = true};
    struct madkv_bytes key, value;
    uint8_t last[WIRE_KEY_BYTES_MAX];
    struct call_answer answer = {0};
    bool more = true;
    while (more && answer.outcome == MADKV_OK && self->text.error == 0) {
        enum madkv_outcome outcome = madkv_scan_with(self->kv, &range);
        if (outcome != MADKV_OK)
            return failure(self, outcome);
        wire_writer_clear(&self->keys);
        while (madkv_next(self->kv, &key, &value)) {
            wire_write_bin(&self->keys, span_of(key.data, key.size));
            memcpy(last, key.data, key.size);
            range.after = last;
            range.after_size = key.size;
        }
        more = madkv_more(self->kv);
        struct wire_reader page = wire_reader_of(wire_writer_span(&self->keys));
        while (wire_read_more(&page) && answer.outcome == MADKV_OK && self->text.error == 0)
            answer = add_looked(self, &page);
    }
    return answer;
}

static void free_looks(struct dump *self)
{
    for (size_t i = 0; i < MADKV_CALLS_MAX; i++)
        wire_writer_free(&self->looks[i].value);
    wire_writer_free(&self->keys);
}

/* A scan does not show TTLs, but the list of a watch does. */
static void count_ttls(struct dump *self, struct span prefix)
{
    const struct madkv_watching what = {
        .prefix = prefix.data, .prefix_size = prefix.size, .keys_only = true};
    struct madkv_result result;
    struct madkv_event event;
    uint64_t watch = 0, count = 0;
    bool is_listed = false;
    madkv_watch(self->kv, &what, &watch);
    while (!is_listed && madkv_wait(self->kv, -1, &result) == MADKV_OK &&
           result.outcome == MADKV_OK) {
        while (!is_listed && madkv_next_event(self->kv, &event)) {
            count += event.kind == MADKV_EVENT_PAIR && event.life_ms != MADKV_EVER;
            count = event.kind == MADKV_EVENT_RESET ? 0 : count;
            is_listed = event.kind == MADKV_EVENT_CURRENT;
        }
    }
    if (is_listed)
        self->text.dropped_ttls = count;
    else
        wire_say("the dump drops all TTLs, and cannot count them: %s", madkv_problem(self->kv));
    madkv_unwatch(self->kv, watch);
}

/* --- the whole -------------------------------------------------------------------------------- */

/* Returns NULL, or why pairs are missing. */
static const char *add_all(struct dump *self, const struct line_call *scan, bool lives)
{
    struct call_answer answer =
        lives ? add_with_lives(self, scan) : call_scan(self->kv, scan, add_pair, &self->text);
    free_looks(self);
    return answer.outcome == MADKV_OK ? NULL : answer.problem;
}

int dump_run(struct madkv *kv, const struct madkv_options *options, const struct line_call *scan,
             bool lives, const char *path)
{
    struct dump self = {.kv = kv, .text = dump_text_open(path)};
    struct dump_share share = {0};
    const char *problem =
        options->server_addrs == NULL ? NULL : dump_share_find(kv, options, &share);
    if (problem == NULL)
        problem = add_all(&self, scan, lives);
    if (problem == NULL && options->server_addrs != NULL && share.missing_slots == 0)
        problem = dump_share_find(kv, options, &share); /* slots may have left meanwhile */
    if (problem == NULL && !lives && self.text.error == 0 && self.text.pairs > 0)
        count_ttls(&self, scan->prefix);
    self.text.missing_slots = share.missing_slots;
    int status = dump_text_close(&self.text, problem);
    return status == WIRE_EXIT_OK ? dump_share_judge(&share) : status;
}

/* --- at one moment ---------------------------------------------------------------------------- */

/* Runs the madkv-admin that belongs to this program, where the two are installed or were built.
 * Returns if there is none. */
static void run_own_admin(char *const *words)
{
    static const char *const places[] = {"madkv-admin", "../tools/admin/madkv-admin"};
    char own[PATH_MAX] = "", path[PATH_MAX + 32];
    char *slash = readlink("/proc/self/exe", own, sizeof own - 1) > 0 ? strrchr(own, '/') : NULL;
    for (size_t i = 0; slash != NULL && i < sizeof places / sizeof places[0]; i++) {
        snprintf(path, sizeof path, "%.*s/%s", (int)(slash - own), own, places[i]);
        execv(path, words);
    }
}

int dump_run_at_once(const char *manager_addrs, const char *prefix, bool lives, const char *path)
{
    const char *words[10] = {"madkv-admin", "dump", "--manager_addrs", manager_addrs};
    size_t count = 4;
    if (manager_addrs == NULL)
        wire_say_die(WIRE_EXIT_USAGE, "--at_once: given --server_addrs, expected --manager_addrs");
    if (prefix != NULL && prefix[0] != '\0') {
        words[count++] = "--prefix";
        words[count++] = prefix;
    }
    if (lives)
        words[count++] = "--lives";
    words[count++] = "--";
    words[count] = path;
    client_key_export();
    run_own_admin((char *const *)words);
    execvp(words[0], (char *const *)words);
    wire_say("--at_once needs the program madkv-admin, beside madkv-client or in PATH: %s",
             strerror(errno));
    return WIRE_EXIT_FAILED;
}
