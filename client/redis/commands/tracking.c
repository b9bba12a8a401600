#include "client/redis/commands/tracking.h"

#include "client/redis/commands/database.h"
#include "client/redis/commands/session.h"

/* --- lifetime --------------------------------------------------------------------------------- */

void tracking_begin(struct tracking *self)
{
    roster_begin(&self->keys);
    roster_begin(&self->prefixes);
}

void tracker_begin(struct tracker *self, struct session *session)
{
    *self = (struct tracker){0};
    roster_begin_member(&self->keys, session);
    roster_begin_member(&self->prefixes, session);
}

void tracker_leave(struct tracker *self)
{
    roster_leave(&self->keys);
    roster_leave(&self->prefixes);
    self->mode = TRACKING_OFF;
    self->has_noloop = self->said_caching = false;
    self->redirect = 0;
    self->target = NULL;
}

void tracker_end(struct session *session)
{
    struct session *other;
    if (!session->tracker.is_target)
        return;
    TAILQ_FOREACH(other, session->host->sessions, link)
    if (other->tracker.target == session)
        other->tracker.target = NULL;
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Frees the name. */
static void invalidate_readers(struct tracking *self, struct roster_name *name)
{
    struct subscription *subscription = TAILQ_FIRST(&name->subscriptions);
    while (subscription != NULL) {
        struct subscription *next = TAILQ_NEXT(subscription, of_name);
        self->invalidate(self->argument, subscription->member->session, &subscription->name->text);
        roster_remove(subscription);
        subscription = next;
    }
}

static void invalidate_key(struct tracking *self, struct span key)
{
    struct roster_name *name = roster_find(&self->keys, key);
    if (name != NULL)
        invalidate_readers(self, name);
}

static bool has_prefix(struct span key, const struct roster_name *prefix)
{
    return wire_topic_has((struct wire_topic){.key = prefix->text, .is_prefix = true}, key);
}

static void invalidate_by_prefix(struct tracking *self, struct session *session, struct span key)
{
    const struct subscription *subscription;
    TAILQ_FOREACH(subscription, &session->tracker.prefixes.subscriptions, of_member)
    if (has_prefix(key, subscription->name))
        self->invalidate(self->argument, session, &key);
}

void tracking_tell(struct tracking *self, struct span stored)
{
    const struct roster_name *prefix;
    const struct subscription *subscription;
    struct span key = database_strip(stored);
    invalidate_key(self, key);
    TAILQ_FOREACH(prefix, &self->prefixes.all, link)
    {
        if (!has_prefix(key, prefix))
            continue;
        TAILQ_FOREACH(subscription, &prefix->subscriptions, of_name)
        self->invalidate(self->argument, subscription->member->session, &key);
    }
}

void tracking_drop_all(struct tracking *self, struct session_list *sessions)
{
    struct session *session;
    TAILQ_FOREACH(session, sessions, link)
    {
        roster_leave(&session->tracker.keys);
        if (session->tracker.mode != TRACKING_OFF)
            self->invalidate(self->argument, session, NULL);
    }
}

static bool has_flushed(const struct execution *execution)
{
    for (size_t i = 0; i < execution->said_count; i++)
        if (command_removes_all(execution->said[i]->command))
            return !execution->is_exec || execution->has_happened;
    return false;
}

static bool has_changed(const struct pair *pair)
{
    return pair->has_new_value || pair->has_new_life || (pair->was_found && !pair->found);
}

void tracking_tell_own(struct tracking *self, struct session *writer,
                       const struct execution *execution)
{
    if (has_flushed(execution))
        tracking_drop_all(self, writer->host->sessions);
    for (uint32_t i = 0; i < execution->pair_count; i++) {
        if (!has_changed(&execution->pairs[i]))
            continue;
        struct span key = database_strip(execution->pairs[i].key);
        invalidate_key(self, key);
        if (!writer->tracker.has_noloop)
            invalidate_by_prefix(self, writer, key);
    }
}

/* --- reads ------------------------------------------------------------------------------------ */

static bool has_caching(const struct execution *execution)
{
    for (size_t i = 0; i < execution->said_count; i++)
        if (strcmp(execution->said[i]->command->name, "client") == 0 &&
            command_word_is(execution->said[i]->words[1], "caching"))
            return true;
    return false;
}

/* CLIENT CACHING between MULTI and EXEC has not run yet. Then all reads of the EXEC count: one key
 * too many costs an invalidation, and one too few leaves an old value. */
bool tracker_wants(const struct tracker *self, const struct execution *execution)
{
    if (self->mode == TRACKING_OPTIN)
        return self->said_caching || has_caching(execution);
    return self->mode != TRACKING_OFF && !(self->mode == TRACKING_OPTOUT && self->said_caching);
}

static void note_key(struct tracking *self, struct session *reader, struct span key)
{
    if (!self->is_current)
        self->invalidate(self->argument, reader, &key);
    else if (reader->tracker.mode != TRACKING_BCAST)
        roster_add(&self->keys, &reader->tracker.keys, key);
    while (self->keys.bytes > self->bytes_max)
        invalidate_readers(self, TAILQ_FIRST(&self->keys.all));
}

void tracking_note(struct tracking *self, struct session *reader, const struct execution *execution)
{
    bool has_script = false;
    if (reader->tracker.mode == TRACKING_OFF)
        return;
    for (size_t i = 0; i < execution->said_count; i++) {
        const struct statement *said = execution->said[i];
        has_script |= (said->command->flags & COMMAND_SCRIPT) != 0;
        if ((said->command->flags & (COMMAND_WRITES | COMMAND_SCRIPT | COMMAND_NO_MULTI)) != 0)
            continue; /* the last flag is that of WATCH, which shows no value */
        for (size_t k = 0; k < statement_key_count(said); k++)
            note_key(self, reader, statement_key(said, k));
    }
    for (uint32_t i = 0; has_script && i < execution->pair_count; i++)
        note_key(self, reader, database_strip(execution->pairs[i].key));
}

/* --- messages --------------------------------------------------------------------------------- */

void tracking_write(const struct session *to, const struct span *key, struct wire_writer *out)
{
    const struct resp_answer answer = {.out = out, .is_3 = to->chosen.is_3};
    if (to->chosen.is_3) {
        resp_write_push(&answer, 2);
        resp_write_text(&answer, "invalidate");
    } else if (subscriber_count(&to->subscriber) > 0) {
        resp_write_push(&answer, 3);
        resp_write_text(&answer, "message");
        resp_write_text(&answer, CHANNELS_INVALIDATE);
    } else {
        return;
    }
    if (key == NULL) {
        resp_write_none(&answer);
        return;
    }
    resp_write_array(&answer, 1);
    resp_write_string(&answer, *key);
}

void tracking_write_own(const struct session *to, const struct execution *execution,
                        struct wire_writer *out)
{
    if (to->tracker.mode == TRACKING_OFF || to->tracker.redirect != 0)
        return;
    for (uint32_t i = 0; i < execution->pair_count; i++) {
        struct span key = database_strip(execution->pairs[i].key);
        if (has_changed(&execution->pairs[i]))
            tracking_write(to, &key, out);
    }
}

void tracking_write_broken(const struct session *to, struct wire_writer *out)
{
    const struct resp_answer answer = {.out = out, .is_3 = true};
    if (!to->chosen.is_3)
        return;
    resp_write_push(&answer, 2);
    resp_write_text(&answer, "tracking-redir-broken");
    resp_write_number(&answer, (int64_t)to->tracker.redirect);
}
