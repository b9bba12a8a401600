/* Every message of the system, in one list.
 *
 * A message is one frame of msgpack, the head, and for some types a second frame of bytes, the
 * payload. The payload is a `struct buf`: it travels by reference, encoded once.
 *
 *     head    [type, format, cluster, group, role, replica, generation, nonce, start, field ..., stamp, incarnation, founded, extra]
 *     payload a batch (wire/log/batch.h), a list of log entries (wire/log/entry.h), a command or its result
 *
 * The sender part of the head names the sender (group, role, replica), its disk (birth) and the start of
 * its process. Receivers first drop messages whose sender does not fit, so that late, repeated and foreign
 * messages are harmless.
 *
 * Programs of commit d6bf024 refuse a head with more fields than they know. Those since then pass over them, so that a
 * later version may add fields at the end, once no older program is in a group. The last four above are such
 * fields: those at the end that are 0 are left out. `extra` holds a field that a type has got since its release. So give
 * a new meaning a field of its own there, and no code within an old field.
 *
 * To add a message, add a line to WIRE_MESSAGES and its fields: struct, encoder and decoder follow from it, and
 * so do the tests' printer and generator. */
#ifndef MADKV_WIRE_MESSAGE_H
#define MADKV_WIRE_MESSAGE_H

#include "wire/base/buf.h"
#include "wire/log/call.h"
#include "wire/log/electorate.h"
#include "wire/base/error.h"
#include "wire/base/limits.h"
#include "wire/base/pack.h"
#include "wire/base/types.h"

#define WIRE_FORMAT 1 /* version of every message; another one is dropped and counted */

/* Senders and receivers: one for each thread of a replica, and the clients. */
#define WIRE_ROLES(X)                                                                              \
    X(CLIENT, "client")     /* a program outside, or a server asking the managers */               \
    X(API, "api")           /* takes clients' calls */                                             \
    X(PROPOSER, "proposer") /* orders commands */                                                  \
    X(ACCEPTOR, "acceptor") /* votes, keeps the log, learns what is chosen */                      \
    X(LEARNER, "learner")   /* an acceptor where it asks its peers for slots */                    \
    X(APPLIER, "applier")   /* runs the state machine */                                           \
    X(CHECKPOINTER, "checkpointer") /* writes state to the disk, beside the applier */             \
    X(STREAMER, "streamer") /* sends snapshots of that state to peers */                           \
    X(COURIER, "courier")   /* speaks with the managers for a server's proposer */                 \
    X(MANAGER, "manager")   /* a manager's API, as the courier sees it; never a sender */          \
    X(CONDUCTOR, "conductor") /* sees to calls that concern several groups */                      \
    X(GROUP, "group")       /* the API of any group, as the conductor sees it; never a sender */

enum wire_role {
#define X(name, text) WIRE_ROLE_##name,
    WIRE_ROLES(X)
#undef X
    WIRE_ROLE_COUNT
};

struct wire_sender {
    uint64_t cluster;        /* random, founded once; before that a checksum of the topology */
    uint32_t group;          /* partition, or WIRE_GROUP_MANAGERS */
    enum wire_role role;     /* which actor */
    wire_replica replica;    /* which replica of the group */
    wire_incarnation incarnation; /* of that group (wire/kv/lifecycle.h) */
    uint32_t stamp;          /* of the newest electorate on its disk (wire/log/electorate.h) */
    struct wire_birth birth; /* which disk */
    uint64_t start;          /* number of the process's start on that disk, from 1 */
    uint64_t founded;        /* of a manager, to its peers: the cluster in its state; 0: not said */
};

#define WIRE_GROUP_MANAGERS UINT32_MAX

/* Returns true if both are of the same incarnation of the same group in the same cluster. */
static inline bool wire_sender_same_group(const struct wire_sender *a, const struct wire_sender *b)
{
    return a->cluster == b->cluster && a->group == b->group && a->incarnation == b->incarnation;
}

/* The newest disk of each replica of a group, as far as one of them knows. */
struct wire_births {
    uint64_t nonces[WIRE_REPLICA_COUNT_MAX];      /* by replica; two arrays, since padding would enlarge every message */
    uint32_t generations[WIRE_REPLICA_COUNT_MAX]; /* 0: none known */
};

static inline struct wire_birth wire_births_get(const struct wire_births *self, int replica)
{
    return (struct wire_birth){self->generations[replica], self->nonces[replica]};
}

static inline void wire_births_set(struct wire_births *self, int replica, struct wire_birth birth)
{
    self->generations[replica] = birth.generation;
    self->nonces[replica] = birth.nonce;
}

/* The same in short, for votes: no two disks of one generation ever vote (smr/keeper/birth.c). */
struct wire_generations {
    uint32_t of[WIRE_REPLICA_COUNT_MAX]; /* by replica; 0: none known */
};

/* The highest slot that a message can hold. No peer has that snapshot, so each living one denies it and names its own. */
#define WIRE_SNAPSHOT_PROBE (UINT64_MAX / 2)

#define WIRE_MAPPED_IPV4 "\0\0\0\0\0\0\0\0\0\0\377\377" /* an IPv4 address follows (RFC 4291) */

/* The far end of a connection, in network byte order. Port 0: it is unknown. */
struct wire_client_address {
    uint8_t host[16]; /* IPv6 */
    uint8_t port[2];
};

static inline int wire_client_port(const struct wire_client_address *address)
{
    return address->port[0] << 8 | address->port[1];
}

/* The routing id of a client's connection. The transport knows it, so only forwarded calls encode it. */
struct wire_client {
    uint8_t size;                            /* bytes used; 0: no client */
    uint8_t bytes[WIRE_CLIENT_ID_BYTES_MAX]; /* as the transport gave them */
    uint8_t right;                           /* enum wire_right of the connection's key */
    bool is_held_back;                       /* by the door's gate: this call has to come again */
    bool is_read;                            /* the API's word: the door may send BUSY in place of this call's answer */
    bool is_forwarded;                       /* the connection is at a follower (smr/api/api_forward.c) */
    uint8_t hedge;                           /* the marks HEDGED and URGENT, which the API took off this call's kind */
    char prefix[WIRE_PREFIX_BYTES];          /* the right covers these keys (wire/auth/prefix.h); empty: all */
    struct wire_client_address address;      /* only for people; no message encodes it */
    uint64_t salt;                           /* random, for the ids of its sessions; 0: the connection has no key */
};

/* Field kinds: (kind) -> C type, and a layout in message.c. */
#define WIRE_TYPE_u8 uint8_t
#define WIRE_TYPE_u64 uint64_t
#define WIRE_TYPE_flag bool
#define WIRE_TYPE_slot wire_slot
#define WIRE_TYPE_replica wire_replica
#define WIRE_TYPE_ballot struct wire_ballot
#define WIRE_TYPE_births struct wire_births
#define WIRE_TYPE_generations struct wire_generations
#define WIRE_TYPE_electorate struct wire_electorate
#define WIRE_TYPE_client struct wire_client
#define WIRE_TYPE_request struct wire_request_body
#define WIRE_TYPE_reply struct wire_reply_body
#define WIRE_TYPE_extra uint8_t

