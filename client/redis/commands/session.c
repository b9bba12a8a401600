#include "client/redis/commands/session.h"

#include "client/redis/base/glob.h"
#include "client/redis/commands/database.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

void session_begin(struct session *self, const struct host *host, uint64_t number)
{
    *self =
        (struct session){.host = host, .number = number, .chosen.is_known = host->password == NULL};
    subscriber_begin(&self->subscriber, self);
    tracker_begin(&self->tracker, self);
    TAILQ_INSERT_TAIL(host->sessions, self, link);
}

struct session *session_find(const struct host *host, uint64_t number)
{
    struct session *session;
    TAILQ_FOREACH(session, host->sessions, link)
    if (session->number == number)
        break;
    return session;
}

void session_forget(struct session *self)
{
    for (size_t i = 0; i < self->kept_count; i++)
        statement_free(&self->kept[i]);
    free(self->kept);
    free(self->keys);
    self->keys = NULL;
    execution_free_watches(&self->watches, self->watch_count);
    self->kept = NULL;
    self->refusal[0] = '\0';
    self->kept_count = self->kept_bytes = self->watch_count = self->key_count = 0;
    self->in_multi = self->is_spoiled = false;
}

void session_end(struct session *self)
{
    TAILQ_REMOVE(self->host->sessions, self, link);
    session_reset(self);
    tracker_end(self);
}

void session_reset(struct session *self)
{
    session_forget(self);
    subscriber_leave(&self->subscriber);
    tracker_leave(&self->tracker);
    self->chosen = (struct session_choices){.is_known = self->host->password == NULL};
}

/* Takes as long for any wrong one. */
bool session_unlock(struct session *self, struct span name, struct span password)
{
    const char *right = self->host->password == NULL ? "" : self->host->password;
    size_t size = strlen(right);
    unsigned wrong = password.size != size;
    for (size_t i = 0; i < password.size && size > 0; i++)
        wrong |= (unsigned)password.data[i] ^ (uint8_t)right[i % size];
    bool fits =
        span_equal(name, span_text("default")) && (self->host->password == NULL || wrong == 0);
    self->chosen.is_known |= fits;
    return fits;
}

bool session_has_watch(struct session *self, const struct resp_answer *answer)
{
    if (self->host->tracking->is_current)
        return true;
    if (self->no_watch == CLIENT_REASON_NONE)
        self->awaits_watch = true;
    else
        resp_write_error(answer, "%s cannot watch the keys of all partitions: %s",
                         self->no_watch == CLIENT_REASON_TIMEOUT  ? "TRYAGAIN"
                         : self->no_watch == CLIENT_REASON_PREFIX ? "NOPERM"
                                                                  : "ERR",
                         client_reason_text(self->no_watch));
    return false;
}

bool session_only_listens(const struct session *self)
{
    return !self->chosen.is_3 && subscriber_count(&self->subscriber) > 0;
}

/* --- MULTI ------------------------------------------------------------------------------------ */

void session_try(struct session *self)
{
    self->before = self->chosen;
}

void session_end_try(struct session *self)
{
    self->after = self->chosen;
    self->chosen = self->before;
}

/* An EXEC runs its commands before it knows whether it happens, and cannot take these back. */
static bool changes_news(const struct statement *said)
{
    if (strcmp(said->command->name, "client") == 0)
        return command_word_is(said->words[1], "tracking");
    if (strcmp(said->command->name, "config") != 0 || !command_word_is(said->words[1], "set"))
        return false;
    for (size_t i = 2; i < said->count; i += 2)
        if (command_word_is(said->words[i], CHANNELS_SETTING))
            return true;
    return false;
}

/* Answers an error that Redis would not. It spoils a transaction, whose later commands all get it,
 * too: a program that catches it may go on with a connection that is still between MULTI and EXEC. */
