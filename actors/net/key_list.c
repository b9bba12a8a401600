#include "actors/net/key_list.h"

#include <fcntl.h>
#include <libgen.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "actors/os/clock.h"
#include "actors/os/small_file.h"
#include "wire/base/figures.h"
#include "wire/auth/key_files.h"
#include "wire/cli/say.h"

struct key_list {
    char path[PATH_MAX];                /* of the file */
    const char *directory;              /* for the access list; NULL: none */
    struct wire_writer text;            /* of `file`; the reading thread's own */
    char said[WIRE_KEYS_PROBLEM_BYTES]; /* what is wrong with the file, or empty; likewise */
    int store_error;                    /* errno of the last write of the access list; likewise */
    uint64_t refreshed;           /* the `version` at which the file was last compared; likewise */
    pthread_mutex_t lock;         /* of the next seven */
    struct wire_list file;        /* the last good one */
    struct wire_access access;    /* the newest one */
    bool is_unknown;              /* the stored access list was unreadable, and none came */
    bool is_unstored;             /* `access` is still to be written */
    struct wire_list list;        /* in force */
    uint64_t hash;                /* of its keys and rights */
    wire_time changed_at;         /* when it replaced another list; 0: it is the first */
    atomic_uint_fast64_t version; /* counts the lists that came into force */
    atomic_uint_fast64_t stored;  /* version of the access list in the directory */
    atomic_bool is_bad;           /* the file is not a valid list now */
};

/* The caller holds the lock. */
static void merge(struct key_list *self)
{
    const uint64_t before = self->hash;
    wire_list_free(&self->list);
    if (!self->is_unknown)
        self->list = wire_access_merge(&self->access, &self->file, WIRE_TRUST_UNORDERED);
    self->hash = wire_list_hash(&self->list);
    if (self->version++ > 0 && self->hash != before)
        self->changed_at = clock_now();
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
    wire_list_free(&self->file);
    self->file = list;
    merge(self);
    pthread_mutex_unlock(&self->lock);
    if (self->version > 1)
        wire_say("--keys: '%s' is in force; clients listed: %zu", self->path, list.count);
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
    wire_list_free(&self->file);
    wire_access_free(&self->access);
    wire_writer_free(&self->text);
    pthread_mutex_destroy(&self->lock);
    free(self);
}

void key_list_reload(struct key_list *self)
{
    char problem[WIRE_KEYS_PROBLEM_BYTES] = "";
    const uint64_t before = self->version;
    bool is_good = load(self, problem);
    if (!is_good && strcmp(problem, self->said) != 0)
        wire_warn("--keys: %s; the list from before stays in force", problem);
    if (is_good && self->is_bad && self->version == before)
        wire_say("--keys: '%s' is in force again", self->path);
    memcpy(self->said, problem, sizeof self->said);
    self->is_bad = !is_good;
}

/* Returns the file's new content, or a list without clients and removed keys if the file is current.
 * A version would turn the differences of a file of unknown age into edits. */
static struct wire_list current_file(struct key_list *self)
{
    struct wire_list list = {0};
    pthread_mutex_lock(&self->lock);
    self->refreshed = self->version;
    if (!self->is_unknown && self->hash != wire_list_hash(&self->file)) {
        struct wire_list ordered = wire_access_clients(&self->access);
        list = wire_access_merge(&self->access, &self->file, WIRE_TRUST_UNORDERED);
        if (!wire_access_is_source(&self->access, &self->file) &&
            wire_list_hash(&ordered) != self->hash)
            list.version = 0;
        wire_list_free(&ordered);
    }
    pthread_mutex_unlock(&self->lock);
    return list;
}

/* The caller has locked the file's directory. */
static void rewrite(struct key_list *self)
{
    char path[PATH_MAX], problem[WIRE_KEYS_PROBLEM_BYTES];
    if (!load(self, problem) || realpath(self->path, path) == NULL)
        return;
    struct wire_list list = current_file(self);
    if (list.count + list.removed_count > 0 && !key_files_write_list(path, &list, problem))
        wire_say("--keys: %s; the managers' newer list is in force. Copy it there before this node "
                 "goes back to version 0.2.0 or older",
                 problem);
    wire_list_free(&list);
}

