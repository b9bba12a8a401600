#include "client/http/consul/rules.h"

#include <stdlib.h>

#include "client/http/consul/operations.h"
#include "wire/cli/words.h"

/* --- pages ------------------------------------------------------------------------------------ */

static bool is_first_page(const struct task *task)
{
    return task->done.after_size == 0;
}

static void go_on_after(struct task *task, struct span key)
{
    if (key.size > 0)
        memcpy(task->next.after, key.data, key.size);
    task->next.after_size = key.size;
}

static const struct view_page *scan(struct run *run, const char *folder, struct span prefix,
                                    bool keys_only)
{
    struct task *task = run->task;
    const struct view_range range = {.folder = folder,
                                     .prefix = record_stem(prefix),
                                     .after = span_of(task->done.after, task->done.after_size),
                                     .limit = task_page_limit(task),
                                     .keys_only = keys_only};
    const struct view_page *page = view_scan(run->view, &range);
    go_on_after(task, view_page_end(page));
    return page;
}

/* The body so far becomes an item of the list. */
static void add_item(struct task *task, struct span key)
{
    wire_write_bin(&task->items, key);
    wire_write_bin(&task->items, wire_writer_span(&task->body));
    wire_writer_clear(&task->body);
}

struct item {
    struct span key, json; /* they point into task->items */
};

static int compare_items(const void *first, const void *second)
{
    return span_compare(((const struct item *)first)->key, ((const struct item *)second)->key);
}

/* Makes the body after the last page. Long keys come in no order, and may repeat a folder. */
static void end_items(struct run *run, bool may_be_empty)
{
    struct task *task = run->task;
    struct wire_writer list = {0};
    if (task->next.after_size > 0 || task->problem[0] != '\0' || view_miss_count(run->view) > 0)
        return;
    for (struct wire_reader in = wire_reader_of(wire_writer_span(&task->items));
         wire_read_more(&in);) {
        struct item item = {.key = wire_read_bin(&in, UINT32_MAX)};
        item.json = wire_read_bin(&in, UINT32_MAX);
        wire_write_raw(&list, span_of(&item, sizeof item));
    }
    struct item *items = (struct item *)(void *)list.data;
    if (items == NULL) {
        wire_write_text(&task->body, may_be_empty ? "[]" : "");
        task->status = may_be_empty ? 200 : 404;
        return;
    }
    qsort(items, list.size / sizeof *items, sizeof *items, compare_items);
    for (size_t i = 0; i < list.size / sizeof *items; i++) {
        if (i > 0 && span_equal(items[i].key, items[i - 1].key))
            continue;
        wire_write_text(&task->body, i == 0 ? "[" : ",");
        wire_write_raw(&task->body, items[i].json);
    }
    wire_write_text(&task->body, "]");
    wire_writer_free(&list);
}

/* --- keys ------------------------------------------------------------------------------------- */

static void get(struct run *run)
{
    struct task *task = run->task;
    const struct entry entry = entries_load(run, task->subject);
    if (view_miss_count(run->view) > 0)
        return; /* a key that exists needs no second one */
    task->next.index = entry.modified;
    if (entry.modified == 0) {
        task->next.index = entries_indexes(run, task->subject).deleted;
        end_items(run, false);
    } else if (task->is_raw) {
        wire_write_raw(&task->body, entry.value);
    } else {
        wire_write_text(&task->body, "[");
        record_show_entry(&entry, &task->body);
        wire_write_text(&task->body, "]");
    }
}

/* A later page may show a change that is newer than one which an earlier page lacks. So a list of
 * several pages claims no index beyond its first, and the client's next query does not block. */
static void list(struct run *run)
{
    struct task *task = run->task;
    struct progress *next = &task->next;
    const struct view_page *page = scan(run, RECORD_ENTRIES, task->subject, false);
    struct entry entry;
    for (struct span name = {0}; entries_next(run, page, task->subject, &name, &entry);) {
        if (view_miss_count(run->view) == 0) {
            record_show_entry(&entry, &task->body);
            add_item(task, entry.key);
        }
        next->index = entry.modified > next->index ? entry.modified : next->index;
    }
    if (is_first_page(task)) {
        const struct indexes indexes = entries_indexes(run, task->subject);
        next->index = indexes.deleted > next->index ? indexes.deleted : next->index;
        next->index_max = indexes.changed;
    } else if (next->index > next->index_max) {
        next->index = next->index_max;
    }
    end_items(run, false);
}

/* Returns the key up to the end of the first separator behind the prefix; no bytes without one. */
static struct span folder_of(const struct task *task, struct span key)
{
    const struct span separator = task->separator;
    for (size_t at = task->subject.size; separator.size > 0 && at < key.size; at++)
        if (span_begins(span_of(key.data + at, key.size - at), separator))
            return span_of(key.data, at + separator.size);
    return span_of(NULL, 0);
}

/* Whether the page has a long key whose stem does not show what the list says of it. */
static bool needs_values(const struct run *run, const struct view_page *page)
{
    for (struct span name = {0}; view_next(run->view, page, &name);)
        if (name.size > RECORD_STEM_BYTES && folder_of(run->task, record_stem(name)).size == 0)
            return true;
    return false;
}

