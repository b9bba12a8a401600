#include "client/redis/commands/channels.h"

#include <assert.h>
#include <stdio.h>

#include "client/redis/commands/database.h"
#include "client/redis/base/glob.h"
#include "client/redis/commands/session.h"

enum { CHANNEL_BYTES = 32 + WIRE_KEY_BYTES_MAX };

/* A bit of the setting for each letter. `A` stands for all letters before `K`. */
static const char LETTERS[] = "g$lshzxetdKE";
enum { ALL_CLASSES = (1 << 10) - 1 };

static const struct event {
    const char *name; /* as clients know it */
    char letter;      /* of its class */
} EVENTS[] = {
    [WIRE_EVENT_PUT] = {"set", '$'},
    [WIRE_EVENT_REMOVED] = {"del", 'g'},
    [WIRE_EVENT_EXPIRED] = {"expired", 'x'},
    /* The store evicts no key, so silence on this channel is the truth. */
    [WIRE_EVENT_KINDS] = {"evicted", 'e'},
};

/* --- lifetime --------------------------------------------------------------------------------- */

void channels_begin(struct channels *self)
{
    roster_begin(&self->names);
    roster_begin(&self->patterns);
}

void channels_end(struct channels *self)
{
    assert(self->names.bytes == 0 && self->patterns.bytes == 0);
    wire_writer_free(&self->room);
}

void subscriber_begin(struct subscriber *self, struct session *session)
{
    roster_begin_member(&self->channels, session);
    roster_begin_member(&self->patterns, session);
}

void subscriber_leave(struct subscriber *self)
{
    roster_leave(&self->channels);
    roster_leave(&self->patterns);
}

bool subscriber_wants_changes(const struct subscriber *self)
{
    bool invalidates =
        roster_find_subscription(&self->channels, span_text(CHANNELS_INVALIDATE)) != NULL;
    return subscriber_count(self) > (invalidates ? 1 : 0);
}

/* --- notify-keyspace-events ------------------------------------------------------------------- */

/* 0: there is no such letter. */
static unsigned bits_of(int letter)
{
    const char *found = memchr(LETTERS, letter, sizeof LETTERS - 1);
    if (letter == 'A')
        return ALL_CLASSES;
    return found == NULL ? 0 : 1u << (found - LETTERS);
}

bool channels_read_events(struct span text, unsigned *events)
{
    unsigned bits = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (bits_of(text.data[i]) == 0)
            return false;
        bits |= bits_of(text.data[i]);
    }
    *events = bits;
    return true;
}

void channels_write_events(unsigned events, char text[CHANNELS_EVENTS_BYTES])
{
    if ((events & ALL_CLASSES) == ALL_CLASSES) {
        *text++ = 'A';
        events &= ~(unsigned)ALL_CLASSES;
    }
    for (const char *letter = LETTERS; *letter != '\0'; letter++)
        if ((events & bits_of(*letter)) != 0)
            *text++ = *letter;
    *text = '\0';
}

static bool has_letter(const struct channels *self, char letter)
{
    return (self->events & bits_of(letter)) != 0;
}

bool channels_are_on(const struct channels *self)
{
    return (has_letter(self, 'K') || has_letter(self, 'E')) &&
           (has_letter(self, '$') || has_letter(self, 'g') || has_letter(self, 'x'));
}

/* --- names ------------------------------------------------------------------------------------ */

/* family: "space" or "event". The result points into `room`. */
static struct span name_channel(char room[CHANNEL_BYTES], const char *family, unsigned database,
                                struct span end)
{
    size_t size = (size_t)snprintf(room, CHANNEL_BYTES, "__key%s@%u__:", family, database);
    assert(size + end.size <= CHANNEL_BYTES);
    memcpy(room + size, end.data, end.size);
    return span_of(room, size + end.size);
}

static bool fits_an_event(struct span wanted, unsigned database,
                          bool (*fits)(struct span wanted, struct span channel))
{
    char room[CHANNEL_BYTES];
    for (int kind = WIRE_EVENT_PUT; kind <= WIRE_EVENT_KINDS; kind++)
        if (fits(wanted, name_channel(room, "event", database, span_text(EVENTS[kind].name))))
            return true;
    return false;
}

bool channels_have(struct span channel)
{
    char room[CHANNEL_BYTES];
    for (unsigned i = 0; i < DATABASES; i++) {
        struct span begin = name_channel(room, "space", i, span_text(""));
        if (channel.size > begin.size && memcmp(channel.data, begin.data, begin.size) == 0)
            return channel.size - begin.size + database_mark_size(i) <= WIRE_KEY_BYTES_MAX;
        if (fits_an_event(channel, i, span_equal))
            return true;
    }
    return span_equal(channel, span_text(CHANNELS_INVALIDATE));
}

bool channels_may_fit(struct span pattern)
{
    char room[CHANNEL_BYTES];
    for (unsigned i = 0; i < DATABASES && pattern.size <= CHANNELS_PATTERN_BYTES_MAX; i++)
        if (glob_fits_longer(pattern, name_channel(room, "space", i, span_text(""))) ||
            fits_an_event(pattern, i, glob_fits))
            return true;
    return false;
}

/* --- messages --------------------------------------------------------------------------------- */

static void send_to_all(struct channels *self, const struct roster_name *name, bool is_pattern,
                        struct span channel, struct span message)
{
    const struct subscription *subscription;
    TAILQ_FOREACH(subscription, &name->subscriptions, of_name)
    {
        struct session *to = subscription->member->session;
        const struct resp_answer answer = {.out = &self->room, .is_3 = to->chosen.is_3};
        wire_writer_clear(&self->room);
        resp_write_push(&answer, is_pattern ? 4 : 3);
        resp_write_text(&answer, is_pattern ? "pmessage" : "message");
        if (is_pattern)
            resp_write_string(&answer, name->text);
        resp_write_string(&answer, channel);
        resp_write_string(&answer, message);
        self->send(self->argument, to, wire_writer_span(&self->room));
    }
}

static void publish(struct channels *self, struct span channel, struct span message)
{
    const struct roster_name *name = roster_find(&self->names, channel);
    if (name != NULL)
        send_to_all(self, name, false, channel, message);
    TAILQ_FOREACH(name, &self->patterns.all, link)
    if (glob_fits(name->text, channel))
        send_to_all(self, name, true, channel, message);
}

void channels_tell(struct channels *self, enum wire_event_kind kind, struct span stored)
{
    char room[CHANNEL_BYTES];
    assert(kind != WIRE_EVENT_PAIR && kind < WIRE_EVENT_KINDS);
    if (!has_letter(self, EVENTS[kind].letter))
        return;
    struct span key = database_strip(stored), event = span_text(EVENTS[kind].name);
    if (has_letter(self, 'K'))
        publish(self, name_channel(room, "space", database_of(stored), key), event);
    if (has_letter(self, 'E'))
        publish(self, name_channel(room, "event", database_of(stored), event), key);
}
