#include "tests/unit/consul/stage.h"

#include <assert.h>
#include <stdio.h>

#include "client/http/consul/parse.h"
#include "client/http/consul/rules.h"
#include "wire/cli/words.h"

enum { FETCHES_MAX = TASK_OPERATIONS_MAX + 5 }; /* each range takes one */

static size_t count_below(const struct stage *self, struct span key)
{
    size_t at = 0;
    while (at < self->count && span_compare(buf_span(self->pairs[at].key), key) < 0)
        at++;
    return at;
}

static const struct stage_pair *find(const struct stage *self, struct span key)
{
    const size_t at = count_below(self, key);
    return at < self->count && span_equal(buf_span(self->pairs[at].key), key) ? &self->pairs[at]
                                                                              : NULL;
}

static void apply(struct stage *self, const struct madkv_effect *write)
{
    const struct span key = span_of(write->key, write->key_size);
    const size_t at = count_below(self, key);
    struct stage_pair *pair = &self->pairs[at];
    if (find(self, key) != NULL) {
        buf_unref(&pair->key);
        buf_unref(&pair->value);
        memmove(pair, pair + 1, (--self->count - at) * sizeof *pair);
    }
    if (write->kind == MADKV_DO_DELETE || self->count == STAGE_PAIRS_MAX)
        return;
    memmove(pair + 1, pair, (self->count++ - at) * sizeof *pair);
    *pair = (struct stage_pair){buf_copy(key), buf_copy(span_of(write->value, write->value_size)),
                                write->life_ms};
}

void stage_clear(struct stage *self)
{
    for (size_t i = 0; i < self->count; i++) {
        buf_unref(&self->pairs[i].key);
        buf_unref(&self->pairs[i].value);
    }
    task_clear(&self->last);
    wire_writer_free(&self->said);
    memset(self, 0, sizeof *self);
}

const struct stage_pair *stage_find(const struct stage *self, const char *key)
{
    return find(self, span_text(key));
}

void stage_set(struct stage *self, const char *key, const char *value)
{
    apply(self, &(struct madkv_effect){.kind = value == NULL ? MADKV_DO_DELETE : MADKV_DO_PUT,
                                       .key = key,
                                       .key_size = strlen(key),
                                       .value = value,
                                       .value_size = value == NULL ? 0 : strlen(value)});
}

/* Returns what stands before the mark, and leaves what stands behind it. */
static struct span cut(struct span *text, char mark)
{
    const uint8_t *at = memchr(text->data, mark, text->size);
    const struct span before =
        span_of(text->data, at == NULL ? text->size : (size_t)(at - text->data));
    const size_t skipped = before.size + (at != NULL);
    *text = span_of(text->data + skipped, text->size - skipped);
    return before;
}

bool stage_parse(struct stage *self, struct span line, struct task *task)
{
    static const struct {
        const char *beginning;
        parse_function *parse;
    } ROUTES[] = {{"GET kv/", parse_get},       {"PUT kv/", parse_put},
                  {"DELETE kv/", parse_delete}, {"txn", parse_txn},
                  {"create", parse_create},     {"renew/", parse_renew},
                  {"destroy/", parse_destroy},  {"info/", parse_info},
                  {"node/", parse_node},        {"", parse_list}};
    size_t row = 0;
    while (!span_begins(line, span_text(ROUTES[row].beginning)))
        row++;
    const size_t skipped = strlen(ROUTES[row].beginning);
    struct input input = {.body = span_of(line.data + skipped, line.size - skipped)};
    struct span query = cut(&input.body, ' ');
    input.rest = cut(&query, '?');
    while (query.size > 0) {
        struct span value = cut(&query, '&');
        const struct span name = cut(&value, '=');
        for (size_t i = 0; i < OPTIONS; i++)
            if (span_equal(name, span_text(OPTION_NAMES[i])))
                input.options[i] = value;
    }
    *task = (struct task){.shrinks = self->shrinks};
    if (!ROUTES[row].parse(&input, task))
        return false;
    if (task->kind == TASK_CREATE) {
        char id[RECORD_ID_BYTES + 1];
        snprintf(id, sizeof id, "%.24s%012u", ANN, ++self->session_count);
        task->subject = task_keep(task, span_text(id));
    }
    return true;
}

static void fetch(const struct stage *self, struct view *view)
{
    struct madkv_range range;
    size_t count;
    const struct madkv_bytes *keys = view_missed_keys(view, &count);
    view_undo(view, 0);
    if (view_missed_range(view, &range)) {
        for (const struct stage_pair *pair = self->pairs;
             pair < self->pairs + self->count && range.limit > 0; pair++) {
            const struct span key = buf_span(pair->key);
            if (!span_begins(key, span_of(range.prefix, range.prefix_size)) ||
                span_compare(key, span_of(range.after, range.after_size)) <= 0)
                continue;
            view_take(view, key, range.keys_only ? span_text("") : buf_span(pair->value));
            range.limit--;
        }
        count = 0;
    }
    for (size_t i = 0; i < count; i++) {
        const struct stage_pair *pair = find(self, span_of(keys[i].data, keys[i].size));
        if (pair != NULL)
            view_take(view, buf_span(pair->key), buf_span(pair->value));
    }
    view_end_fetch(view);
}

void stage_commit(struct stage *self, struct task *tasks, size_t count)
{
    struct view *view = view_new("");
    struct madkv_effect write;
    for (unsigned fetch_count = 0;; fetch_count++, self->fetch_count++) {
        assert(fetch_count < FETCHES_MAX);
        for (size_t i = 0; i < count; i++)
            rules_run(view, &tasks[i], self->now_us);
        if (view_miss_count(view) == 0)
            break;
        fetch(self, view);
    }
    for (size_t at = 0; view_next_write(view, &at, &write); self->write_count++)
        apply(self, &write);
    view_free(&view);
}

const char *stage_ask(struct stage *self, const char *line)
{
    struct task *task = &self->last;
    task_clear(task);
    for (bool goes_on = stage_parse(self, span_text(line), task); goes_on;
         goes_on = task_advance(task))
        stage_commit(self, task, 1);
    wire_writer_clear(&self->said);
    wire_write_format(&self->said, "%u ", task->status);
    wire_write_raw(&self->said, task->problem[0] != '\0' ? span_text(task->problem)
                                                         : wire_writer_span(&task->body));
    wire_write_raw(&self->said, span_of("", 1));
    return (const char *)self->said.data;
}
