#include "client/redis/commands/execution_script.h"

#include <stdlib.h>

#include "client/redis/commands/database.h"
#include "client/redis/commands/session.h"
#include "client/redis/commands/execution_inside.h"
#include "wire/base/hash.h"

/* The first value of a report. */
enum verdict { VERDICT_DONE, VERDICT_WANTS_KEYS, VERDICT_WANTS_TEXTS, VERDICT_TOO_MUCH };

struct named_key {
    struct named_key *next; /* NULL: the last one */
    size_t size;            /* bytes */
    uint8_t bytes[];        /* the key */
};

/* --- pairs that no command names -------------------------------------------------------------- */

/* The key has to stay where it is. */
static uint32_t append_pair(struct execution *self, struct span key)
{
    uint32_t count = self->pair_count;
    bool is_inline = self->pairs == &self->one_pair;
    self->pairs = wire_realloc(is_inline ? NULL : self->pairs, (count + 1) * sizeof *self->pairs);
    if (is_inline)
        self->pairs[0] = self->one_pair;
    self->pairs[count] = (struct pair){.key = key, .hash = wire_hash(key)};
    free(self->table); /* it has no room to grow */
    self->table = NULL;
    return self->pair_count++;
}

static struct span name_key(struct execution *self, struct span key)
{
    struct named_key *named = wire_alloc(sizeof *named + key.size);
    named->next = self->named;
    named->size = key.size;
    memcpy(named->bytes, key.data, key.size);
    self->named = named;
    return span_of(named->bytes, named->size);
}

void execution_drop_named(struct execution *self)
{
    while (self->named != NULL) {
        struct named_key *next = self->named->next;
        free(self->named);
        self->named = next;
    }
}

void execution_want_key(struct execution *self, struct span key)
{
    name_key(self, key);
}

/* --- commands that scripts miss --------------------------------------------------------------- */

void execution_lack_command(struct execution *self, struct span command)
{
    char name[LACKS_NAME_BYTES];
    if (!lacks_name(command, span_text(""), name))
        return;
    if (self->lacks == NULL)
        self->lacks = lacks_new();
    lacks_add(self->lacks, name);
}

static void write_lacks(const struct execution *self, struct wire_writer *report)
{
    wire_write_array(report, (uint32_t)lacks_count(self->lacks));
    for (size_t i = 0; i < lacks_count(self->lacks); i++)
        wire_write_bin(report, span_text(lacks_at(self->lacks, i)));
}

static void take_lacks(struct execution *self, struct wire_reader *report)
{
    uint32_t count = wire_read_array(report);
    for (uint32_t i = 0; i < count && !report->bad; i++)
        execution_lack_command(self, wire_read_bin(report, LACKS_NAME_BYTES));
}

/* --- orders ----------------------------------------------------------------------------------- */

static void write_statement(const struct statement *said, bool sends_text,
                            struct wire_writer *order)
{
    const struct statement_script *script = &said->script;
    size_t left_out = script->text == NULL ? SIZE_MAX : script_texts_word(said);
    wire_write_array(order, (uint32_t)said->count);
    for (size_t i = 0; i < said->count; i++)
        wire_write_bin(order, i == left_out ? span_text("") : said->words[i]);
    wire_write_uint(order, said->database);
    wire_write_uint(order, script->seed);
    wire_write_bin(order, span_text(script->sha));
    if (script->text != NULL && (script->is_new || sends_text))
        wire_write_bin(order, buf_span(script->text));
    else
        wire_write_nil(order);
}

void execution_write_order(const struct execution *self, struct wire_writer *order)
{
    wire_write_bool(order, self->is_3);
    wire_write_uint(order, self->unix_ms);
    wire_write_uint(order, self->budget.left);
    wire_write_array(order, (uint32_t)self->said_count);
    for (size_t i = 0; i < self->said_count; i++)
        write_statement(self->said[i], self->sends_texts, order);
    wire_write_array(order, self->pair_count);
    for (uint32_t i = 0; i < self->pair_count; i++) {
        const struct pair *pair = &self->pairs[i];
        wire_write_array(order, 4);
        wire_write_bin(order, pair->key);
        wire_write_bool(order, pair->found);
        wire_write_bin(order, pair->found ? pair->value : span_of(NULL, 0));
        wire_write_uint(order, pair->life);
    }
}

/* A script whose text is missing keeps its SHA-1; that of an unknown EVALSHA has none. */
static void read_script(struct script_texts *texts, struct wire_reader *order,
                        struct statement *said)
{
    struct statement_script *script = &said->script;
    script->seed = wire_read_uint(order, UINT64_MAX);
    struct span sha = wire_read_bin(order, SCRIPT_SHA_BYTES - 1);
    if (sha.size > 0)
        memcpy(script->sha, sha.data, sha.size);
    if (wire_read_nil(order)) {
        struct buf *known = script_texts_find(texts, sha);
        script->text = known == NULL ? NULL : buf_ref(known);
        return;
    }
    script->text = buf_copy(wire_read_bin(order, (size_t)WIRE_VALUE_BYTES_MAX));
    if (!order->bad)
        script_texts_keep(texts, said);
}