void key_list_refresh(struct key_list *self)
{
    char copy[PATH_MAX];
    if (self->refreshed == self->version)
        return;
    memcpy(copy, self->path, sizeof copy);
    const int directory = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return;
    if (flock(directory, LOCK_EX | LOCK_NB) == 0)
        rewrite(self);
    close(directory);
}

void key_list_follow(struct key_list *self, const struct wire_access *access)
{
    pthread_mutex_lock(&self->lock);
    if (wire_access_is_newer(access, &self->access)) {
        wire_access_free(&self->access);
        self->access = (struct wire_access){.cluster = access->cluster,
                                            .version = access->version,
                                            .is_required = access->is_required};
        for (size_t i = 0; i < access->count; i++)
            wire_access_add(&self->access, &access->entries[i]);
        self->is_unknown = false;
        self->is_unstored = true;
        merge(self);
    }
    pthread_mutex_unlock(&self->lock);
}

const char *key_list_read_access(const char *directory, const char *name,
                                 struct wire_access *access)
{
    struct wire_writer bytes = {0};
    enum wire_error error = small_file_read(directory, name, &bytes);
    if (error == WIRE_OK)
        error = wire_access_decode(wire_writer_span(&bytes), access);
    const char *problem =
        error == WIRE_OK || error == WIRE_NOT_FOUND ? NULL : small_file_problem(error);
    wire_writer_free(&bytes);
    return problem;
}

/* The list is written once more, since a start may empty the directory. */
void key_list_recall(struct key_list *self, const char *directory, const struct wire_access *stored)
{
    self->directory = directory;
    self->is_unknown = stored == NULL;
    if (stored == NULL)
        merge(self);
    else
        key_list_follow(self, stored);
    self->changed_at = 0;
}

bool key_list_store(struct key_list *self)
{
    struct wire_writer bytes = {0};
    pthread_mutex_lock(&self->lock);
    const struct wire_access head = self->access;
    if (self->is_unstored || self->store_error != 0)
        wire_access_encode(&self->access, &bytes);
    self->is_unstored = false;
    pthread_mutex_unlock(&self->lock);
    if (bytes.size == 0)
        return false;
    int error = 0;
    if (self->directory != NULL)
        error = small_file_write(self->directory, KEY_LIST_FILE, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    if (error != 0 && self->store_error == 0)
        wire_warn("backer_path '%s': the file '" KEY_LIST_FILE "' cannot be written: %s; the new "
                  "list of clients holds only until this node ends",
                  self->directory, strerror(error));
    self->store_error = error;
    if (error == 0)
        self->stored = head.version;
    return error == 0 && self->directory != NULL && head.is_required;
}

bool key_list_is_required(struct key_list *self)
{
    pthread_mutex_lock(&self->lock);
    bool is_required = self->access.is_required || self->is_unknown;
    pthread_mutex_unlock(&self->lock);
    return is_required;
}

uint64_t key_list_version(const struct key_list *self)
{
    return self->version;
}

bool key_list_find(struct key_list *self, const struct wire_key *key, struct wire_listed *client)
{
    return key_list_find_by_id(self, span_of(key->bytes, sizeof key->bytes), client);
}

bool key_list_find_by_id(struct key_list *self, struct span id, struct wire_listed *client)
{
    bool is_found = false;
    assert(id.size >= WIRE_KEY_ID_BYTES && id.size <= WIRE_KEYS_KEY_BYTES);
    pthread_mutex_lock(&self->lock);
    for (size_t i = 0; i < self->list.count && !is_found; i++) {
        is_found = memcmp(self->list.clients[i].key.bytes, id.data, id.size) == 0;
        if (is_found)
            *client = self->list.clients[i];
    }
    pthread_mutex_unlock(&self->lock);
    return is_found;
}

bool key_list_is_removed(struct key_list *self, const struct wire_key *key)
{
    pthread_mutex_lock(&self->lock);
    const bool is_removed = wire_list_is_removed(&self->list, key);
    pthread_mutex_unlock(&self->lock);
    return is_removed;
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
    wire_figure_number(out, "keys.version", self->stored);
}
