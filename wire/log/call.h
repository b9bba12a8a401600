/* The kinds of a client's calls, and their outcomes. REQUEST and REPLY carry them (message.h). */
#ifndef MADKV_WIRE_CALL_H
#define MADKV_WIRE_CALL_H

/* A tag is the client's own name for one send. Its lowest bits, the *place*, should be the same in
 * all sends of a call, and differ among the client's open calls. A busy server works on one call for
 * each place, and may answer the others with BUSY (smr/api/api_repeat.c). */
#define WIRE_PLACE_BITS 20

/* What a client asks of an API (REQUEST.kind). */
enum wire_call_kind {
    WIRE_CALL_WRITE, /* a command under (session, number): applied at most once */
    WIRE_CALL_READ,  /* a query; no session */
    WIRE_CALL_OPEN,  /* open a session */
    WIRE_CALL_CLOSE, /* close the session; with session 0 it is the empty command, which changes nothing */
    WIRE_CALL_PLAIN, /* a command that may be applied twice without harm; no session */
    WIRE_CALL_USE, /* in batches only: from here on the group uses the features that `number` names */
    /* Of backups (smr/applier/pause.h), with the feature BACKUP and without a body. `session` is the id of the pause. */
    WIRE_CALL_PAUSE, /* begin it; `number`: the replica that is to keep the state of that slot, or see below */
    WIRE_CALL_RESUME, /* end it; `number`: the slot where it began */
    /* In batches only, with the feature PREFER: the replica `number` - 1 is to lead whenever it can; 0: any may. */
    WIRE_CALL_PREFER,
    WIRE_CALL_KINDS,
    /* Never ordered: who leads? The head of every REPLY says it, so programs that do not know this kind answer it,
     * too, with MALFORMED. Those that do answer once they know a leader with a newer ballot than the client's, but
     * within a second. No body. */
    WIRE_CALL_LEADER = 128,
    /* Never ordered: any server answers at once with a summary of its topology (wire/cluster/topology.h). One that has
     * none, or does not know this kind, says MALFORMED. No body. */
    WIRE_CALL_TOPOLOGY,
    /* Never ordered: see wire/log/inquiry.h. Programs up to commit 996026f say MALFORMED. */
    WIRE_CALL_INQUIRY,
    /* Only in a FORWARD: the follower has received a large answer of `number` bytes. */
    WIRE_CALL_RECEIPT,
    /* Only in a FORWARD: the payload is the address of the connection whose id has the hash `session`. */
    WIRE_CALL_ADDRESS
};

/* A PAUSE that only marks a moment names no replica. Its `number` is a time in milliseconds, shifted by so many bits. After
 * that time the leader orders the RESUME itself. */
#define WIRE_PAUSE_LIMIT_SHIFT 8

/* Marks that a client may add to a kind, if the group runs QuePaxa (client/core/core_hedge.c). */
enum {
    WIRE_CALL_HEDGED = 64, /* a follower serves the call if the leader does not answer it */
    WIRE_CALL_URGENT =
        32, /* beside HEDGED: a follower proposes the call although it reaches the leader */
};

/* The mark of a detour (client/core/path.h): a follower passes the call on to its leader; any other replica refuses it.
 * Programs up to commit 744dade refuse such a kind as MALFORMED. */
enum { WIRE_CALL_FORWARDED = 16 };

/* Who reads a snapshot through the clients' port (SNAPSHOT_ASK). Programs up to commit 8f2b7e6 do not say it. */
enum wire_snapshot_reader {
    WIRE_READER_UNNAMED,    /* a peer; or such a program, unless it asks as its backups do */
    WIRE_READER_BACKUP,     /* its `from` is its `snapshot`, the slot of its pause */
    WIRE_READER_GUEST,      /* a new disk (server/joiner/guest.h) */
    WIRE_READER_COMPARISON, /* a tool that compares two replicas */
};

/* What became of a call (REPLY, RESULT and REFUSED). */
#define WIRE_STATUSES(X)                                                                           \
    X(OK, "done")                                                                                  \
    X(NOT_LEADER, "not the leader; not proposed")                                                  \
    X(BUSY, "overloaded; not proposed")                                                            \
    X(FULL, "no room on the disk; not proposed")                                                   \
    X(IN_DOUBT, "leadership was lost after it was proposed; ask again under the same number")      \
    X(GONE, "the session is not known; not applied now")                                           \
    X(STALE, "a call with this number was answered before")                                        \
    X(MALFORMED, "not a call of this service; not proposed")                                       \
    X(WRONG_GROUP, "not the group of that key; not applied")                                       \
    X(DENIED, "the client's key lacks the right; not proposed")

enum wire_status {
#define X(name, text) WIRE_STATUS_##name,
    WIRE_STATUSES(X)
#undef X
        WIRE_STATUS_COUNT
};

#endif