static void refuse(struct session *self, const char *code, const char *text,
                   const struct resp_answer *answer)
{
    char error[SESSION_REFUSAL_BYTES];
    snprintf(error, sizeof error, "%s%s", code, text);
    resp_write_error(answer, "%s", error);
    if (self->in_multi && !self->is_spoiled)
        memcpy(self->refusal, error, sizeof error);
    self->is_spoiled |= self->in_multi;
}

/* Returns the array with room for one more element. It is full if `count` is 0 or a power of two. */
static void *grow(void *array, size_t count, size_t element_bytes)
{
    if ((count & (count - 1)) != 0)
        return array;
    return wire_realloc(array, (count == 0 ? 1 : 2 * count) * element_bytes);
}

/* Returns false if the transaction would have too many keys with this one. */
static bool count_key(struct session *self, struct span key)
{
    uint64_t hash = wire_hash(key);
    for (size_t i = 0; i < self->key_count; i++)
        if (self->keys[i] == hash)
            return true;
    if (self->key_count == WIRE_CHECK_KEYS_MAX)
        return false;
    self->keys = grow(self->keys, self->key_count, sizeof *self->keys);
    self->keys[self->key_count++] = hash;
    return true;
}

/* Clients show an error of a queued command at once; phpredis does not understand one of EXEC. */
static bool count_keys(struct session *self, const struct statement *said)
{
    bool fits = true;
    for (size_t i = 0; i < self->watch_count && self->kept_count == 0; i++)
        fits &= count_key(self, span_of(self->watches[i].key, self->watches[i].size));
    for (size_t i = 0; fits && i < statement_key_count(said); i++)
        fits = count_key(self, statement_stored_key(said, i));
    return fits;
}

/* Returns NULL, or the error that keeps the command out of the transaction. */
static const char *keep_problem(struct session *self, const struct statement *said)
{
    if (self->refusal[0] != '\0')
        return self->refusal;
    if (self->kept_count == SESSION_QUEUE_MAX ||
        self->kept_bytes + statement_bytes(said) > SESSION_QUEUE_BYTES_MAX)
        return "LIMIT too many commands since MULTI: at most 4096, of 16 MiB together";
    if (changes_news(said))
        return "UNSUPPORTED CLIENT TRACKING and CONFIG SET " CHANNELS_SETTING
               " inside MULTI are not allowed";
    return count_keys(self, said) ? NULL : EXECUTION_TOO_MANY_KEYS;
}

static void keep(struct session *self, struct statement *said, const struct resp_answer *answer)
{
    self->kept = grow(self->kept, self->kept_count, sizeof(struct statement *));
    if (strcmp(said->command->name, "select") == 0)
        database_read(said->words[1], &self->kept_database);
    self->kept[self->kept_count++] = said;
    self->kept_bytes += statement_bytes(said);
    resp_write_simple(answer, "QUEUED");
}

static struct execution *exec(struct session *self, const struct resp_answer *answer)
{
    struct execution *execution = NULL;
    if (!self->in_multi) {
        resp_write_error(answer, "ERR EXEC without MULTI");
        return NULL;
    }
    if (self->refusal[0] != '\0') {
        resp_write_error(answer, "EXECABORT Transaction discarded because of: %s", self->refusal);
    } else if (self->is_spoiled) {
        resp_write_error(answer, "EXECABORT Transaction discarded because of previous errors.");
    } else {
        execution = execution_new_exec(self->kept, self->kept_count, self->watches,
                                       self->watch_count, self->chosen.is_3, self->unix_ms);
        execution->session = self;
        execution_add_walks(execution, self->host->cursors);
        self->kept = NULL;
        self->watches = NULL;
        self->kept_count = 0;
    }
    session_forget(self);
    return execution;
}

static bool is_watch(const struct command *command)
{
    return strcmp(command->name, "watch") == 0;
}