/* `births` of an acceptor's answers: the disks its peers are known to speak from. A vote of an older
 * disk than any vote beside it names must not count. */

/* --- elections: proposer <-> acceptor ------------------------------------------------------------ */
/* "Would you promise me a ballot?" Raises nothing. chosen: the candidate's own bar. */
#define WIRE_ASK_FIELDS(F) F(ballot, ballot) F(slot, chosen)
/* verdict: enum wire_verdict. */
#define WIRE_ASKED_FIELDS(F)                                                                       \
    F(ballot, ballot) F(u8, verdict) F(ballot, promised) F(slot, chosen) F(generations, births)
/* Phase 1a for every slot from `from` on; asked again with a larger `from` for the next chunk. */
#define WIRE_PREPARE_FIELDS(F) F(ballot, ballot) F(slot, from)
/* Phase 1b: what was accepted in from..through (payload: entries); last: nothing beyond. chosen: all
 * slots up to it are known chosen here; cut: slots up to it are no longer in the log. damaged: there is
 * more, but its record cannot be read (chains only: else that is no promise). */
#define WIRE_PROMISE_FIELDS(F)                                                                     \
    F(ballot, ballot) F(slot, from) F(slot, through) F(flag, last) F(slot, chosen) F(slot, cut)    \
    F(generations, births) F(flag, damaged)
/* --- steady state ------------------------------------------------------------------------------ */
/* Phase 2a. Payload: the batch. chosen: the leader's bar. */
#define WIRE_ACCEPT_FIELDS(F) F(ballot, ballot) F(slot, slot) F(slot, chosen)
/* To the own acceptor: all slots up to this one are chosen, and this one has this value; the ballot is that of the
 * leader, which is here; entry: the one that the value was proposed in first. No vote is wanted. Payload: the batch. */
#define WIRE_HAND_FIELDS(F) F(ballot, ballot) F(slot, slot) F(ballot, entry)
/* Phase 2b, sent once the record is durable. chosen: the acceptor's bar. */
#define WIRE_ACCEPTED_FIELDS(F)                                                                    \
    F(ballot, ballot) F(slot, slot) F(slot, chosen) F(generations, births)
/* "I promised more", or (promised not higher) "I am too far behind for that slot". */
#define WIRE_NACK_FIELDS(F) F(ballot, ballot) F(ballot, promised) F(slot, slot) F(slot, chosen)
/* The leader is there; round numbers the heartbeats of a ballot and says how long a lease the leader wants
 * (smr/round.h). safe: the lowest `stored` of all replicas of the group, so that none of them will ask for slots up to
 * it. */
#define WIRE_HEARTBEAT_FIELDS(F) F(ballot, ballot) F(slot, chosen) F(u64, round) F(slot, safe)
/* "I have promised nothing higher than this ballot." stored: whatever happens to this process, it has
 * no need of a slot up to this one: they are in a durable checkpoint, and known chosen. (After a loss of power
 * it may have forgotten the latter, and then goes on from the checkpoint and drops its log up to there.)
 * ready: but for the lease of this leader nothing keeps this replica from voting and leading. full: its
 * disk has no room for more. */
#define WIRE_HEARTBEAT_ACK_FIELDS(F)                                                               \
    F(ballot, ballot) F(u64, round) F(slot, chosen) F(slot, stored) F(flag, ready) F(flag, full)   \
    F(generations, births)
/* To the own proposer and to the leader: this replica's state has no room for larger values, nor for a command that copies
 * more; 0: it has for all. Holds for
 * WIRE_PRESSURE_MS, and is said again before. */
#define WIRE_ROOM_FIELDS(F) F(u64, value_bytes_max)
/* A reborn replica to a leader it hears: "I may not vote before every slot up to `upto` is chosen; let
 * something be chosen there." */
#define WIRE_FILL_FIELDS(F) F(slot, upto)
/* To the own acceptor only: slots up to `chosen` are chosen, with the values of this ballot. at: since
 * when, a wire_time; it never leaves the process and only serves to say how long what follows takes,
 * like every `at` below, where 0 says nothing. */
#define WIRE_CHOOSE_FIELDS(F) F(ballot, ballot) F(slot, chosen)
/* --- handing leadership over: proposer <-> acceptor (Ongaro's thesis, 3.10) ------------------------ */
/* From a leader that steps down: it will never again read under a lease of this ballot, so the acceptor
 * releases the lease and refuses no candidate because of it. chosen: the leader's bar. */
#define WIRE_RELEASE_FIELDS(F) F(ballot, ballot) F(slot, chosen)
/* Done. chosen: the acceptor's bar. */
#define WIRE_RELEASED_FIELDS(F) F(ballot, ballot) F(slot, chosen)
/* A majority has released the lease of this ballot: stand for election now. From the leader to the successor's
 * acceptor, which passes it on to its own proposer. chosen: the sender's bar. */
#define WIRE_SUCCEED_FIELDS(F) F(ballot, ballot) F(slot, chosen)
/* --- reads at replicas that do not lead: smr/proposer/spread.c ------------------------------------- */
/* "How far is the leader of that ballot?" From a proposer by way of its own acceptor. round numbers the questions of a
 * replica. */
#define WIRE_INDEX_ASK_FIELDS(F) F(ballot, ballot) F(u64, round)
/* The answer, by the same way. chosen: the leader's bar. lent: for so many microseconds since the question was asked
 * reads may be answered by it; 0: not at all. */
#define WIRE_INDEX_TELL_FIELDS(F) F(ballot, ballot) F(u64, round) F(slot, chosen) F(u64, lent)
/* --- own proposer <-> own acceptor --------------------------------------------------------------- */
/* The proposer is up and wants to know where things stand. Of a chain, as the managers said last: is_whole, this replica is a
 * member that holds everything; is_spare, another one does. is_ahead: it has acknowledged slots that its chain lacks. */
#define WIRE_ATTACH_FIELDS(F) F(flag, is_whole) F(flag, is_spare) F(flag, is_ahead)
/* promised and chosen of this acceptor; leader: the last one it heard (none: no leader) and heard_ago how
 * many microseconds before it said so; leased: for so many more it gives nobody else its vote; fit: it
 * votes and can read all that is chosen, so that its proposer may lead; standing: enum wire_standing, and
 * wanted: the slot up to which a reborn replica must know what was chosen; full: its disk has no room for
 * more; known: its electorate. Sent when asked (ATTACH) and when anything but the time has changed. */
#define WIRE_HEARD_FIELDS(F)                                                                       \
    F(ballot, leader) F(ballot, promised) F(slot, chosen) F(u64, heard_ago) F(u64, leased)         \
    F(flag, fit) F(u8, standing) F(slot, wanted) F(flag, full) F(electorate, known)
