#include "client/http/consul/rules.h"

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

static const struct view_page *scan(struct run *run, const char *folder, struct span prefix)
{
    struct task *task = run->task;
    const struct view_range range = {.folder = folder,
                                     .prefix = prefix,
                                     .after = span_of(task->done.after, task->done.after_size),
                                     .limit = task_page_limit(task),
                                     .keys_only = task->kind == TASK_KEYS};
    const struct view_page *page = view_scan(run->view, &range);
    go_on_after(task, view_page_end(page));
    return page;
}

static struct wire_writer *add_item(struct task *task)
{
    wire_write_text(&task->body, task->body.size == 0 ? "[" : ",");
    return &task->body;
}

static void end_items(struct task *task, bool may_be_empty)
{
    if (task->next.after_size > 0 || task->problem[0] != '\0')
        return;
    if (task->body.size > 0 || may_be_empty)
        wire_write_text(&task->body, task->body.size > 0 ? "]" : "[]");
    else
        task->status = 404;
}

/* --- keys ------------------------------------------------------------------------------------- */

static void get(struct run *run)
{
    struct task *task = run->task;
    const struct entry entry = entries_load(run, task->subject);
    if (view_miss_count(run->view) > 0)
        return; /* a key that exists needs no second one */
    task->next.index = entry.modified;
    if (entry.modified == 0)
        task->next.index = entries_indexes(run, task->subject).deleted;
    else if (task->is_raw)
        wire_write_raw(&task->body, entry.value);
    else
        record_show_entry(&entry, add_item(task));
    if (entry.modified == 0 || !task->is_raw)
        end_items(task, false);
}

/* A later page may show a change that is newer than one which an earlier page lacks. So a list of
 * several pages claims no index beyond its first, and the client's next query does not block. */
static void list(struct run *run)
{
    struct task *task = run->task;
    struct progress *next = &task->next;
    const struct view_page *page = scan(run, RECORD_ENTRIES, task->subject);
    for (struct span key = {0}; view_next(run->view, page, &key);) {
        const struct entry entry = entries_load(run, key);
        if (entry.modified != 0 && view_miss_count(run->view) == 0)
            record_show_entry(&entry, add_item(task));
        next->index = entry.modified > next->index ? entry.modified : next->index;
    }
    if (is_first_page(task)) {
        const struct indexes indexes = entries_indexes(run, task->subject);
        next->index = indexes.deleted > next->index ? indexes.deleted : next->index;
        next->index_max = indexes.changed;
    } else if (next->index > next->index_max) {
        next->index = next->index_max;
    }
    end_items(task, false);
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

/* It reads no values, so its index is that of the last change in the prefix's first folder. */
static void list_keys(struct run *run)
{
    struct task *task = run->task;
    if (is_first_page(task))
        task->next.index = entries_indexes(run, task->subject).changed;
    const struct view_page *page = scan(run, RECORD_ENTRIES, task->subject);
    struct span folder = {0};
    for (struct span key = {0};
         view_miss_count(run->view) == 0 && view_next(run->view, page, &key);) {
        if (folder.size > 0 && span_begins(key, folder))
            continue;
        if (key.size > RECORD_KEY_BYTES_MAX || !record_is_text(key)) {
            entries_blame(run, RECORD_ENTRIES, key);
            return;
        }
        folder = folder_of(task, key);
        record_show_text(folder.size > 0 ? folder : key, add_item(task));
    }
    if (task->next.after_size > 0 && folder.size > 0) {
        go_on_after(task, folder);
        task->next.after[task->next.after_size++] = 0xff; /* higher than any byte of UTF-8 */
    }
    end_items(task, task->subject.size == 0);
}

static void prune(struct run *run)
{
    struct task *task = run->task;
    const struct view_page *page = scan(run, RECORD_ENTRIES, task->subject);
    for (struct span key = {0}; view_next(run->view, page, &key);) {
        const struct entry entry = entries_load(run, key);
        entries_remove(run, &entry);
    }
    if (task->next.after_size == 0)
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

static void renew(struct run *run)
{
    struct task *task = run->task;
    struct session session;
    if (entries_load_session(run, task->subject, &session)) {
        entries_store_session(run, &session);
        record_show_session(&session, add_item(task));
        end_items(task, true);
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
        record_show_session(&session, add_item(task));
    if (task->kind == TASK_NODE && span_equal(task->subject, span_text(RECORD_NODE)))
        page = scan(run, RECORD_SESSIONS, span_text(""));
    for (struct span id = {0}; view_next(run->view, page, &id);)
        if (entries_load_session(run, id, &session))
            record_show_session(&session, add_item(task));
    end_items(task, true);
}

static void tidy(struct run *run)
{
    const struct view_page *page = scan(run, RECORD_HELD, run->task->subject);
    const size_t skipped = RECORD_ID_BYTES + 1;
    struct span bytes;
    for (struct span held = {0}; view_next(run->view, page, &held);) {
        const size_t miss_count = view_miss_count(run->view);
        if (held.size <= skipped ||
            view_get(run->view, RECORD_SESSIONS, span_of(held.data, RECORD_ID_BYTES), &bytes) ||
            view_miss_count(run->view) > miss_count)
            continue;
        entries_load(run, span_of(held.data + skipped, held.size - skipped));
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
    if (task->next.after_size == 0)
        wire_write_text(&task->body, "true");
}

static void show_leader(struct run *run)
{
    entries_indexes(run, span_text(""));
    record_show_text(run->task->subject, &run->task->body);
}

void rules_run(struct view *view, struct task *task, uint64_t now_us)
{
    static void (*const RULES[])(struct run * run) = {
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
    task->body.size = task->done.body_size;
    task->status = 200;
    task->problem[0] = '\0';
    RULES[task->kind](&(struct run){.view = view, .task = task, .now_us = now_us});
    if (task->problem[0] != '\0')
        view_undo(view, write_count);
}
