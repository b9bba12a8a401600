/* Keyspace notifications: which channels there are, and which messages a change of the store
 * becomes. Pure.
 *
 *     __keyspace@N__:KEY      the message is the event: set, del or expired
 *     __keyevent@N__:EVENT    the message is the key
 *     __redis__:invalidate    carries the invalidations of other connections (tracking.h) */
#ifndef MADKV_CLIENT_REDIS_CHANNELS_H
#define MADKV_CLIENT_REDIS_CHANNELS_H

#include "client/redis/base/roster.h"
#include "wire/kv/watch.h"

#define CHANNELS_SETTING "notify-keyspace-events"
#define CHANNELS_INVALIDATE "__redis__:invalidate"
#define CHANNELS_PATTERN_BYTES_MAX 2048 /* of a pattern; a longer one is refused */
#define CHANNELS_EVENTS_BYTES 16        /* of notify-keyspace-events as text, with a NUL */
#define CHANNELS_EVENTS_EXPECTED "letters out of 'KEAg$xelshztd'"

/* The subscriptions of one client. */
struct subscriber {
    struct roster_member channels; /* by SUBSCRIBE */
    struct roster_member patterns; /* by PSUBSCRIBE */
};

/* The subscriptions of all clients. */
struct channels {
    struct roster names;     /* by SUBSCRIBE */
    struct roster patterns;  /* by PSUBSCRIBE */
    unsigned events;         /* notify-keyspace-events, as channels_read_events gives it */
    struct wire_writer room; /* scratch */
    /* Takes a message in the client's version of the protocol. It must not change subscriptions. */
    void (*send)(void *argument, struct session *to, struct span message);
    void *argument; /* its first argument */
};

/* Sets up the rosters; the caller sets the other fields. */
void channels_begin(struct channels *self);
/* All subscribers must have left. */
void channels_end(struct channels *self);

void subscriber_begin(struct subscriber *self, struct session *session);
/* Ends all its subscriptions. */
void subscriber_leave(struct subscriber *self);
static inline size_t subscriber_count(const struct subscriber *self)
{
    return self->channels.count + self->patterns.count;
}
/* Whether it subscribes to anything but CHANNELS_INVALIDATE. */
bool subscriber_wants_changes(const struct subscriber *self);

/* Reads a value of notify-keyspace-events. False: a letter is unknown, or stands for events that
 * the store cannot tell; *events is untouched. */
bool channels_read_events(struct span text, unsigned *events);
/* Writes that value as Redis does. */
void channels_write_events(unsigned events, char text[CHANNELS_EVENTS_BYTES]);
/* Whether the setting lets any message through. */
bool channels_are_on(const struct channels *self);

/* Whether madkv-redis serves that channel. */
bool channels_have(struct span channel);
/* Whether the pattern fits a channel of keyspace notifications. */
bool channels_may_fit(struct span pattern);

/* Sends the messages for a change of a key, which is named as in the store. */
void channels_tell(struct channels *self, enum wire_event_kind kind, struct span stored);

#endif