/* "Slots up to `upto` are chosen and `peer` has them." Makes the acceptor fetch. */
#define WIRE_CATCH_UP_FIELDS(F) F(slot, upto) F(replica, peer)
/* --- learning: learner <-> acceptor of a peer ----------------------------------------------------- */
#define WIRE_LEARN_FIELDS(F) F(slot, from)
/* Payload: entries from `from` on, all chosen. chosen: the bar there. cut: as in Promise. held: percent of the
 * room in which a log is held for a snapshot on its way that are taken there; 0: none is on its way. */
#define WIRE_LEARNED_FIELDS(F) F(slot, from) F(slot, chosen) F(slot, cut) F(u64, held)
/* --- to and from the applier --------------------------------------------------------------------- */
/* Slot is chosen. Payload: the batch. From the acceptor and, of what it chose itself, from the proposer: from
 * either in slot order. at: since when, if this replica's own proposer said so. made: when this replica had the batch
 * first; 0: it cannot tell. behind: many more are chosen behind it. */
#define WIRE_CHOSEN_FIELDS(F) F(slot, slot) F(u64, at) F(u64, made) F(flag, behind)
/* All slots up to `slot` are applied, so the acceptor may feed on; those up to `saved` are in a durable
 * checkpoint, so the log need not keep them for this replica. The next checkpoint will need so many bytes of the
 * disk; spare: so many are free in the state's own file beyond what it needs. features: in use at `slot`. cluster: as in
 * the machine's summary. checkpoint_time: how long a checkpoint takes here, in microseconds. full: the state has no room
 * to grow. value_bytes_max: as in ROOM. */
#define WIRE_APPLIED_FIELDS(F)                                                                     \
    F(slot, slot) F(slot, saved) F(u64, need) F(u64, spare) F(u64, features) F(u64, cluster)       \
    F(u64, checkpoint_time) F(flag, full) F(u64, value_bytes_max)
/* Make the frozen state durable together with the image. attempt: counts up. Payload: the image (smr/applier/image.h). */
#define WIRE_CHECKPOINT_FIELDS(F) F(slot, slot) F(u64, attempt)
/* outcome: enum wire_error; anything but OK: nothing of it is durable, try again later. attempt: of the question. */
#define WIRE_CHECKPOINTED_FIELDS(F) F(slot, slot) F(u8, outcome) F(u64, attempt)
/* Answer the query once `index` is applied. To the applier, from the role that allows the read: proposer,
 * forwarder or API. until: the answer may leave this replica before that time of its clock; 0: at any time. follows:
 * this replica can have nothing ordered. Payload: the query. */
#define WIRE_READ_AT_FIELDS(F) F(u64, tag) F(slot, index) F(u64, until) F(flag, follows)
/* The outcome of a call. status: enum wire_status. session: of an OPEN. slot: of an empty command, and as in REPLY.
 * is_repeated: the number of this WRITE had been answered before. is_for_leader: as in REPLY. at: when the applier took it. given: bytes of all answers
 * so far, this one's included. until: as in READ_AT.
 * scanned: its part of smr_summary.scanned_bytes. Payload: the machine's answer. */
#define WIRE_RESULT_FIELDS(F)                                                                      \
    F(u64, tag) F(u8, status) F(u64, session) F(slot, slot) F(flag, is_repeated)                   \
    F(flag, is_for_leader) F(u64, at) F(u64, given) F(u64, until) F(u64, scanned)
/* Back from the API: it has taken all answers up to that RESULT, so there is room for others. */
#define WIRE_TAKEN_FIELDS(F) F(u64, given)
/* From the API: let this watch wait until it has something to tell (smr/api/api_watch.c). It takes the place of an earlier
 * one with that seat. Payload: the query. */
#define WIRE_PARK_FIELDS(F) F(u64, tag) F(u64, seat)
/* Back to the API: have it read now. Payload: the query, as it is to be asked. */
#define WIRE_WOKEN_FIELDS(F) F(u64, tag)
/* --- API <-> proposer ---------------------------------------------------------------------------- */
/* Order this. at: when the API took it. frees: also while disks are full. hedge: as in struct wire_client.
 * weight, value_bytes: as in struct smr_traits. Payload: one encoded batch entry, packed into a batch as it is.
 * To the applier: the proposer had no room for this entry; submit it again with the size of what it copies. */
#define WIRE_SUBMIT_FIELDS(F) F(u64, tag) F(u64, at) F(flag, frees) F(u8, hedge) F(u64, weight) F(u64, value_bytes)
/* Read this by the leader's index. at: as in Submit. Payload: the query. */
#define WIRE_READ_FIELDS(F) F(u64, tag) F(u64, at)
/* This call was not proposed. */
#define WIRE_REFUSED_FIELDS(F) F(u64, tag) F(u8, status)
/* Who leads, as far as the proposer knows. When leading ends, what was submitted is in doubt; but
 * answering: each call handed on will be answered yet. why: enum wire_loss, of the last leadership of
 * this replica that ended. reads: this replica answers reads, whether it leads or not. vacant: the
 * leader's process has ended, and there soon is another leader, for which calls may wait. begins_log: this
 * replica leads, and found the group's log empty. members: of the head of a chain, a bit for each member; else 0. */
#define WIRE_LEADERSHIP_FIELDS(F)                                                                  \
    F(flag, leading) F(ballot, ballot) F(flag, answering) F(u8, why) F(flag, reads) F(flag, vacant) \
    F(flag, begins_log) F(u64, members)
/* As long as the clock of this process shows less than `until`, nobody else leads: what the API takes by then
 * it may have read by the applier straight away, once slot `floor` is applied. Takes the place of any earlier
 * one. */
#define WIRE_LEASE_FIELDS(F) F(ballot, ballot) F(u64, until) F(slot, floor)
/* Proposer to API: there is no lease in this ballot any more, for good. And back: so I know, and use none. */
#define WIRE_LEASE_OVER_FIELDS(F) F(ballot, ballot)
/* --- API <-> conductor: calls that concern several groups (smr/api/api_conduct.c) ------------------------ */
/* See to this call. reads: it changes nothing. again: the client still waits for the call of that tag.
 * Payload: the client's body, unless it is `again`. */
#define WIRE_CONDUCT_FIELDS(F) F(u64, tag) F(flag, reads) F(flag, again)
/* order: have the payload ordered as that call (0: for nobody), and tell what came of it. Else answer the call so. */
#define WIRE_CONDUCTED_FIELDS(F) F(u64, tag) F(flag, order) F(u8, status)
/* What came of it. IN_DOUBT: it may yet be applied; OK: it was; any other status: it changed nothing. repeated: the
 * answer is that to an earlier command under the call's number. open: the call is still to be seen to; else the client
 * has been answered. Payload: the machine's answer. */