/* What it saw first counts. One key past the limit is enough for EXEC to refuse. */
static void add_watch(struct session *self, const struct pair *pair)
{
    for (size_t i = 0; i < self->watch_count; i++)
        if (span_equal(span_of(self->watches[i].key, self->watches[i].size), pair->key))
            return;
    if (self->watch_count > WIRE_CHECK_KEYS_MAX)
        return;
    self->watches = grow(self->watches, self->watch_count, sizeof *self->watches);
    struct watch *watch = &self->watches[self->watch_count++];
    memcpy(watch->key, pair->key.data, pair->key.size);
    watch->size = pair->key.size;
    watch->found = pair->found;
    watch->version = pair->version;
    watch->place = pair->place.size == 0 ? NULL : buf_copy(pair->place);
}

void session_learn(struct session *self, const struct execution *execution)
{
    if (execution->is_exec && execution->has_happened)
        self->chosen = self->after;
    if (execution->is_exec) /* a CLIENT CACHING among its commands ends with it */
        self->tracker.said_caching = false;
    if (execution->is_exec || !is_watch(execution->said[0]->command) ||
        execution->outcome != CLIENT_OK || execution->reason != CLIENT_REASON_NONE ||
        execution->fault != NULL)
        return;
    for (uint32_t i = 0; i < execution->pair_count; i++)
        add_watch(self, &execution->pairs[i]);
}

/* --- commands --------------------------------------------------------------------------------- */

/* Clients that have not said the password get no line in the log. */
bool session_lacks(struct session *self, struct span name, struct span subcommand)
{
    return self->chosen.is_known && lacks_name(name, subcommand, self->lacks) &&
           lacks_is_of_redis(self->lacks);
}

/* Laravel's tagged caches add each key to such a set, only to free it sooner, and work without it as
 * long as phpredis hides the error. They did so with released versions, and have to go on. */
static bool is_laravel_tag(const struct session *self, const struct resp_reader *reader)
{
    return strcmp(self->lacks, "SADD") == 0 && reader->count == 3 &&
           (glob_fits(span_text("*:standard_ref"), resp_word(reader, 1)) ||
            glob_fits(span_text("*:forever_ref"), resp_word(reader, 1)));
}

static void refuse_unknown(struct session *self, const struct resp_reader *reader,
                           const struct resp_answer *answer)
{
    struct span name = resp_word(reader, 0);
    char words[160] = "";
    size_t used = 0;
    /* phpredis hides an error that begins with ERR. */
    if (session_lacks(self, name, span_text("")) && !is_laravel_tag(self, reader)) {
        snprintf(words, sizeof words,
                 "unknown command '%s': Redis has it, but madkv-redis does not", self->lacks);
        refuse(self, "UNSUPPORTED ", words, answer);
        return;
    }
    for (size_t i = 1; i < reader->count && used < sizeof words; i++) {
        struct span word = resp_word(reader, i);
        used +=
            (size_t)snprintf(words + used, sizeof words - used, "'%.*s' ", RESP_SHOWN(word, 64));
    }
    resp_write_error(answer, "ERR unknown command '%.*s', with args beginning with: %s",
                     RESP_SHOWN(name, 128), words);
}

/* False: it is refused, and answered. */
static bool is_allowed(struct session *self, const struct command *command,
                       const struct resp_reader *reader, const struct resp_answer *answer)
{
    if (command == NULL)
        refuse_unknown(self, reader, answer);
    else if (!command_takes(command, reader->count))
        resp_write_error(answer, "ERR wrong number of arguments for '%s' command", command->name);
    else if (!self->chosen.is_known && (command->flags & COMMAND_STRANGER) == 0)
        resp_write_error(answer, "NOAUTH Authentication required.");
    else if (session_only_listens(self) && (command->flags & COMMAND_SUBSCRIBED) == 0)
        resp_write_error(answer,
                         "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / "
                         "QUIT / RESET are allowed in this context",
                         command->name);
    else if (self->in_multi && is_watch(command))
        resp_write_error(answer, "ERR WATCH inside MULTI is not allowed");
    else if (self->in_multi && (command->flags & COMMAND_NO_MULTI) != 0)
        refuse(self, "UNSUPPORTED ", "subscriptions inside MULTI are not allowed", answer);
    else if (self->host->keeps_all && command_removes_all(command))
        resp_write_error(answer, "NOPERM madkv-redis runs with --no_flush: '%s' is refused",
                         command->name);
    else
        return true;
    return false;
}

