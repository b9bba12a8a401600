/* The pairs that hold an engine: their keys and their values. Pure.
 *
 *     key    FF FF d b 1 6 : { NAME } kind  number (16 hex digits)  salt (4 bytes)
 *
 * A plain madkv-redis takes the first eight bytes for a database that no client can select. The
 * salt makes the whole key hash to the slot of the tag NAME. So all pairs of an engine are in one
 * partition, with and without tags, and also after hash slots have moved.
 *
 * All values but records and pieces are numbers of 8 bytes, little-endian, in the order of their
 * struct's fields. The owner pair has its key and its address behind them. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_PAIRS_H
#define MADKV_CLIENT_REDIS_ENGINE_PAIRS_H

#include "wire/auth/keys.h"
#include "wire/base/limits.h"

#define ENGINE_FORMAT 1 /* of the pairs; a link, and its replies in records, have LINK_FORMAT */
#define ENGINE_MARK "\377\377db16:"
#define ENGINE_CHUNK_BYTES ((size_t)256 * 1024) /* of a piece, and of the contents of a record */

enum {
    ENGINE_NAME_BYTES = 25, /* with a NUL */
    ENGINE_KEY_BYTES = 64,
    ENGINE_VALUE_BYTES = 64 + WIRE_ADDRESS_TEXT_MAX,
};

enum engine_pair {
    ENGINE_FIGURES = 'f',  /* struct engine_figures */
    ENGINE_HEAD = 'h',     /* struct engine_head */
    ENGINE_IMPORT = 'i',   /* struct engine_import; only while there is no manifest */
    ENGINE_MANIFEST = 'm', /* struct engine_manifest */
    ENGINE_OWNER = 'o',    /* struct engine_owner; its TTL is the lease */
    ENGINE_PIECE = 'p',    /* a part of a snapshot; numbered across all snapshots */
    ENGINE_RECORD = 'r',   /* bytes of the append-only file, then [link, offset, bytes]... */
    ENGINE_STATE = 's',  /* struct engine_state; absent if the last owner was stopped on purpose */
    ENGINE_TICKET = 't', /* the public key of a madkv-redis, numbered by its hash (link.h) */
};

/* --- keys ------------------------------------------------------------------------------------- */

struct engine_key {
    uint8_t bytes[ENGINE_KEY_BYTES]; /* as drawn above */
    size_t size;                     /* of those in use */
};

/* Makes the keys of one engine. It remembers recent salts, since each costs some 4,096 hashes. */
struct engine_keys;

/* Returns true if the name has 1 to 24 letters, digits, `-`, `_` and `.`. */
bool engine_name_ok(struct span name);
/* Finds the name in a key of the store. Returns false if the key is not an engine's. */
bool engine_name_of(struct span key, char name[ENGINE_NAME_BYTES]);

struct engine_keys *engine_keys_new(const char *name);
void engine_keys_free(struct engine_keys **self);
struct engine_key engine_key(struct engine_keys *self, enum engine_pair kind, uint64_t number);
/* The bytes that all keys of that kind begin with. */
struct engine_key engine_key_prefix(const struct engine_keys *self, enum engine_pair kind);

/* --- values ----------------------------------------------------------------------------------- */

/* A value that is neither a record nor a piece. */
struct engine_value {
    uint8_t bytes[ENGINE_VALUE_BYTES]; /* as the store has them */
    size_t size;                       /* 0: the pair is absent */
};

static inline struct span engine_value_span(const struct engine_value *self)
{
    return span_of(self->bytes, self->size);
}

struct engine_owner {
    uint64_t token;                      /* random, new at each takeover; 0: there is no owner */
    uint64_t pid;                        /* of its process, for people */
    struct wire_key key;                 /* public, for links to it */
    char address[WIRE_ADDRESS_TEXT_MAX]; /* where it accepts links */
};

struct engine_version {
    uint64_t is_valkey;    /* 0: it is Redis */
    uint64_t major, minor; /* patches change no file format */
};