#define WIRE_ORDERED_FIELDS(F) F(u64, tag) F(u8, status) F(flag, repeated) F(flag, open)
/* A part of a call that another group conducts has come in. */
#define WIRE_PART_FIELDS(F)
/* Applier to API, and on to the conductor: this group's part of the state is not the one that it was founded with.
 * Payload: as the machine describes it (smr/machine.h). */
#define WIRE_DIVISION_FIELDS(F)
/* Conductor to API. Payload: the answer to calls of the kind TOPOLOGY. */
#define WIRE_TOPOLOGY_FIELDS(F)
/* --- clients <-> API ----------------------------------------------------------------------------- */
/* Several fields of these two share a number on the wire: see code_request and code_reply in message.c. */
/* kind: enum wire_call_kind. tag: the client's own, returned. lowest: the lowest number the client
 * has no answer to. number: of a watch, which of the client's. gap: as in struct wire_command. known_round, known_replica: of
 * LEADER, the newest ballot that the client knows. Payload: the machine's command or query. */
#define WIRE_REQUEST_FIELDS(F)                                                                     \
    F(u64, tag) F(u64, session) F(u64, number) F(u64, lowest) F(u64, known_round)                  \
    F(replica, known_replica) F(u8, kind) F(u8, gap)
/* status: enum wire_status. leader, ballot: where to try next if the status asks for it. is_forwarded: it is the leader's
 * answer, which a follower passes on. Payload: the machine's answer. The other fields count only for their kind of call:
 *     session        of OPEN
 *     slot           of PAUSE and RESUME: where the pause began; 0: there is no such pause
 *     spreads        of a READ that is OK: all replicas of the group answer reads
 *     serves         of TOPOLOGY: the sender leads a group that serves
 *     is_for_leader  with NOT_LEADER: only the leader can answer this read now
 *     was_dropped    with BUSY: a queue has dropped the call, so a write should be announced next (wire/log/inquiry.h) */
#define WIRE_REPLY_FIELDS(F)                                                                       \
    F(u64, tag) F(ballot, ballot) F(u64, session) F(slot, slot) F(u8, status) F(replica, leader)   \
    F(flag, is_forwarded) F(flag, spreads) F(flag, serves) F(flag, is_for_leader)                  \
    F(flag, was_dropped)
/* --- seeing inside -------------------------------------------------------------------------------- */
#define WIRE_STATUS_ASK_FIELDS(F) F(u64, tag)
/* With this bit in the tag, a leader also orders an empty command (smr/api/api_health.c). The message has no field for it,
 * because released programs return any tag, but refuse or misread another field. */
#define WIRE_STATUS_PROVE ((uint64_t)1 << 63)
/* With this one, the answer also says what clients do (wire/cluster/activity.h). */
#define WIRE_STATUS_ACTIVITY ((uint64_t)1 << 62)
/* Payload: figures (wire/base/figures.h). */
#define WIRE_STATUS_FIELDS(F) F(u64, tag)

/* --- orders: a tool of an operator -> API -> the actor concerned, and back --------------------------- */
/* action: enum wire_admin_action. replica: of MOVE_LEADER the successor, of PREFER and KEEP the named one. To the API
 * of any replica, as a REQUEST is sent (role CLIENT, the group's number in the head); refused unless that process
 * was started with --allow_admin. Answered once, within some seconds. */
#define WIRE_ADMIN_FIELDS(F) F(u64, tag) F(u8, action) F(replica, replica)
/* outcome: enum wire_admin_outcome. leader: who leads as far as this replica knows, WIRE_NO_REPLICA if
 * nobody; ballot: its ballot. */
#define WIRE_ADMIN_DONE_FIELDS(F) F(u64, tag) F(u8, outcome) F(replica, leader) F(ballot, ballot)

/* --- births: an acceptor that was formatted, and its peers ------------------------------------------ */
/* "My disk is the one the head names; write it down, and say what you remember." admitted: it votes,
 * so a majority of the others has written it down. */
#define WIRE_BIRTH_FIELDS(F) F(flag, admitted)
/* About the disk with that nonce. recorded: it is the newest disk of that replica that is known here,
 * and that is durable; generation: of the newest one. votes: this acceptor does, so it remembers all it
 * ever said: promised, the highest ballot, and highest, the highest slot with a vote. births: what it
 * knows of every replica's disk, its own included. */
#define WIRE_BIRTH_KNOWN_FIELDS(F)                                                                 \
    F(u64, nonce) F(flag, recorded) F(u64, generation) F(flag, votes) F(ballot, promised)          \
    F(slot, highest) F(births, births)

/* --- snapshots (smr/snapshot/snapshot.h): learner -> own checkpointer <-> own acceptor <-> streamer of a peer -- */
/* Slot `from` is wanted and peers have cut it: fetch a snapshot that holds it. Said again and again while
 * that is so. from 0: no longer. leader: to be spared where another peer will do. heard: what the group has
 * chosen; held: as the peer that sends one says it in LEARNED. seats: the first so many may be asked; 0: as configured.
 * known: old data may make room for the snapshot if these voters can refill them (smr/refill.h); without voters none may.
 * keeps_state: only data that were set aside may. */
#define WIRE_FETCH_FIELDS(F)                                                                       \
    F(slot, from) F(replica, leader) F(slot, heard) F(u64, held) F(u8, seats) F(electorate, known) \
    F(flag, keeps_state)
/* A piece of a snapshot that holds slot `from`, of that of slot `snapshot` (0: whichever there is): the
 * pairs behind the key in the payload, or the image from byte `place` on. place: else the key's hash, as
 * the piece will say it. peer: who is asked. reader: enum wire_snapshot_reader. A backup gets the image that replicas get
 * only if it sends a payload for it. */
#define WIRE_SNAPSHOT_ASK_FIELDS(F)                                                                \
    F(replica, peer) F(slot, from) F(slot, snapshot) F(flag, image) F(u64, place) F(extra, reader)
/* The piece. Payload: pairs, or bytes of the image. last: the last one of its kind. pairs: in the whole
 * snapshot. checksum: over all of it. */
#define WIRE_SNAPSHOT_FIELDS(F)                                                                    \
    F(replica, peer) F(slot, snapshot) F(flag, image) F(u64, place) F(flag, last) F(u64, pairs)    \
    F(u64, checksum)
/* There is none for you: the newest here is of slot `newest`; busy: another peer is served. snapshot: as
 * it was asked for. */
#define WIRE_SNAPSHOT_DENIED_FIELDS(F) F(replica, peer) F(slot, snapshot) F(slot, newest) F(flag, busy)
/* To the own acceptor: a snapshot of that slot, of a state of so many bytes, is on its way to a peer, which
 * will need what is behind. */
#define WIRE_STREAMING_FIELDS(F) F(slot, slot) F(u64, bytes) F(replica, peer)
/* To the own applier: somebody needs a saved state of that slot or later, and the last checkpoint here is older. A
 * peer that lost its own; or the own log, which lacks slots that all have cut, or has no room (is_for_room). */
