#include "client/http/consul/entries.h"

#include <stdio.h>

#include "wire/base/hash.h"

enum {
    FOLDER_HASHES = 256,
    DELAY_MS_MAX = 60 * 1000,
    TTL_FACTOR = 2, /* as in Consul; Patroni halves its TTL for that */
    MS_NS = 1000 * 1000,
};

void entries_blame(struct run *run, const char *folder, struct span rest)
{
    task_refuse(run->task, 500,
                "the key %s%.*s below --consul_prefix is damaged, or another program wrote it",
                folder, (int)(rest.size < 100 ? rest.size : 100), (const char *)rest.data);
}

/* --- indexes ---------------------------------------------------------------------------------- */

static struct indexes load_indexes(struct run *run, const char *name)
{
    struct indexes indexes = {1, 1};
    struct span bytes;
    if (view_get(run->view, RECORD_INDEXES, span_text(name), &bytes) &&
        !record_decode_indexes(bytes, &indexes))
        entries_blame(run, RECORD_INDEXES, span_text(name));
    return indexes;
}

static void raise_indexes(struct run *run, const char *name, bool is_delete)
{
    struct indexes indexes = load_indexes(run, name);
    indexes.changed = run->index;
    indexes.deleted = is_delete ? run->index : indexes.deleted;
    view_put(run->view, RECORD_INDEXES, span_text(name), record_encode_indexes(&indexes),
             MADKV_EVER);
}

static void note_change(struct run *run, const char *name, bool is_delete)
{
    if (run->index == 0) {
        const uint64_t next = load_indexes(run, RECORD_INDEX_ALL).changed + 1;
        run->index = next > run->now_us ? next : run->now_us;
    }
    raise_indexes(run, RECORD_INDEX_ALL, is_delete);
    if (strcmp(name, RECORD_INDEX_ALL) != 0)
        raise_indexes(run, name, is_delete);
}

/* Each first folder has indexes of its own, so one tool's writes end no query of another. */
static const char *indexes_name(struct span key, char name[3])
{
    const uint8_t *slash = key.size == 0 ? NULL : memchr(key.data, '/', key.size);
    if (slash == NULL)
        return RECORD_INDEX_ALL;
    const uint64_t hash = wire_hash(span_of(key.data, (size_t)(slash - key.data)));
    snprintf(name, 3, "%02x", (unsigned)(hash % FOLDER_HASHES));
    return name;
}

struct indexes entries_indexes(struct run *run, struct span prefix)
{
    char name[3];
    return load_indexes(run, indexes_name(prefix, name));
}

uint64_t entries_sessions_index(struct run *run, bool is_changed)
{
    if (is_changed)
        note_change(run, RECORD_INDEX_SESSIONS, false);
    return load_indexes(run, RECORD_INDEX_SESSIONS).changed;
}

/* --- sessions --------------------------------------------------------------------------------- */

bool entries_load_session(struct run *run, struct span id, struct session *session)
{
    struct span bytes;
    session->id = id;
    if (!view_get(run->view, RECORD_SESSIONS, id, &bytes))
        return false;
    if (record_decode_session(bytes, session))
        return true;
    entries_blame(run, RECORD_SESSIONS, id);
    return false;
}

void entries_store_session(struct run *run, const struct session *session)
{
    view_put(run->view, RECORD_SESSIONS, session->id, record_encode_session(session),
             (session->ttl_ns + MS_NS - 1) / MS_NS * TTL_FACTOR);
}

/* --- entries ---------------------------------------------------------------------------------- */

static void put(struct run *run, const char *folder, struct span key, struct buf *value,
                uint64_t ttl_ms)
{
    struct record_name room;
    view_put(run->view, folder, record_name(key, &room), value, ttl_ms);
}

static void note_holder(struct run *run, const struct entry *entry, bool holds)
{
    char folder[sizeof RECORD_HELD + RECORD_ID_BYTES + 1];
    if (entry->session.size == 0)
        return;
    snprintf(folder, sizeof folder, RECORD_HELD "%.*s/", RECORD_ID_BYTES,
             (const char *)entry->session.data);
    put(run, folder, entry->key, holds ? buf_copy(span_text("")) : NULL, MADKV_EVER);
}

void entries_store(struct run *run, const struct entry *old, struct entry *entry)
{
    char name[3];
    const bool has_same_holder = span_equal(old->session, entry->session);
    entry->created = old->created;
    entry->modified = old->modified;
    if (old->modified != 0 && has_same_holder && old->flags == entry->flags &&
        old->locks == entry->locks && span_equal(old->value, entry->value))
        return;
    note_change(run, indexes_name(entry->key, name), false);
    entry->created = old->modified != 0 ? old->created : run->index;
    entry->modified = run->index;
    put(run, RECORD_ENTRIES, entry->key, record_encode_entry(entry), MADKV_EVER);
    if (!has_same_holder) {
        note_holder(run, old, false);
        note_holder(run, entry, true);
    }
}

void entries_remove(struct run *run, const struct entry *old)
{
    char name[3];
    if (old->modified == 0)
        return;
    note_change(run, indexes_name(old->key, name), true);
    put(run, RECORD_ENTRIES, old->key, NULL, MADKV_EVER);
    note_holder(run, old, false);
}

static struct entry release(struct run *run, const struct entry *old)
{
    const uint64_t delay_ms = (old->release.delay_ns + MS_NS - 1) / MS_NS;
    struct entry entry = {
        .key = old->key, .value = old->value, .flags = old->flags, .locks = old->locks};
    if (delay_ms > 0)
        put(run, RECORD_DELAYS, old->key, buf_copy(span_text("")),
            delay_ms < DELAY_MS_MAX ? delay_ms : DELAY_MS_MAX);
    if (old->release.deletes) {
        entries_remove(run, old);
        return (struct entry){.key = old->key};
    }
    entries_store(run, old, &entry);
    return entry;
}

struct entry entries_load_named(struct run *run, struct span name)
{
    struct entry entry = {.key = name};
    struct span bytes;
    if (!view_get(run->view, RECORD_ENTRIES, name, &bytes))
        return entry;
    if (!record_decode_entry(bytes, &entry)) {
        entries_blame(run, RECORD_ENTRIES, name);
        return (struct entry){0};
    }
    const size_t miss_count = view_miss_count(run->view);
    if (entry.session.size == 0 || view_get(run->view, RECORD_SESSIONS, entry.session, &bytes) ||
        view_miss_count(run->view) > miss_count)
        return entry;
    return release(run, &entry);
}

struct entry entries_load(struct run *run, struct span key)
{
    struct record_name room;
    struct entry entry = entries_load_named(run, record_name(key, &room));
    entry.key = key;
    return entry;
}

bool entries_next(struct run *run, const struct view_page *page, struct span prefix,
                  struct span *name, struct entry *entry)
{
    while (view_next(run->view, page, name)) {
        *entry = entries_load_named(run, *name);
        if (entry->modified != 0 && span_begins(entry->key, prefix))
            return true;
    }
    return false;
}

bool entries_is_delayed(struct run *run, struct span key)
{
    struct record_name room;
    struct span bytes;
    return view_get(run->view, RECORD_DELAYS, record_name(key, &room), &bytes);
}