/* An INFO that names the section in which the number of pairs is: any other one is answered at
 * once, as clients ask for it before they begin. */
static bool waits_for_count(const struct statement *said)
{
    bool waits = false;
    for (size_t i = 1; i < said->count && strcmp(said->command->name, "info") == 0; i++)
        waits |= command_word_is(said->words[i], "keyspace");
    return waits;
}

bool session_wants_quiet(const struct session *self, const struct command *command)
{
    return command != NULL && (command->flags & COMMAND_ALONE) != 0 &&
           !(self->in_multi && (command->flags & COMMAND_NOW) == 0);
}

static struct execution *take(struct session *self, const struct command *command,
                              const struct resp_reader *reader, const struct resp_answer *answer)
{
    self->last = command == NULL ? self->last : command;
    if (command != NULL && strcmp(command->name, "exec") == 0 &&
        !command_takes(command, reader->count)) {
        resp_write_error(answer, "EXECABORT Transaction discarded because of: wrong number of "
                                 "arguments for 'exec' command");
        session_forget(self); /* as Redis has it */
        return NULL;
    }
    if (!is_allowed(self, command, reader, answer)) {
        self->is_spoiled |=
            self->in_multi && (command == NULL || !is_watch(command)); /* as Redis has it */
        return NULL;
    }
    bool keeps = self->in_multi && (command->flags & COMMAND_NOW) == 0;
    struct statement *said = statement_new(command, reader);
    script_texts_resolve(said);
    statement_enter(said, keeps ? self->kept_database : self->chosen.database);
    const char *fault = statement_fault(said);
    bool lacks_script = fault == NULL && (said->command->flags & COMMAND_SCRIPT) != 0 &&
                        !script_texts_take(self->host->scripts, said);
    const char *problem = fault == NULL && keeps ? keep_problem(self, said) : NULL;
    struct execution *execution = NULL;
    if (fault != NULL) {
        refuse(self, "LIMIT ", fault, answer);
    } else if (problem != NULL) {
        refuse(self, "", problem, answer);
    } else if (lacks_script && !keeps) {
        resp_write_error(answer, SCRIPT_UNKNOWN);
    } else if (keeps) {
        keep(self, said, answer);
        return NULL;
    } else if (strcmp(command->name, "exec") == 0) {
        execution = exec(self, answer);
    } else if ((command->flags & COMMAND_WALKS) != 0 || waits_for_count(said)) {
        execution = execution_new_walk(said, self->host->cursors, self->chosen.is_3);
        execution->session = self;
        return execution;
    } else if (said->command->run != NULL) {
        return execution_new(said, self->chosen.is_3, self->unix_ms);
    } else {
        command->talk(&(struct run){.session = self, .said = said, .answer = answer});
    }
    statement_free(&said);
    return execution;
}

struct execution *session_take(struct session *self, const struct command *command,
                               const struct resp_reader *reader, const struct resp_answer *answer)
{
    self->awaits_watch = false;
    struct execution *execution = take(self, command, reader, answer);
    self->no_watch = CLIENT_REASON_NONE;
    self->is_cached = execution != NULL && tracker_wants(&self->tracker, execution);
    /* CLIENT CACHING holds for one command, or for one transaction. */
    if (self->tracker.said_caching && !self->in_multi &&
        (command == NULL || strcmp(command->name, "client") != 0))
        self->tracker.said_caching = false;
    return execution;
}