#define WIRE_SAVE_FIELDS(F) F(slot, slot) F(flag, is_for_room)
/* Before a checkpoint, the applier asks the own acceptor to record on its disk that the slot is chosen. FLUSHED lets it go on. */
#define WIRE_FLUSH_FIELDS(F) F(slot, slot)
#define WIRE_FLUSHED_FIELDS(F) F(slot, slot)
/* --- installing: checkpointer <-> applier ---------------------------------------------------------- */
/* A whole snapshot of that slot lies ready. */
#define WIRE_STAGED_FIELDS(F) F(slot, slot)
/* Make it the base: the applier touches nothing until it is told the outcome. yes false: drop it. */
#define WIRE_INSTALL_FIELDS(F) F(slot, slot) F(flag, yes)
/* outcome: enum wire_error. OK: the base is the state after that slot. Else nothing has changed. */
#define WIRE_INSTALLED_FIELDS(F) F(slot, slot) F(u8, outcome)
/* --- applier -> API --------------------------------------------------------------------------------- */
/* So much is not in a checkpoint that writes must wait; `on` false: no longer. full: because the disk has no room for
 * more in one. gap: the least time between two writes, in microseconds. Holds for WIRE_PRESSURE_MS, and is said again
 * before. */
#define WIRE_PRESSURE_FIELDS(F) F(flag, on) F(flag, full) F(u64, gap)
/* A snapshot stands in for the slots up to this one: calls that were ordered in them get no RESULT. */
#define WIRE_SKIPPED_FIELDS(F) F(slot, slot)
/* A chore (smr/machine.h): have this ordered if you lead. Payload: the body of a PLAIN command; without bytes:
 * anything will do, for the sake of log time. */
#define WIRE_CHORE_FIELDS(F)
/* --- chain replication: smr/chain/ -------------------------------------------------------------------- */
/* The ballot of all of these is the epoch: its number as the round, the chain's head as the replica.
 * What a replica's forwarder says to that of another one goes through the other one's acceptor, which
 * drops what is of another epoch and hands it on; `from` is who said it. */
/* Own acceptor to own forwarder: the slot that another replica passed is durable. Payload: the batch. */
#define WIRE_STORED_FIELDS(F) F(ballot, ballot) F(slot, slot)
/* To the successor in a new epoch: "I hold all slots up to `last`, and up to `chosen` they are
 * acknowledged." Whoever holds as much is whole. taken: what the successor's acceptor said it has. */
#define WIRE_LINK_FIELDS(F)                                                                        \
    F(ballot, ballot) F(replica, from) F(slot, last) F(slot, chosen) F(slot, taken)
/* Back to the predecessor: "pass on what comes after `last`." */
#define WIRE_LINKED_FIELDS(F) F(ballot, ballot) F(replica, from) F(slot, last)
/* What has the tail acknowledged? round numbers the questions of a replica. */
#define WIRE_TAIL_ASK_FIELDS(F) F(ballot, ballot) F(replica, from) F(u64, round)
#define WIRE_TAIL_TELL_FIELDS(F) F(ballot, ballot) F(replica, from) F(u64, round) F(slot, chosen)
/* Forwarder to the acceptors of other members, and the answer: they are in one epoch, and the link works
 * both ways. What forwarders say to each other does not tell that, since an answer takes another link. */
#define WIRE_GREET_FIELDS(F) F(ballot, ballot)
#define WIRE_GREETED_FIELDS(F) F(ballot, ballot)
/* Forwarder to courier and back: a PULSE and its answer (wire/cluster/chain.h). */
#define WIRE_PULSE_FIELDS(F) F(u64, number)
#define WIRE_VIEW_FIELDS(F) F(u64, number)

/* --- Raft: smr/raft/ ------------------------------------------------------------------------------------ */
/* The ballot of all of these is the sender's term as the round, and the sender as the replica. An entry of the log bears
 * the ballot of the leader that made it, for ever. */
/* "Would you vote for me?" Raises nothing. last, last_ballot: the last entry of the candidate's log. chosen: its bar.
 * promised: the last vote of its own acceptor.
 * The answer is ASKED; the own acceptor, which is asked first and knows the last entry, sends LAST before it. */
#define WIRE_ASK_VOTE_FIELDS(F)                                                                    \
    F(ballot, ballot) F(slot, last) F(ballot, last_ballot) F(slot, chosen) F(ballot, promised)
/* RequestVote of the paper. */
#define WIRE_REQUEST_VOTE_FIELDS(F)                                                                \
    F(ballot, ballot) F(slot, last) F(ballot, last_ballot) F(slot, chosen)
/* "You have my vote", once that is durable. */
#define WIRE_VOTE_FIELDS(F) F(ballot, ballot) F(generations, births)
/* AppendEntries of the paper, with one entry. entry: what that bears; before: what the entry before it bears, none if
 * the leader does not know, as that one was chosen long ago. chosen: the leader's bar. Payload: the batch. */
#define WIRE_APPEND_FIELDS(F)                                                                      \
    F(ballot, ballot) F(slot, slot) F(ballot, entry) F(ballot, before) F(slot, chosen)
/* "My log is like yours up to that slot", once that is durable. chosen: the own bar. */
#define WIRE_APPENDED_FIELDS(F)                                                                    \
    F(ballot, ballot) F(slot, slot) F(slot, chosen) F(generations, births)
/* Own acceptor to own proposer: the last entry of the log, and the last vote. */
#define WIRE_LAST_FIELDS(F) F(slot, last) F(ballot, last_ballot) F(ballot, promised)

/* --- QuePaxa: smr/quepaxa/ ------------------------------------------------------------------------------ */
/* All slots up to `chosen` are decided, and the batches of `author` (wire/log/batch.h) have won the last `wins` of them. */
#define WIRE_DECIDED_FIELDS(F) F(u64, author) F(slot, chosen) F(slot, wins)
/* "Note this proposal for that slot and step." author: the sender. Payload: the proposal's batch. */
#define WIRE_RECORD_FIELDS(F) F(slot, slot) F(u64, step) F(u64, priority) WIRE_DECIDED_FIELDS(F)
/* The answer to that author's RECORD for step `asked`. summary: the durable register (wire/log/register.h); 0: the slot is
 * chosen. checksum: of the batch that is held; 0: it was cut or is damaged. chosen: the recorder's bar; stored: its durable
 * one. Payload: that batch, or nothing if it is the request's. */
#define WIRE_RECORDED_FIELDS(F)                                                                    \
    F(slot, slot) F(u64, author) F(u64, asked) F(u64, summary) F(u64, checksum) F(slot, chosen)    \
    F(slot, stored) F(generations, births)
/* "Which is the highest slot that you have?" */
#define WIRE_BARRIER_FIELDS(F) F(u64, number)
/* With this number it only announces large batches. Programs of commit 744dade answer it, to no effect. */
#define WIRE_BARRIER_NOTICE UINT64_MAX
/* chosen: the recorder's bar. leads: the ballot of its own proposer, if that one leads; bids: it is trying to. commit: how
 * long its last commit took, in microseconds; more while large batches arrive. */
