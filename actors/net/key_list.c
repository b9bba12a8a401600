#include "actors/net/key_list.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "actors/os/clock.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"
#include "wire/auth/key_files.h"
#include "wire/cli/say.h"

enum { HASH_BITS = 48 };

struct key_list {
    char path[PATH_MAX];                /* of the file */
    struct wire_writer text;            /* of the list in force; the reading thread's own */
    char said[WIRE_KEYS_PROBLEM_BYTES]; /* what is wrong with the file, or empty; likewise */
    pthread_mutex_t lock;               /* of `list`, `hash` and `changed_at` */
    struct wire_list list;              /* in force */
    uint64_t hash;                      /* of its keys and rights */
    wire_time changed_at;               /* when it replaced another list; 0: it is the first */
    atomic_uint_fast64_t version;       /* counts the lists that came into force */
    atomic_bool is_bad;                 /* the file is not a valid list now */
};

/* Hashes keys and rights only: names, comments and the order of lines admit no client. Cuts the
 * upper bits, since readers of JSON round larger numbers. */
static uint64_t hash_of(const struct wire_list *list)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct wire_listed *client = &list->clients[i];
        uint64_t hash =
            wire_hash_seeded(span_of(client->key.bytes, sizeof client->key.bytes), client->right);
        sum += client->prefix[0] == '\0' ? hash : wire_hash_seeded(span_text(client->prefix), hash);
    }
    return sum % (UINT64_C(1) << HASH_BITS);
}

static bool take_text(struct key_list *self, struct span text, char *problem)
{
    struct wire_list list;
    if (self->text.size > 0 && span_equal(text, wire_writer_span(&self->text)))
        return true;
    if (!key_files_parse_list(self->path, text, &list, problem))
        return false;
    wire_writer_clear(&self->text);
    wire_write_raw(&self->text, text);
    pthread_mutex_lock(&self->lock);
    wire_list_free(&self->list);
    self->list = list;
    self->hash = hash_of(&list);
    self->changed_at = self->version == 0 ? 0 : clock_now();
    pthread_mutex_unlock(&self->lock);
    self->version++;
    return true;
}

static bool load(struct key_list *self, char *problem)
{
    struct wire_writer text = {0};
    bool is_good = key_files_read_text(self->path, &text, problem) &&
                   take_text(self, wire_writer_span(&text), problem);
    wire_writer_free(&text);
    return is_good;
}

struct key_list *key_list_open(const char *path, char problem[WIRE_KEYS_PROBLEM_BYTES])
{
    struct key_list *self = wire_calloc(1, sizeof *self);
    snprintf(self->path, sizeof self->path, "%s", path);
    pthread_mutex_init(&self->lock, NULL);
    if (!load(self, problem))
        key_list_close(&self);
    return self;
}

void key_list_close(struct key_list **key_list)
{
    struct key_list *self = *key_list;
    *key_list = NULL;
    if (self == NULL)
        return;
    wire_list_free(&self->list);
    wire_writer_free(&self->text);
    pthread_mutex_destroy(&self->lock);
    free(self);
}

void key_list_reload(struct key_list *self)
{
    char problem[WIRE_KEYS_PROBLEM_BYTES] = "";
    uint64_t before = self->version;
    bool is_good = load(self, problem);
    if (!is_good && strcmp(problem, self->said) != 0)
        wire_warn("--keys: %s; the list from before stays in force", problem);
    if (is_good && (self->version != before || self->is_bad))
        wire_say("--keys: '%s' is in force; clients listed: %zu", self->path, self->list.count);
    memcpy(self->said, problem, sizeof self->said);
    self->is_bad = !is_good;
}

uint64_t key_list_version(const struct key_list *self)
{
    return self->version;
}

bool key_list_find(struct key_list *self, const struct wire_key *key, struct wire_listed *client)
{
    pthread_mutex_lock(&self->lock);
    const struct wire_listed *found = wire_list_find(&self->list, key);
    if (found != NULL)
        *client = *found;
    pthread_mutex_unlock(&self->lock);
    return found != NULL;
}

void key_list_figures(struct key_list *self, struct wire_writer *out)
{
    pthread_mutex_lock(&self->lock);
    size_t count = self->list.count;
    uint64_t hash = self->hash;
    wire_time changed_at = self->changed_at;
    pthread_mutex_unlock(&self->lock);
    wire_figure_number(out, "keys.listed", count);
    wire_figure_number(out, "keys.list_hash", hash);
    if (changed_at != 0)
        wire_figure_number(out, "keys.list_changed_ms",
                           (uint64_t)((clock_now() - changed_at) / WIRE_MS));
    wire_figure_number(out, "keys.list_is_bad", self->is_bad);
    wire_figure_number(out, "keys.knows_prefixes", 1);
}
