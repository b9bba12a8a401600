/* How Consul's entries and sessions are stored below --consul_prefix, and shown as JSON. Pure.
 *
 *     kv/NAME         [1, flags, created, modified, locks, session, deletes, delay, key, value]
 *     session/ID      [1, created, deletes, delay, TTL, TTL as given, name]; expires with it
 *     held/ID/NAME    empty: that session has locked the key
 *     delay/NAME      empty; expires with the key's lock delay
 *     index/all       [1, changed, deleted]: the highest index of a change, and of a delete
 *     index/NN        likewise, for the keys whose first folder has that hash
 *     index/sessions  likewise, for sessions
 *
 * The values are msgpack, and their 1 is the format. Times are nanoseconds.
 *
 * A key of up to 360 bytes is its own *name*, and the field `key` is empty. Vault makes keys that are
 * too long for MadKV. The name of such a key is its *stem*, the first 360 bytes, and a hash of it. So
 * keys with one stem lie together, but in no order. */
#ifndef MADKV_CONSUL_RECORD_H
#define MADKV_CONSUL_RECORD_H

#include "wire/base/limits.h"
#include "wire/base/pack.h"

#define RECORD_ENTRIES "kv/"
#define RECORD_SESSIONS "session/"
#define RECORD_HELD "held/"
#define RECORD_DELAYS "delay/"
#define RECORD_INDEXES "index/"
#define RECORD_INDEX_ALL "all"
#define RECORD_INDEX_SESSIONS "sessions"
#define RECORD_NODE "madkv" /* the node of all sessions */

enum {
    RECORD_ID_BYTES = 36,
    RECORD_PREFIX_BYTES_MAX = 64,
    RECORD_KEY_BYTES_MAX = 4096,
    RECORD_STEM_BYTES = 360,
    RECORD_NAME_BYTES_MAX = 400, /* leaves room for the prefix and held/ID/ */
    RECORD_VALUE_BYTES_MAX = 512 * 1024,
};

/* What becomes of a locked key when its session ends. */
struct release {
    bool deletes;      /* the key is deleted; false: it is only unlocked */
    uint64_t delay_ns; /* no session can lock it for so long */
};

struct entry {
    struct span key, value;     /* as Consul's clients see them */
    uint64_t flags;             /* a number of the client's */
    uint64_t created, modified; /* indexes; 0: there is no such entry */
    uint64_t locks;             /* Consul's LockIndex */
    struct span session;        /* the holder's id; no bytes: it is not locked */
    struct release release;     /* the holder's, which outlasts its record here */
};

struct session {
    struct span id, name;   /* the name is for people */
    uint64_t created;       /* its index */
    struct release release; /* for its keys */
    uint64_t ttl_ns;        /* 0: it stays until it is destroyed */
    struct span ttl;        /* as the client wrote it */
};

struct indexes {
    uint64_t changed, deleted; /* at least 1 */
};

struct record_name {
    char bytes[RECORD_NAME_BYTES_MAX + 1]; /* of a long key's name */
};

/* Returns the key's name, which points into the key or into *room. */
struct span record_name(struct span key, struct record_name *room);
/* The names of all keys with that prefix begin with the result. */
struct span record_stem(struct span prefix);

/* Each returns one reference. */
struct buf *record_encode_entry(const struct entry *entry);
struct buf *record_encode_session(const struct session *session);
struct buf *record_encode_indexes(const struct indexes *indexes);
/* Each returns false if the bytes are no such record. The caller first sets the id, or the key to its name.
 * Spans then point into the bytes. */
bool record_decode_entry(struct span bytes, struct entry *entry);
bool record_decode_session(struct span bytes, struct session *session);
bool record_decode_indexes(struct span bytes, struct indexes *indexes);

/* Whether it is UTF-8 without control characters. */
bool record_is_text(struct span bytes);
/* Whether it is a session's id: a UUID in lower case. */
bool record_is_id(struct span bytes);

/* These append JSON. A text must be UTF-8. */
void record_show_text(struct span text, struct wire_writer *out);
void record_show_entry(const struct entry *entry, struct wire_writer *out);
void record_show_session(const struct session *session, struct wire_writer *out);

#endif