/* It mostly reads no values, so its index is that of the last change in the prefix's first folder. */
static void list_keys(struct run *run)
{
    struct task *task = run->task;
    if (is_first_page(task))
        task->next.index = entries_indexes(run, task->subject).changed;
    const struct view_page *page = scan(run, RECORD_ENTRIES, task->subject, true);
    if (needs_values(run, page))
        page = scan(run, RECORD_ENTRIES, task->subject, false);
    struct span folder = {0}; /* that the last name shows */
    for (struct span name = {0}; view_next(run->view, page, &name);) {
        if (folder.size > 0 && span_begins(name, folder))
            continue;
        folder = folder_of(task, record_stem(name));
        struct span shown = folder.size > 0 ? folder : name;
        if (shown.size > RECORD_STEM_BYTES) {
            const struct entry entry = entries_load_named(run, name);
            shown = folder_of(task, entry.key).size > 0 ? folder_of(task, entry.key) : entry.key;
            if (entry.modified == 0)
                continue;
        }
        if (!span_begins(shown, task->subject))
            continue;
        if (!record_is_text(shown)) {
            entries_blame(run, RECORD_ENTRIES, name);
            return;
        }
        record_show_text(shown, &task->body);
        add_item(task, shown);
    }
    if (task->next.after_size > 0 && folder.size > 0) {
        go_on_after(task, folder);
        task->next.after[task->next.after_size++] = 0xff; /* higher than any byte of a name */
    }
    end_items(run, task->subject.size == 0);
}

static void prune(struct run *run)
{
    struct task *task = run->task;
    const struct view_page *page = scan(run, RECORD_ENTRIES, task->subject, false);
    struct entry entry;
    for (struct span name = {0}; entries_next(run, page, task->subject, &name, &entry);)
        entries_remove(run, &entry);
    wire_write_text(&task->body, "true");
}

/* --- sessions --------------------------------------------------------------------------------- */

static void create(struct run *run)
{
    struct task *task = run->task;
    struct session session = task->session;
    session.id = task->subject;
    session.created = entries_sessions_index(run, true);
    entries_store_session(run, &session);
    wire_write_text(&task->body, "{\"ID\":");
    record_show_text(session.id, &task->body);
    wire_write_text(&task->body, "}");
}

static void add_session(struct task *task, const struct session *session)
{
    record_show_session(session, &task->body);
    add_item(task, session->id);
}

static void renew(struct run *run)
{
    struct task *task = run->task;
    struct session session;
    if (entries_load_session(run, task->subject, &session)) {
        entries_store_session(run, &session);
        add_session(task, &session);
        end_items(run, true);
    } else if (task->problem[0] == '\0') {
        task_refuse(task, 404, "Session id '%.*s' not found", RECORD_ID_BYTES,
                    (const char *)task->subject.data);
    }
}

static void show_sessions(struct run *run)
{
    struct task *task = run->task;
    struct session session;
    const struct view_page *page = NULL;
    if (is_first_page(task))
        task->next.index = entries_sessions_index(run, false);
    if (task->kind == TASK_INFO && entries_load_session(run, task->subject, &session))
        add_session(task, &session);
    if (task->kind == TASK_NODE && span_equal(task->subject, span_text(RECORD_NODE)))
        page = scan(run, RECORD_SESSIONS, span_text(""), false);
    for (struct span id = {0}; view_next(run->view, page, &id);)
        if (entries_load_session(run, id, &session))
            add_session(task, &session);
    end_items(run, true);
}

static void tidy(struct run *run)
{
    const struct view_page *page = scan(run, RECORD_HELD, run->task->subject, false);
    const size_t skipped = RECORD_ID_BYTES + 1;
    struct span bytes;
    for (struct span held = {0}; view_next(run->view, page, &held);) {
        const size_t miss_count = view_miss_count(run->view);
        if (held.size <= skipped ||
            view_get(run->view, RECORD_SESSIONS, span_of(held.data, RECORD_ID_BYTES), &bytes) ||
            view_miss_count(run->view) > miss_count)
            continue;
        entries_load_named(run, span_of(held.data + skipped, held.size - skipped));
        view_put(run->view, RECORD_HELD, held, NULL, MADKV_EVER);
    }
}

static void end_session(struct run *run)
{
    struct task *task = run->task;
    struct span bytes;
    const bool exists = view_get(run->view, RECORD_SESSIONS, task->subject, &bytes);
    const bool is_destroy = task->kind == TASK_DESTROY;
    if (is_first_page(task) && exists == is_destroy)
        entries_sessions_index(run, true);
    if (exists && is_destroy)
        view_put(run->view, RECORD_SESSIONS, task->subject, NULL, MADKV_EVER);
    tidy(run);
    wire_write_text(&task->body, "true");
}

static void show_leader(struct run *run)
{
    entries_indexes(run, span_text(""));
    record_show_text(run->task->subject, &run->task->body);
}

void rules_run(struct view *view, struct task *task, uint64_t now_us)
{
    static void (*const RULES[])(struct run *run) = {
        [TASK_GET] = get,
        [TASK_LIST] = list,
        [TASK_KEYS] = list_keys,
        [TASK_WRITE] = operations_run,
        [TASK_PRUNE] = prune,
        [TASK_TXN] = operations_run,
        [TASK_CREATE] = create,
        [TASK_RENEW] = renew,
        [TASK_DESTROY] = end_session,
        [TASK_INFO] = show_sessions,
        [TASK_NODE] = show_sessions,
        [TASK_LEADER] = show_leader,
        [TASK_TIDY] = tidy,
        [TASK_EXPIRED] = end_session,
    };
    const size_t write_count = view_write_count(view);
    task->next = task->done;
    task->items.size = task->done.items_size;
    wire_writer_clear(&task->body);
    task->status = 200;
    task->problem[0] = '\0';
    RULES[task->kind](&(struct run){.view = view, .task = task, .now_us = now_us});
    if (task->problem[0] != '\0')
        view_undo(view, write_count);
}
