#include "client/http/consul/operations.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/cli/words.h"

/* The arguments of a %.*s. */
#define TEXT(bytes) (int)(bytes).size, (bytes).size ? (const char *)(bytes).data : ""

/* The messages are Consul's, because clients look for words in them. */
struct outcome {
    struct run *run;            /* of the task */
    size_t at;                  /* the operation under way */
    struct wire_writer results; /* JSON, with commas between */
    struct wire_writer errors;  /* likewise */
};

static void __attribute__((format(printf, 2, 3))) fail(struct outcome *self, const char *format,
                                                       ...)
{
    char what[3 * RECORD_KEY_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    wire_write_format(&self->errors, "%s{\"OpIndex\":%zu,\"What\":", self->errors.size ? "," : "",
                      self->at);
    record_show_text(span_text(what), &self->errors);
    wire_write_text(&self->errors, "}");
}

/* A plain write then gets an error, and not `false`. */
static void fail_for_session(struct outcome *self, struct span id)
{
    const char *words = id.size == 0 ? "missing session" : "invalid session \"";
    if (self->run->task->problem[0] != '\0')
        return; /* the session's record is damaged */
    if (self->run->task->kind == TASK_WRITE)
        task_refuse(self->run->task, 500, "%s%.*s%s", words, TEXT(id), id.size ? "\"" : "");
    else
        fail(self, "%s%.*s%s", words, TEXT(id), id.size ? "\"" : "");
}

static void show(struct outcome *self, struct entry entry, bool has_value)
{
    struct task *task = self->run->task;
    if (task->kind == TASK_WRITE)
        return;
    if (self->results.size > WIRE_RANGE_BYTES_MAX) {
        task_refuse(task, 413, "given a transaction with over 64 MiB of results, expected less");
        return;
    }
    entry.value.size *= has_value;
    wire_write_text(&self->results, self->results.size > 0 ? ",{\"KV\":" : "{\"KV\":");
    record_show_entry(&entry, &self->results);
    wire_write_text(&self->results, "}");
}

static const struct view_page *scan_tree(struct run *run, struct span prefix)
{
    const struct view_range range = {.folder = RECORD_ENTRIES,
                                     .prefix = record_stem(prefix),
                                     .limit = task_page_limit(run->task)};
    const struct view_page *page = view_scan(run->view, &range);
    if (view_page_end(page).size > 0)
        task_refuse(run->task, 413, "given a tree of %zu keys or more, expected fewer",
                    range.limit);
    return page;
}

static bool is_tree(const struct operation *operation)
{
    return operation->verb == VERB_GET_TREE || operation->verb == VERB_DELETE_TREE;
}

/* Loading may release locks of ended sessions, and that must last even if the task fails. It also
 * asks for all keys that the operation may need, so that one fetch is enough. */
static void prepare(struct outcome *self, const struct operation *operation)
{
    struct run *run = self->run;
    struct session session;
    if (operation->key.size == 0 && operation->verb != VERB_DELETE_TREE) {
        fail(self, "Must provide key");
    } else if (is_tree(operation)) {
        const struct view_page *page = scan_tree(run, operation->key);
        for (struct span name = {0}; view_next(run->view, page, &name);)
            entries_load_named(run, name);
    } else {
        entries_load(run, operation->key);
    }
    if (operation->verb >= VERB_SET) {
        entries_indexes(run, span_text(""));
        entries_indexes(run, operation->key);
    }
    if (operation->verb != VERB_LOCK)
        return;
    if (record_is_id(operation->session))
        entries_load_session(run, operation->session, &session);
    if (entries_is_delayed(run, operation->key))
        fail(self, "failed to lock key \"%.*s\" due to lock delay", TEXT(operation->key));
}

static int compare_keys(const void *first, const void *second)
{
    return span_compare(((const struct entry *)first)->key, ((const struct entry *)second)->key);
}

static void apply_to_tree(struct outcome *self, const struct operation *operation)
{
    const struct view_page *page = scan_tree(self->run, operation->key);
    struct wire_writer found = {0};
    struct entry entry;
    for (struct span name = {0}; entries_next(self->run, page, operation->key, &name, &entry);)
        if (operation->verb == VERB_GET_TREE)
            wire_write_raw(&found, span_of(&entry, sizeof entry));
        else
            entries_remove(self->run, &entry);
    struct entry *entries = (struct entry *)(void *)found.data;
    if (entries != NULL)
        qsort(entries, found.size / sizeof entry, sizeof entry, compare_keys);
    for (size_t i = 0; entries != NULL && i < found.size / sizeof entry; i++)
        show(self, entries[i], true);
    wire_writer_free(&found);
}

static void check(struct outcome *self, const struct operation *operation, const struct entry *old)
{
    const enum verb verb = operation->verb;
    if (verb == VERB_CHECK_NOT_EXISTS) {
        if (old->modified != 0)
            fail(self, "key \"%.*s\" exists", TEXT(old->key));
    } else if (old->modified == 0 && verb == VERB_GET) {
        fail(self, "key \"%.*s\" doesn't exist", TEXT(old->key));
    } else if (old->modified == 0 && verb != VERB_GET_OR_EMPTY) {
        fail(self, "failed to check %s, key \"%.*s\" doesn't exist",
             verb == VERB_CHECK_INDEX ? "index" : "session", TEXT(old->key));
    } else if (verb == VERB_CHECK_INDEX && old->modified != operation->index) {
        fail(self,
             "failed index check for key \"%.*s\", current modify index %" PRIu64 " != %" PRIu64,
             TEXT(old->key), old->modified, operation->index);
    } else if (verb == VERB_CHECK_SESSION && !span_equal(old->session, operation->session)) {
        fail(self, "failed session check for key \"%.*s\", current session \"%.*s\" != \"%.*s\"",
             TEXT(old->key), TEXT(old->session), TEXT(operation->session));
    } else {
        show(self, *old, verb == VERB_GET || verb == VERB_GET_OR_EMPTY);
    }
}

/* Sets the lock of the new entry. Returns false if the operation has failed. */
static bool change_lock(struct outcome *self, const struct operation *operation,
                        const struct entry *old, struct entry *entry)
{
    const bool is_holder = span_equal(old->session, operation->session);
    const bool locks = operation->verb == VERB_LOCK;
    struct session session = {0};
    if (operation->session.size == 0 ||
        (locks && !(record_is_id(operation->session) &&
                    entries_load_session(self->run, operation->session, &session)))) {
        fail_for_session(self, operation->session);
        return false;
    }
    if (!is_holder && (!locks || old->session.size > 0)) {
        fail(self, "failed to %s key \"%.*s\", %s", locks ? "lock" : "unlock", TEXT(old->key),
             locks ? "lock is already held" : "lock isn't held, or is held by another session");
        return false;
    }
    entry->locks = old->locks + !is_holder;
    entry->session = session.id;
    entry->release = session.release;
    return true;
}

static void apply(struct outcome *self, const struct operation *operation)
{
    const enum verb verb = operation->verb;
    const struct entry old = entries_load(self->run, operation->key);
    /* As in Consul, a plain write keeps the lock, but sets LockIndex to 0. */
    struct entry entry = {.key = operation->key,
                          .value = operation->value,
                          .flags = operation->flags,
                          .session = old.session,
                          .release = old.release};
    if (verb < VERB_SET) {
        check(self, operation, &old);
    } else if (old.modified != operation->index &&
               (verb == VERB_CAS || (verb == VERB_DELETE_CAS && old.modified != 0))) {
        fail(self, "failed to %s key \"%.*s\", index is stale", verb == VERB_CAS ? "set" : "delete",
             TEXT(old.key));
    } else if (verb == VERB_DELETE || verb == VERB_DELETE_CAS) {
        entries_remove(self->run, &old);
    } else if (verb == VERB_SET || verb == VERB_CAS || change_lock(self, operation, &old, &entry)) {
        entries_store(self->run, &old, &entry);
        show(self, entry, false);
    }
}

static void answer(const struct outcome *self, struct task *task)
{
    const bool holds = self->errors.size == 0;
    if (task->kind == TASK_WRITE) {
        wire_write_text(&task->body, holds ? "true" : "false");
        return;
    }
    task->status = holds ? 200 : 409;
    wire_write_text(&task->body, holds ? "{\"Results\":[" : "{\"Results\":null,\"Errors\":[");
    wire_write_raw(&task->body, wire_writer_span(holds ? &self->results : &self->errors));
    wire_write_text(&task->body, holds ? "],\"Errors\":null" : "]");
    if (!task_writes(task))
        wire_write_text(
            &task->body,
            ",\"Index\":0,\"LastContact\":0,\"KnownLeader\":true,\"ConsistencyLevel\":\"\"");
    wire_write_text(&task->body, "}");
}

void operations_run(struct run *run)
{
    struct task *task = run->task;
    struct outcome self = {.run = run};
    for (self.at = 0; self.at < task->operation_count; self.at++)
        prepare(&self, &task->operations[self.at]);
    const size_t write_count = view_write_count(run->view);
    const bool may_apply = self.errors.size == 0 && view_miss_count(run->view) == 0;
    run->index = 0;
    /* Like Consul, it goes on after a failed operation, and reports all errors. */
    for (self.at = 0; may_apply && task->problem[0] == '\0' && self.at < task->operation_count;
         self.at++) {
        const struct operation *operation = &task->operations[self.at];
        (is_tree(operation) ? apply_to_tree : apply)(&self, operation);
    }
    if (self.errors.size > 0)
        view_undo(run->view, write_count);
    if (task->problem[0] == '\0')
        answer(&self, task);
    wire_writer_free(&self.results);
    wire_writer_free(&self.errors);
}