/* Returns NULL if there is no such command. */
static struct statement *read_statement(struct script_texts *texts, struct wire_reader *order)
{
    uint32_t count = wire_read_array(order);
    struct span *words = wire_alloc((count + 1) * sizeof *words);
    for (uint32_t i = 0; i < count; i++)
        words[i] = wire_read_bin(order, (size_t)RESP_COMMAND_BYTES_MAX);
    const struct command *command = order->bad || count == 0 ? NULL : command_find(words[0]);
    struct statement *said = command == NULL || !command_takes(command, count)
                                 ? NULL
                                 : statement_of(command, words, count);
    free(words);
    if (said == NULL)
        return NULL;
    script_texts_resolve(said);
    statement_enter(said, (unsigned)wire_read_uint(order, DATABASES - 1));
    read_script(texts, order, said);
    return said;
}

/* NULL: that is no order. */
static struct execution *read_commands(struct script_texts *texts, struct wire_reader *order)
{
    bool is_3 = wire_read_bool(order);
    uint64_t unix_ms = wire_read_uint(order, UINT64_MAX);
    size_t budget = (size_t)wire_read_uint(order, EXECUTION_VALUES_MAX);
    uint32_t count = wire_read_array(order);
    struct statement **said = wire_calloc(count + 1, sizeof(struct statement *));
    for (uint32_t i = 0; i < count; i++) {
        said[i] = read_statement(texts, order);
        order->bad |= said[i] == NULL;
    }
    if (!order->bad) {
        struct execution *self = execution_new_exec(said, count, NULL, 0, is_3, unix_ms);
        self->budget.left = budget;
        return self;
    }
    for (uint32_t i = 0; i < count; i++)
        statement_free(&said[i]);
    free(said);
    return NULL;
}

/* Which pair of the execution each one of the order is. False: that is no order. */
static bool read_pairs(struct execution *self, struct wire_reader *order, uint32_t *places,
                       uint32_t *count)
{
    *count = wire_read_array(order);
    for (uint32_t i = 0; i < *count && i < WIRE_CHECK_KEYS_MAX; i++) {
        wire_read_array_of(order, 4);
        struct span key = wire_read_bin(order, WIRE_KEY_BYTES_MAX);
        places[i] = execution_find_key(self, key);
        if (places[i] == EXECUTION_NO_PAIR)
            places[i] = append_pair(self, key);
        struct pair *pair = &self->pairs[places[i]];
        pair->found = pair->was_found = wire_read_bool(order);
        pair->value = wire_read_bin(order, (size_t)WIRE_VALUE_BYTES_MAX);
        pair->life = wire_read_uint(order, UINT64_MAX);
    }
    return *count <= WIRE_CHECK_KEYS_MAX && wire_read_end(order) == WIRE_OK;
}

/* --- reports ---------------------------------------------------------------------------------- */

static void write_change(const struct pair *pair, struct wire_writer *report)
{
    if (pair->found == pair->was_found && !pair->has_new_value && !pair->has_new_life) {
        wire_write_nil(report);
        return;
    }
    wire_write_array(report, 5);
    wire_write_bool(report, pair->found);
    wire_write_bool(report, pair->has_new_value);
    wire_write_bin(report, pair->found && pair->has_new_value ? pair->value : span_of(NULL, 0));
    wire_write_bool(report, pair->has_new_life);
    wire_write_uint(report, pair->life);
}

static void write_wants(const struct execution *self, struct wire_writer *report)
{
    const struct named_key *key;
    uint32_t count = 0;
    for (key = self->named; key != NULL; key = key->next)
        count++;
    wire_write_uint(report, VERDICT_WANTS_KEYS);
    wire_write_array(report, count);
    for (key = self->named; key != NULL; key = key->next)
        wire_write_bin(report, span_of(key->bytes, key->size));
}

/* The answers of those that are no commands on pairs are written where their client is known. */
static void run_commands(struct execution *self, struct wire_writer *report)
{
    struct wire_writer out = {0};
    const struct resp_answer answer = {.out = &out, .is_3 = self->is_3, .budget = &self->budget};
    wire_write_array(report, (uint32_t)self->said_count);
    for (size_t i = 0;
         i < self->said_count && !execution_has_unnamed(self) && !self->budget.is_spent; i++) {
        const struct run run = {.execution = self, .said = self->said[i], .answer = &answer};
        wire_writer_clear(&out);
        if (run.said->command->run != NULL)
            run.said->command->run(&run);
        wire_write_bin(report, wire_writer_span(&out));
    }
    wire_writer_free(&out);
}

static bool lacks_text(const struct execution *self)
{
    for (size_t i = 0; i < self->said_count; i++)
        if (self->said[i]->script.sha[0] != '\0' && self->said[i]->script.text == NULL)
            return true;
    return false;
}