#define WIRE_HIGHEST_FIELDS(F)                                                                     \
    F(u64, number) F(slot, slot) F(slot, chosen) F(ballot, leads) F(flag, bids) F(u64, commit)  \
    F(generations, births)

/* --- features (wire/log/feature.h) ----------------------------------------------------------------------- */
/* What do you know, and what is in use? From an API to its own applier and acceptor, and from there to the
 * acceptors of all peers. Programs of commit d6bf024 drop it. */
#define WIRE_FEATURES_ASK_FIELDS(F)
/* From an acceptor: `known` is what the program of `replica` knows. From the applier: `used` is in use in the group.
 * Comes to the API by the way that the question took. */
/* Between replicas, `known` has only the features that the sender offers, and `used` those that it withholds but can
 * apply. Releases up to 0.4.0 send 0 there, and ignore it. */
#define WIRE_FEATURES_FIELDS(F) F(replica, replica) F(u64, known) F(u64, used)

/* --- a preferred leader (smr/proposer/prefer.c) ------------------------------------------------------ */
/* Applier to proposer: that replica is to lead whenever it can; WIRE_NO_REPLICA: any may. */
#define WIRE_PREFERRED_FIELDS(F) F(replica, replica)

/* --- seats (wire/cluster/seat.h) ---------------------------------------------------------------------------- */
/* Where the sender is, and who was moved: between connections of replicas (actors/net/places.h); no role sees it. */
#define WIRE_HERE_FIELDS(F)

/* --- electorates (smr/proposer/electorate.c) --------------------------------------------------------- */
/* The newest electorate that the sender knows; an acceptor has it on its disk. Between proposers and acceptors, and from an
 * acceptor to learners and to its own API. asks: answer, even if it is no news. */
#define WIRE_ELECTORATE_FIELDS(F) F(electorate, known) F(flag, asks)
/* Proposer to courier: make this call of the managers. op: enum wire_electorate_op. */
#define WIRE_CONSULT_FIELDS(F) F(u8, op) F(electorate, about)
/* And back: their answer, a struct wire_plan. */
#define WIRE_PLAN_FIELDS(F) F(electorate, newest) F(u8, wish) F(u8, seats) F(u8, founders)

/* --- replicas compare what they have (smr/keeper/compare.c, smr/keeper/history.c) -------------------- */
/* Applier to acceptor: hashes of this replica after `slot`. batch: of that slot's batch. log: of all batches since the
 * previous digest that every replica takes. state: of the whole state. Each is 0 if it is not known. */
#define WIRE_DIGEST_FIELDS(F) F(slot, slot) F(u64, batch) F(u64, log) F(u64, state)
/* "Which is your newest digest up to `slot`?" The rest is what the sender remembers of the receiver's disk with that nonce:
 * the highest start that it has spoken from, and its last COMPARED, which it sent in `start` (0: none). */
#define WIRE_COMPARE_FIELDS(F)                                                                     \
    F(slot, slot) F(u64, nonce) F(u64, highest_start) F(u64, start) F(u64, serial)                 \
    F(ballot, promised) F(slot, chosen)
/* That digest; slot 0: there is none. votes: its state counts in a dispute. serial: numbers the answers of this process.
 * promised, chosen: its disk is durably that far. */
#define WIRE_COMPARED_FIELDS(F)                                                                    \
    WIRE_DIGEST_FIELDS(F) F(flag, votes) F(u64, serial) F(ballot, promised) F(slot, chosen)
/* How the sender is (smr/keeper/doubt.c). asks: it is in doubt, and wants the same of the receiver. at: the asker's clock.
 * soundness: enum wire_soundness. The last three are of its marks (wire/log/marks.h). */
#define WIRE_SOUNDNESS_FIELDS(F)                                                                   \
    F(flag, asks) F(u64, at) F(u8, soundness) F(ballot, promised) F(slot, chosen) F(slot, highest) \
    F(flag, has_gone_back) F(u64, accuser_nonce) F(u64, accuser_start)

/* --- slow replicas (smr/lag/lag.h) ---------------------------------------------------------------- */
/* What a replica says of itself: how many microseconds each of its parts waits, whether it is slow, and whether a thread
 * of it stood still lately. */
#define WIRE_LAG_FIELDS(F) F(u64, threads) F(u64, disk) F(u64, network) F(flag, is_slow) F(flag, has_paused)
/* "Answer at once." From a proposer to its siblings and to its peers' acceptors. at: the sender's clock. Only the own
 * acceptor is told the rest. To a peer, threads: the sender's enum smr_lag_reason. */
#define WIRE_PING_FIELDS(F) F(u64, at) WIRE_LAG_FIELDS(F)
/* at: of the PING. From a sibling, waited: how long its thread stood still since. From the own acceptor also commit: how
 * long its commits took since its last PONG, 0 without one; and pingable: a bit for each peer that knows PING. From the own
 * applier, commit: how long a checkpoint takes, if writes have to wait for one; else 0; and pingable: 1 if the group
 * uses a feature that only programs with PING have. From the own API, commit: 1 while it is overloaded. From a peer: what its proposer said last;
 * and commit: how long its checkpoints take, 0 from programs up to commit 744dade. */
#define WIRE_PONG_FIELDS(F) F(u64, at) F(u64, waited) F(u64, commit) F(u64, pingable) WIRE_LAG_FIELDS(F)
/* To the own proposer: the group is not idle. reason: enum smr_lag_reason. */
#define WIRE_MEASURE_FIELDS(F) F(u8, reason)

/* --- cut and full links: keepers carry these to `peer` (smr/keeper/relay.c) ---------------------------- */
/* A client's REQUEST from a follower's API to the leader's, and the REPLY on its way back. */
#define WIRE_FORWARD_FIELDS(F) F(replica, peer) F(client, caller) F(request, request)
#define WIRE_FORWARDED_FIELDS(F) F(replica, peer) F(client, caller) F(reply, reply)
/* "I lead in this ballot, and my heartbeats wait behind large batches." An acceptor that follows it sends the same back. */
#define WIRE_ALIVE_FIELDS(F) F(replica, peer) F(ballot, ballot)

/* --- backups: a tool -> API -> own acceptor, and back (smr/keeper/follow.c) ---------------------------- */
/* Send the chosen slots from `from` on; 0: only say how far they go. checksum: of the batch before `from`, as the tool has
 * it; 0: it has none. hold: keep the log from this slot on; 0: the tool has stopped for good. backup: names the tool's
 * directory. lag_ms: the age of its newest moment that can be restored. caller: set by the API. problems: see below. */
#define WIRE_LOG_ASK_FIELDS(F)                                                                     \
    F(slot, from) F(u64, checksum) F(slot, hold) F(u64, backup) F(u64, lag_ms) F(client, caller) F(extra, problems)