struct engine_manifest {
    uint64_t format;               /* ENGINE_FORMAT; every format has this field first */
    struct engine_version version; /* of the newest program that has served */
    uint64_t writes;               /* of this pair, so that no value comes twice */
    uint64_t first_piece;          /* of the snapshot */
    uint64_t snapshot_bytes;       /* 0: there is none */
    uint64_t first_record;         /* behind the snapshot */
    uint64_t skipped_bytes;        /* of all records before that one */
    uint64_t kept_piece;           /* all pieces before it are deleted */
    uint64_t piece_end;            /* no piece has this number or a higher one */
    uint64_t kept_record;          /* all records before it are deleted */
};

/* The end of the log. The records of one round are a group, which counts only as a whole. */
struct engine_head {
    uint64_t end;   /* records before it are of whole groups; only an undo lowers it (role.h) */
    uint64_t bytes; /* of all records ever written; grows with each, so no value comes twice */
};

struct engine_figures {
    uint64_t memory_bytes; /* that the engine uses */
    uint64_t keys;         /* in all its databases */
};

enum engine_stage {
    ENGINE_SERVES,      /* the owner has loaded the data */
    ENGINE_LOADS,       /* the owner loads them, and no load before was left unfinished */
    ENGINE_LOADS_AGAIN, /* it loads them after one unfinished load, as after a restart */
    ENGINE_FORWARDS,    /* there is no owner, and a process runs that cannot become one */
    ENGINE_LOAD_FAILED, /* the last load has failed; the further stages also say why */
    ENGINE_LACKS_ROOM,  /* the folder did not take the files */
    ENGINE_HAS_GAP,     /* a piece or a record is missing */
};

/* Tells monitors and other processes why no owner serves. Released owners do not keep it. */
struct engine_state {
    uint64_t token; /* of the owner that wrote it; 0: a process that only forwards did */
    uint64_t stage; /* enum engine_stage */
};

/* An import that is under way, or was interrupted. */
struct engine_import {
    uint64_t token;     /* random, new with each attempt */
    uint64_t piece_end; /* no attempt has written this piece or a later one */
};

/* Each decoder returns false if the bytes are no such value. */
struct engine_value engine_owner_encode(const struct engine_owner *owner);
bool engine_owner_decode(struct span bytes, struct engine_owner *owner);
struct engine_value engine_manifest_encode(const struct engine_manifest *manifest);
bool engine_manifest_decode(struct span bytes, struct engine_manifest *manifest);
struct engine_value engine_head_encode(const struct engine_head *head);
bool engine_head_decode(struct span bytes, struct engine_head *head);
struct engine_value engine_figures_encode(const struct engine_figures *figures);
bool engine_figures_decode(struct span bytes, struct engine_figures *figures);
struct engine_value engine_state_encode(const struct engine_state *state);
bool engine_state_decode(struct span bytes, struct engine_state *state);
struct engine_value engine_import_encode(const struct engine_import *import);
bool engine_import_decode(struct span bytes, struct engine_import *import);

/* Returns "Redis" or "Valkey". */
const char *engine_version_name(const struct engine_version *version);
/* Returns true if a program of version `own` reads the files that one of `written` wrote. */
bool engine_version_reads(const struct engine_version *own, const struct engine_version *written);

/* Returns how many pieces hold a snapshot of that size. */
static inline uint64_t engine_piece_count(uint64_t snapshot_bytes)
{
    return (snapshot_bytes + ENGINE_CHUNK_BYTES - 1) / ENGINE_CHUNK_BYTES;
}

/* --- records ---------------------------------------------------------------------------------- */

/* A part of the bytes that the owner sends over one link (outbox.h). */
struct engine_replies {
    uint64_t link;     /* its id */
    uint64_t offset;   /* of the first byte, among all that the link carries */
    struct span bytes; /* at most ENGINE_CHUNK_BYTES */
};

void engine_record_begin(struct wire_writer *out, struct span changes);
void engine_record_add(struct wire_writer *out, const struct engine_replies *replies);
/* Returns a reader of the record's replies, which is bad if the record is malformed. */
struct wire_reader engine_record_open(struct span record, struct span *changes);
bool engine_record_next(struct wire_reader *in, struct engine_replies *replies);

#endif
