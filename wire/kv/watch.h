/* WATCH: a change feed by long polling. The question says how far the client is, and the answer has
 * the changes since then. So a server remembers nothing between two questions, and any replica
 * that answers reads can go on where another one died.
 *
 *     question  [key, is prefix, keys only, mode, progress], or with a share behind it
 *     answer    event ... nil, outcome, progress
 *     event     kind, key, value, version, life; of a change also: continues, place
 *     progress  place, listed, cursor
 *     place     position, nth, hash
 *
 * The progress says: "I know all changes before the place, of the keys up to the cursor." The
 * answer has the later changes of those keys, in order. If these reach the present, the next pairs
 * behind the cursor follow, as of the same moment. So a long list never begins anew, and no change
 * falls between the list and the changes. */
#ifndef MADKV_WIRE_WATCH_H
#define MADKV_WIRE_WATCH_H

#include "wire/base/limits.h"
#include "wire/base/pack.h"

/* A point between two changes of a partition. Its hash tells one log from another: a restored
 * cluster, or a server in memory that began anew, has other pairs at the same position. */
struct wire_place {
    uint64_t position; /* of a command: slot * WIRE_BATCH_COMMANDS_MAX + index; 0: no place yet */
    uint32_t nth;      /* changes of that command that lie before the place */
    uint64_t hash;     /* of the partition's incarnation, and of its pairs at that point */
};

/* Orders by the log; the hash plays no part. */
static inline bool wire_place_less(struct wire_place a, struct wire_place b)
{
    return a.position != b.position ? a.position < b.position : a.nth < b.nth;
}

/* How far a watcher is in one partition. Zero-initialised: it knows nothing. */
struct wire_progress {
    struct wire_place place; /* it knows all changes before, of the keys that were listed */
    bool listed;             /* all keys were listed */
    struct span cursor;      /* else those up to this one; no bytes: none */
};

/* The keys that a watch is about. */
struct wire_topic {
    struct span key; /* the key, or the prefix, which may be empty */
    bool is_prefix;  /* all keys that begin so */
};

static inline bool wire_topic_has(struct wire_topic topic, struct span key)
{
    if (topic.is_prefix && key.size > topic.key.size)
        key.size = topic.key.size;
    return span_equal(key, topic.key);
}

static inline bool wire_topic_ok(struct wire_topic topic)
{
    return topic.key.size <= WIRE_KEY_BYTES_MAX && (topic.is_prefix || topic.key.size > 0);
}

enum wire_watch_mode {
    WIRE_WATCH_WAIT, /* without news, answer after WIRE_WATCH_WAIT_TIME at the latest */
    WIRE_WATCH_NOW,  /* answer at once */
    WIRE_WATCH_SYNC, /* likewise, but first wait for prepared writes that may have committed */
    WIRE_WATCH_MODES
};

struct wire_question {
    struct wire_topic topic;       /* which keys */
    bool keys_only;                /* values are left out, as if they were empty */
    enum wire_watch_mode mode;     /* when to answer */
    struct wire_progress progress; /* listed without a place: the changes from now on */
    uint64_t share; /* of a prefix: the hash slots that the client expects there (wire/kv/move.h) */
};

enum wire_event_kind {
    WIRE_EVENT_PAIR,    /* of the list: this pair is there */
    WIRE_EVENT_PUT,     /* it was written */
    WIRE_EVENT_REMOVED, /* a command removed it */
    WIRE_EVENT_EXPIRED, /* its life ended */
    WIRE_EVENT_KINDS
};

struct wire_event {
    enum wire_event_kind kind; /* which */
    struct span key;           /* of which pair */
    struct span value;         /* of PAIR and PUT */
    uint64_t version;          /* likewise */
    uint64_t life;             /* likewise: milliseconds that it has left; 0: it stays */
    bool continues;            /* of a change: the next event is of the same command */
    struct wire_place behind;  /* of a change: the place just behind it */
};

enum wire_watch_outcome {
    WIRE_WATCH_CURRENT, /* all keys are listed, and the changes reach the present */
    WIRE_WATCH_MORE,    /* the page is full */
    WIRE_WATCH_CUT,     /* this replica's history does not have the place; there are no events */
    WIRE_WATCH_OUTCOMES
};

struct wire_news {
    struct wire_reader events;       /* for wire_event_next */
    enum wire_watch_outcome outcome; /* see there */
    struct wire_progress progress;   /* of a watcher that has taken all of the events */
};

void wire_progress_encode(const struct wire_progress *progress, struct wire_writer *out);
/* The cursor points into the reader's bytes. */
struct wire_progress wire_progress_read(struct wire_reader *in);

/* The body of a WATCH; wire_question_encode (wire/kv/kv.h) makes the whole call. */
void wire_question_write(const struct wire_question *question, struct wire_writer *out);
/* Of that body. WIRE_OK or WIRE_MALFORMED; spans point into bytes. */
enum wire_error wire_question_decode(struct span bytes, struct wire_question *question);

/* An answer is written event by event, and then ended. */
void wire_event_add(const struct wire_event *event, struct wire_writer *out);
void wire_news_end(enum wire_watch_outcome outcome, const struct wire_progress *progress,
                   struct wire_writer *out);
/* Checks all events, too. Returns WIRE_OK or WIRE_MALFORMED. Spans point into bytes. */
enum wire_error wire_news_decode(struct span bytes, struct wire_news *news);
/* The next event; false at the end or when the list is bad. */
bool wire_event_next(struct wire_reader *list, struct wire_event *event);

#endif