enum wire_follower_problem { WIRE_FOLLOWER_FULL_FAILS = 1, WIRE_FOLLOWER_LACKS_FILES = 2, WIRE_FOLLOWER_PRUNING_FAILS = 4 };
enum { WIRE_FOLLOWERS_MAX = 8 }; /* a server knows so many backups at once */
/* Payload: entries from `from` on. lacks: this log will never have that slot, or has another batch before it. */
#define WIRE_LOG_FIELDS(F) F(slot, from) F(slot, chosen) F(flag, lacks) F(client, caller)
/* The sender is about to write keys of that cluster's backup, which the API logs. It answers with ADMIN_DONE. time_s: of
 * the backup, since 1970. Payload: the keys' prefix. */
#define WIRE_RESTORING_FIELDS(F) F(u64, cluster) F(u64, time_s) F(flag, replaces)

/*  (NAME, name, has payload) */
#define WIRE_MESSAGES(M)                                                                           \
    M(ASK, ask, false)                                                                             \
    M(ASKED, asked, false)                                                                         \
    M(PREPARE, prepare, false)                                                                     \
    M(PROMISE, promise, true)                                                                      \
    M(ACCEPT, accept, true)                                                                        \
    M(ACCEPTED, accepted, false)                                                                   \
    M(NACK, nack, false)                                                                           \
    M(HEARTBEAT, heartbeat, false)                                                                 \
    M(HEARTBEAT_ACK, heartbeat_ack, false)                                                         \
    M(FILL, fill, false)                                                                           \
    M(CHOOSE, choose, false)                                                                       \
    M(RELEASE, release, false)                                                                     \
    M(RELEASED, released, false)                                                                   \
    M(SUCCEED, succeed, false)                                                                     \
    M(ATTACH, attach, false)                                                                       \
    M(HEARD, heard, false)                                                                         \
    M(CATCH_UP, catch_up, false)                                                                   \
    M(LEARN, learn, false)                                                                         \
    M(LEARNED, learned, true)                                                                      \
    M(CHOSEN, chosen, true)                                                                        \
    M(APPLIED, applied, false)                                                                     \
    M(CHECKPOINT, checkpoint, true)                                                                \
    M(CHECKPOINTED, checkpointed, false)                                                           \
    M(READ_AT, read_at, true)                                                                      \
    M(RESULT, result, true)                                                                        \
    M(SUBMIT, submit, true)                                                                        \
    M(READ, read, true)                                                                            \
    M(REFUSED, refused, false)                                                                     \
    M(LEADERSHIP, leadership, false)                                                               \
    M(REQUEST, request, true)                                                                      \
    M(REPLY, reply, true)                                                                          \
    M(STATUS_ASK, status_ask, false)                                                               \
    M(STATUS, status, true)                                                                        \
    M(ADMIN, admin, false)                                                                         \
    M(ADMIN_DONE, admin_done, false)                                                               \
    M(BIRTH, birth, false)                                                                         \
    M(BIRTH_KNOWN, birth_known, false)                                                             \
    M(FETCH, fetch, false)                                                                         \
    M(SNAPSHOT_ASK, snapshot_ask, true)                                                            \
    M(SNAPSHOT, snapshot, true)                                                                    \
    M(SNAPSHOT_DENIED, snapshot_denied, false)                                                     \
    M(STREAMING, streaming, false)                                                                 \
    M(STAGED, staged, false)                                                                       \
    M(INSTALL, install, false)                                                                     \
    M(INSTALLED, installed, false)                                                                 \
    M(PRESSURE, pressure, false)                                                                   \
    M(SKIPPED, skipped, false)                                                                 \
    M(STORED, stored, true)                                                                        \
    M(LINK, link, false)                                                                           \
    M(LINKED, linked, false)                                                                       \
    M(TAIL_ASK, tail_ask, false)                                                                   \
    M(TAIL_TELL, tail_tell, false)                                                                 \
    M(PULSE, pulse, true)                                                                          \
    M(VIEW, view, true)                                                                            \
    M(GREET, greet, false)                                                                         \
    M(GREETED, greeted, false)                                                                     \
    M(SAVE, save, false)                                                                           \
    M(LEASE, lease, false)                                                                         \
    M(LEASE_OVER, lease_over, false)                                                               \
    M(FEATURES_ASK, features_ask, false)                                                           \
    M(FEATURES, features, false)                                                                   \
    M(TAKEN, taken, false)                                                                         \
    M(CHORE, chore, true)                                                                          \
    M(HAND, hand, true)                                                                            \
    M(HERE, here, true)                                                                            \
    M(ASK_VOTE, ask_vote, false)                                                                   \
    M(REQUEST_VOTE, request_vote, false)                                                           \
    M(VOTE, vote, false)                                                                           \
    M(APPEND, append, true)                                                                        \
    M(APPENDED, appended, false)                                                                   \
    M(LAST, last, false)                                                                           \
    M(INDEX_ASK, index_ask, false)                                                                 \
    M(INDEX_TELL, index_tell, false)                                                               \
    M(PREFERRED, preferred, false)                                                                 \
    M(CONDUCT, conduct, true)                                                                      \
    M(CONDUCTED, conducted, true)                                                                  \
    M(ORDERED, ordered, true)                                                                      \
    M(PART, part, false)                                                                           \
    M(PARK, park, true)                                                                            \
    M(WOKEN, woken, true)                                                                          \
    M(DIVISION, division, true)                                                                    \
    M(ELECTORATE, electorate, false)                                                               \
    M(CONSULT, consult, false)                                                                     \
    M(PLAN, plan, false)                                                                           \
    M(DIGEST, digest, false)                                                                       \
    M(COMPARE, compare, false)                                                                     \
    M(COMPARED, compared, false)                                                                   \
    M(PING, ping, false)                                                                           \
    M(PONG, pong, false)                                                                           \
    M(RECORD, record, true)                                                                        \
    M(RECORDED, recorded, true)                                                                    \
    M(DECIDED, decided, false)                                                                     \
    M(BARRIER, barrier, false)                                                                     \
    M(HIGHEST, highest, false)                                                                     \
    M(TOPOLOGY, topology, true)                                                                    \
    M(SOUNDNESS, soundness, false)                                                                 \
    M(ROOM, room, false)                                                                           \
    M(FORWARD, forward, true)                                                                      \
    M(FORWARDED, forwarded, true)                                                                  \
    M(ALIVE, alive, false)                                                                         \
    M(MEASURE, measure, false)                                                                     \
    M(FLUSH, flush, false)                                                                         \
    M(FLUSHED, flushed, false)                                                                     \
    M(LOG_ASK, log_ask, false)                                                                     \
    M(LOG, log, true)                                                                              \
    M(RESTORING, restoring, true)

enum wire_type {
    WIRE_MESSAGE_NONE, /* never sent */
#define M(NAME, name, payload) WIRE_MESSAGE_##NAME,
    WIRE_MESSAGES(M)
#undef M
    WIRE_MESSAGE_END
};