/* places, count: as read_pairs has filled them in. */
static void write_report(struct execution *self, const uint32_t *places, uint32_t count,
                         struct wire_writer *report)
{
    if (lacks_text(self)) {
        wire_write_uint(report, VERDICT_WANTS_TEXTS);
        return;
    }
    wire_write_uint(report, VERDICT_DONE);
    run_commands(self, report);
    if (self->budget.is_spent) {
        wire_writer_clear(report);
        wire_write_uint(report, VERDICT_TOO_MUCH);
    } else if (execution_has_unnamed(self)) {
        wire_writer_clear(report);
        write_wants(self, report);
    } else {
        wire_write_array(report, count);
        for (uint32_t i = 0; i < count; i++)
            write_change(&self->pairs[places[i]], report);
        write_lacks(self, report);
    }
}

bool execution_run_order(struct script_texts *texts, struct span order, struct wire_writer *report)
{
    uint32_t places[WIRE_CHECK_KEYS_MAX], count = 0;
    struct wire_reader reader = wire_reader_of(order);
    struct execution *self = read_commands(texts, &reader);
    bool is_right = self != NULL && read_pairs(self, &reader, places, &count);
    wire_writer_clear(report);
    if (is_right)
        write_report(self, places, count, report);
    execution_free(&self);
    return is_right;
}

/* The script will run again, with these, too. */
static bool take_wants(struct execution *self, struct wire_reader *report)
{
    uint32_t count = wire_read_array(report);
    for (uint32_t i = 0; i < count; i++) {
        struct span key = wire_read_bin(report, WIRE_KEY_BYTES_MAX);
        if (report->bad || !wire_kv_key_ok(key))
            return false;
        if (execution_find_key(self, key) == EXECUTION_NO_PAIR)
            append_pair(self, name_key(self, key));
    }
    if (self->pair_count > WIRE_CHECK_KEYS_MAX)
        self->fault = "LIMIT nothing was changed: a script uses at most 1024 keys";
    self->is_broken = true;
    return count > 0;
}

static void take_change(struct pair *pair, struct wire_reader *report)
{
    pair->was_found = pair->found;
    pair->has_new_value = pair->has_new_life = false;
    if (wire_read_nil(report))
        return;
    wire_read_array_of(report, 5);
    pair->found = wire_read_bool(report);
    pair->has_new_value = wire_read_bool(report);
    struct span value = wire_read_bin(report, (size_t)WIRE_VALUE_BYTES_MAX);
    if (pair->has_new_value)
        pair->value = value;
    pair->has_new_life = wire_read_bool(report);
    pair->life = wire_read_uint(report, UINT64_MAX);
}

/* Answers go to self->answer, as those of other commands that read first; of an execution for several to
 * each one's. */
static void take_answers(struct execution *self, struct wire_reader *report)
{
    struct resp_answer answer = {.out = &self->answer, .is_3 = self->is_3, .budget = &self->budget};
    wire_writer_clear(&self->answer);
    wire_read_array_of(report, (uint32_t)self->said_count);
    if (self->is_exec) {
        resp_write_array(&answer, self->said_count);
        session_try(self->session);
    }
    for (size_t i = 0; i < self->said_count; i++) {
        const struct statement *said = self->said[i];
        if (self->members != NULL) {
            answer.out = &self->members[i]->answer;
            wire_writer_clear(answer.out);
        }
        struct span given = wire_read_bin(report, EXECUTION_ORDER_BYTES_MAX);
        report->bad |= (said->command->run != NULL) != (given.size > 0);
        resp_write_raw(&answer, given);
        if (self->is_exec && said->script.text != NULL) /* a SCRIPT FLUSH may have come before it */
            script_texts_keep(self->session->host->scripts, said);
        if (said->command->run == NULL && !report->bad && !self->budget.is_spent)
            said->command->talk(
                &(struct run){.session = self->session, .said = said, .answer = &answer});
    }
    if (self->is_exec)
        session_end_try(self->session);
}

static void take_results(struct execution *self, struct wire_reader *report)
{
    take_answers(self, report);
    wire_read_array_of(report, self->pair_count);
    for (uint32_t i = 0; i < self->pair_count && !report->bad; i++)
        take_change(&self->pairs[i], report);
    take_lacks(self, report);
}

bool execution_take_report(struct execution *self, struct buf *report)
{
    struct wire_reader reader = wire_reader_of(buf_span(report));
    enum verdict verdict = (enum verdict)wire_read_uint(&reader, VERDICT_TOO_MUCH);
    bool wants = verdict == VERDICT_WANTS_KEYS || verdict == VERDICT_WANTS_TEXTS, is_right = true;
    self->script_state = wants ? EXECUTION_AT_HOME : EXECUTION_BACK;
    if (verdict == VERDICT_WANTS_KEYS) {
        is_right = take_wants(self, &reader);
    } else if (verdict == VERDICT_WANTS_TEXTS) { /* it goes there again, with the same pairs */
        is_right = !self->sends_texts;
        self->sends_texts = true;
    } else if (verdict == VERDICT_DONE) {
        take_results(self, &reader);
    }
    if (verdict == VERDICT_TOO_MUCH || self->budget.is_spent)
        self->fault = execution_budget_fault(self);
    execution_keep(self, report);
    return is_right && wire_read_end(&reader) == WIRE_OK;
}

void execution_lose_report(struct execution *self, const char *why)
{
    self->script_state = EXECUTION_BACK;
    self->fault = why;
}