/* One struct per message: struct wire_ask_body and so on. `nothing` keeps an empty one legal C. */
#define F(kind, field) WIRE_TYPE_##kind field;
#define M(NAME, name, payload)                                                                     \
    struct wire_##name##_body {                                                                           \
        WIRE_##NAME##_FIELDS(F) char nothing;                                                      \
    };
WIRE_MESSAGES(M)
#undef M
#undef F

struct wire_message {
    enum wire_type type;       /* which member of the union is meant */
    struct wire_sender sender; /* who speaks */
    struct wire_client client; /* on a client port: which connection it came from or goes to */
    union {
#define M(NAME, name, payload) struct wire_##name##_body name;
        WIRE_MESSAGES(M)
#undef M
    };
    struct buf *payload; /* the second frame, or NULL; owned with the message */
};
static_assert(sizeof(struct wire_message) <= 392, "each call copies several messages: put large fields into a payload");

/* Why an acceptor would or would not promise (ASKED). */
enum wire_verdict {
    WIRE_VERDICT_YES,
    WIRE_VERDICT_LEADER_LIVES, /* it heard a leader lately, or may have before its restart */
    WIRE_VERDICT_BEHIND,       /* the candidate should catch up first: see chosen */
    WIRE_VERDICT_PROMISED,     /* a ballot at least as high was promised, or any to somebody else lately */
    WIRE_VERDICT_OLD_LOG,      /* the candidate's log is not as new as the one here (Raft) */
};

/* Whether a replica's disk votes (HEARD.standing). */
enum wire_standing {
    WIRE_STANDING_VOTES,    /* it does */
    WIRE_STANDING_FIRST,    /* a new disk: peers are asked whether they know an older one */
    WIRE_STANDING_ASKING,   /* reborn: peers are asked what they remember */
    WIRE_STANDING_CATCHING_UP, /* reborn: it fetches what was chosen, up to `wanted` */
    WIRE_STANDINGS
};

/* How a replica's data are (SOUNDNESS). */
enum wire_soundness {
    WIRE_SOUNDNESS_SOUND,    /* it votes, and has its log and its state */
    WIRE_SOUNDNESS_DAMAGED,  /* it votes, but lacks its state or a record of its log, or is no whole member of its chain */
    WIRE_SOUNDNESS_NEW,      /* its disk does not vote yet */
    WIRE_SOUNDNESS_OUTDATED, /* its disk went back in time */
    WIRE_SOUNDNESS_RESUMING, /* likewise, and it catches up to vote again */
    WIRE_SOUNDNESS_DIVERGED, /* its data differ from those of a majority */
    WIRE_SOUNDNESSES
};

/* Why a leadership ended (LEADERSHIP). */
#define WIRE_LOSSES(X)                                                                             \
    X(NONE, "none ended yet")                                                                      \
    X(BALLOT, "a higher ballot or epoch was promised")                                                      \
    X(MAJORITY, "a majority is silent")                                                            \
    X(DAMAGE, "its log or its state is damaged")                                                    \
    X(DISK, "a newer disk of this replica is known")                                               \
    X(ORDER, "ordered to hand over")                                                               \
    X(ENDING, "this process is ending")                                                            \
    X(SLOW, "it is far slower than its peers")                                                     \
    X(FULL, "its disk is full, and those of others are not")                                       \
    X(PREFERRED, "another replica is preferred")                                                   \
    X(ELECTORATE, "the number of replicas changes")

enum wire_loss {
#define X(name, text) WIRE_LOSS_##name,
    WIRE_LOSSES(X)
#undef X
    WIRE_LOSS_COUNT
};

/* What an operator may order (ADMIN). */
enum wire_admin_action {
    WIRE_ADMIN_STEP_DOWN,   /* of a leader: hand leadership to the follower that is fittest */
    WIRE_ADMIN_MOVE_LEADER, /* of a leader: hand leadership to that replica */
    WIRE_ADMIN_CHECKPOINT,  /* of any replica: begin a checkpoint; STATUS tells when it is durable */
    WIRE_ADMIN_PREFER,      /* of a leader: that replica is to lead whenever it can; WIRE_NO_REPLICA: any may */
    WIRE_ADMIN_VERIFY,      /* of any replica, by any reader: compare all saved pairs with their digest; STATUS tells when */
    WIRE_ADMIN_KEEP,        /* of any replica: the data of that replica are the right ones (smr/keeper/keep.c) */
    WIRE_ADMIN_BOOTSTRAP,   /* of a manager that awaits it: begin a new cluster (smr/keeper/birth.c) */
    WIRE_ADMIN_FINALIZE,    /* of any replica: withhold no feature any more (smr/api/quest.h) */
    WIRE_ADMIN_ACTIONS
};

/* What became of the order (ADMIN_DONE). */
#define WIRE_ADMIN_OUTCOMES(X)                                                                     \
    X(DONE, "done")                                                                                \
    X(NOT_ALLOWED, "this process was started without --allow_admin")                               \
    X(NOT_LEADER, "this replica does not lead")                                                    \
    X(UNFIT, "no such follower is up and caught up, so nothing was changed")                       \
    X(BUSY, "an earlier order is still being carried out")                                         \
    X(FAILED, "tried without success")                                                             \
    X(MALFORMED, "there is no such order")                                                         \
    X(UNKNOWN, "a replica of the group is down, or of a version that does not know this order")    \
    X(DENIED, "this key lacks the right admin")

enum wire_admin_outcome {
#define X(name, text) WIRE_ADMIN_##name,
    WIRE_ADMIN_OUTCOMES(X)
#undef X
    WIRE_ADMIN_OUTCOME_COUNT
};

#define WIRE_NODE_TEXT_MAX 24 /* bytes of a node's name with its NUL */
/* The name of a node as recipes have it: m.0, s1.2. Returns text. */
char *wire_node_text(uint32_t group, wire_replica replica, char text[WIRE_NODE_TEXT_MAX]);
const char *wire_role_text(enum wire_role role);
const char *wire_loss_text(enum wire_loss loss);
const char *wire_admin_outcome_text(enum wire_admin_outcome outcome);
const char *wire_status_text(enum wire_status status);
const char *wire_type_text(enum wire_type type);
/* Whether messages of this type carry a second frame. */
bool wire_type_has_payload(enum wire_type type);

/* Appends the head of the message to out; the payload is not touched. */
void wire_message_encode(const struct wire_message *message, struct wire_writer *out);

/* Reads a head. On WIRE_OK *message is filled but for its payload, which is NULL; on WIRE_MALFORMED
 * it is untouched. Never allocates, never reads past the span. */
enum wire_error wire_message_decode(struct span head, struct wire_message *message);

/* Gives up the payload. */
static inline void wire_message_clear(struct wire_message *message)
{
    buf_unref(&message->payload);
}

#endif
