/* The limits of calls, messages, sessions and the log, with what happens when each is met. */
#ifndef MADKV_WIRE_LIMITS_H
#define MADKV_WIRE_LIMITS_H

#include <assert.h>
#include "wire/base/types.h"

/* --- what users see (CONTRACT: keys and values) ------------------------------------------------ */
#define WIRE_KEY_BYTES_MAX 511             /* longer: refused by client and API */
#define WIRE_VALUE_BYTES_MAX (1024 * 1024) /* longer: refused by client and API */
#define WIRE_STORED_BYTES_MAX (WIRE_VALUE_BYTES_MAX + 32) /* a value with its head, as a state holds it (server/store/kv_value.h) */

/* --- topology ---------------------------------------------------------------------------------- */
#define WIRE_REPLICA_COUNT_MAX 9     /* replicas of a group; flags above it are refused */
#define WIRE_PARTITION_COUNT_MAX 256 /* partitions of a cluster; flags above it are refused */
#define WIRE_SERVER_COUNT_MAX (WIRE_PARTITION_COUNT_MAX * WIRE_REPLICA_COUNT_MAX)
#define WIRE_HASH_SLOT_COUNT 4096    /* hash slots that keys fall into; fixed for ever */
#define WIRE_ADDRESS_TEXT_MAX 260    /* bytes of a host:port text with its NUL; a host has up to 253 */

/* --- commands and batches ---------------------------------------------------------------------- */
#define WIRE_CHECK_KEYS_MAX 1024 /* guards of a CHECK, and effects of it (wire/kv/check.h); more: refused by client and API */
#define WIRE_CHECK_BYTES_MAX (WIRE_VALUE_BYTES_MAX + 32 * 1024) /* of its keys and values; likewise */
#define WIRE_SMALL_CHECK_KEYS_MAX 64 /* guards, and effects, that need no feature RANGES */
#define WIRE_CHECK_RANGES_MAX 256 /* ranges among the guards and effects (wire/kv/range.h); more: refused by client and API */
#define WIRE_RANGE_KEYS_MAX 20000 /* in the ranges of all guards; likewise. Scans end early once they have read more */
#define WIRE_RANGE_BYTES_MAX (64ul * 1024 * 1024) /* of these keys and their values; likewise */
#define WIRE_RANGE_PAGE_BYTES (2ul * 1024 * 1024) /* of one scan's answer; then it ends early */
#define WIRE_COPIED_BYTES_MAX (64ul * 1024 * 1024) /* of the values that one CHECK gives a TTL; more: TOO_LARGE */
#define WIRE_DUE_BYTES_MAX (16 * 1024 * 1024) /* of the expiry index; more: it drops the keys that expire last */
#define WIRE_SWEEP_KEYS_MAX 256 /* of one SWEEP; a leader has the next one ordered as soon as it is applied */
#define WIRE_COMMAND_BYTES_MAX (WIRE_CHECK_BYTES_MAX + 8 * 1024)
#define WIRE_LARGE_COMMAND_BYTES_MAX (WIRE_CHECK_BYTES_MAX + 72 * 1024) /* with the feature RANGES, to frame more keys */
#define WIRE_BATCH_COMMANDS_MAX 1024          /* a fuller queue makes the next batch */
#define WIRE_BATCH_BYTES_MAX (2 * 1024 * 1024) /* likewise */
#define WIRE_BATCH_WEIGHT_MAX (128 * 1024 * 1024) /* likewise: of its commands' weights (smr/machine.h) */
#define WIRE_SCAN_PAGE_BYTES (256 * 1024)     /* a Scan answer past it ends with "more" */
#define WIRE_SCAN_PAGE_COUNT 1000             /* likewise, pairs */
#define WIRE_RESULT_BYTES_MAX (WIRE_SCAN_PAGE_BYTES + 2 * WIRE_COMMAND_BYTES_MAX)

/* --- deals: one CHECK over several partitions (server/store/kv_deals.h) -------------------------------- */
#define WIRE_DEALS_OPEN_MAX 4096 /* decided, and not ended everywhere; more: none is decided */
#define WIRE_DEALS_KEPT_MAX 1024 /* of which a partition keeps a part; more: it keeps no more */
#define WIRE_DEALS_KEPT_BYTES_MAX (16 * 1024 * 1024) /* of those parts; likewise */
/* With the feature LARGE_PARTS, room for the largest part comes on top: it copies each value that gets a TTL. */
#define WIRE_PART_BYTES_MAX (WIRE_COPIED_BYTES_MAX + 2ul * 1024 * 1024)
#define WIRE_DEALS_LINE_MAX 2048 /* commands in line for kept keys; more wait without a place */
#define WIRE_DEAL_STUCK_MS 5000  /* a part that is kept for so long waits for a home in trouble */

/* --- snapshots and turns (wire/kv/snapshot.h, turn.h) ----------------------------------------------- */
#define WIRE_SNAPSHOT_MS 5000 /* that a leader keeps old values after a snapshot's last read; then the client needs another one */
#define WIRE_UNDO_BYTES_MAX (32ul * 1024 * 1024) /* of those values; more: the oldest snapshots are lost */
#define WIRE_VIEWS_BYTES_MAX (32ul * 1024) /* that describe a snapshot; more: the client gets none */
#define WIRE_TURN_MS_MAX 5000 /* then the next contender has the turn */
#define WIRE_CONTENDERS_MAX 16384 /* in the queues of one leader; more ask again later */

/* --- moves of hash slots (wire/kv/move.h) ----------------------------------------------------------- */
#define WIRE_MOVE_PAGE_BYTES (256ul * 1024) /* of a page, unless it is one pair; the rest makes the next one */
#define WIRE_MOVE_PAGE_COUNT 1000 /* pairs likewise */
#define WIRE_NOTED_BYTES_MAX (32ul * 1024 * 1024) /* changed keys that a source notes; more: it breaks the move off */
#define WIRE_HOLD_WRITES_MS_MAX 16000 /* that one NOTE holds writes; more: malformed */

/* --- watches (wire/kv/watch.h) --------------------------------------------------------------------- */
/* Changes that a replica keeps, unless --history_mb says otherwise; a watcher that is further behind gets a new list. */
#define WIRE_HISTORY_BYTES (64 * 1024 * 1024)
#define WIRE_WATCH_PAGE_BYTES WIRE_SCAN_PAGE_BYTES /* an answer past it ends with the command at hand */
#define WIRE_WATCH_WAIT_TIME (5 * WIRE_SECOND) /* a question without news is answered then */
#define WIRE_CLIENT_WATCHES_MAX 1024 /* of one client; more: refused by the library */
#define WIRE_API_WATCHES_MAX 32768 /* questions that a replica holds; more: BUSY */
#define WIRE_WATCH_TOPICS_MAX (2 * (size_t)WIRE_API_WATCHES_MAX) /* keys and prefixes with an index; more: the oldest loses it */
#define WIRE_WATCH_NUMBERS_MAX (2 * 1024 * 1024) /* entries of these indexes; more: they reach back less far */

/* --- messages ---------------------------------------------------------------------------------- */
#define WIRE_HEAD_BYTES_MAX 1024 /* the first frame of a message; longer: dropped and counted */
#define WIRE_FRAMES_MAX 2        /* frames after the routing id; more: dropped and counted */
#define WIRE_CHUNK_BYTES (1024 * 1024) /* a list of log entries stops growing past it */
#define WIRE_FRAME_BYTES_MAX (4 * 1024 * 1024) /* ZMQ_MAXMSGSIZE: a longer frame cuts its sender */

/* --- sessions (Ongaro's thesis, 6.3) ------------------------------------------------------------ */
#define WIRE_CALL_NUMBER_MAX (UINT64_MAX / 2) /* of a session's calls; higher: refused, and nothing overflows */
#define WIRE_SESSION_WINDOW 64        /* unanswered calls of a session; a full window waits */
#define WIRE_SESSION_COUNT_MAX 10000  /* more: the least recently used session ends */
#define WIRE_SESSION_BYTES_MAX (64 * 1024 * 1024) /* kept answers; more: likewise */
#define WIRE_SESSION_ANSWER_BYTES (24 * 1024 * 1024) /* in its place, with the feature TRIM; more: large answers are dropped */
#define WIRE_SESSION_LIFE_MS (24ull * 3600 * 1000) /* of log time unused: the session ends */
#define WIRE_LOG_TIME_STEP_MS_MAX 1000 /* log time a batch may add; more is cut to it */

/* --- the log ----------------------------------------------------------------------------------- */
#define WIRE_WINDOW_SLOTS 64   /* slots a leader has in flight past its chosen bar */
#define WIRE_QUEPAXA_SLOTS 4   /* likewise, of a QuePaxa proposer; safety needs the same number on all replicas */
#define WIRE_WINDOW_BYTES (16 * 1024 * 1024) /* bytes likewise; one batch always fits */
#define WIRE_ROUNDS_MAX 4 /* rounds in flight while a batch is not full; what arrives then waits */
#define WIRE_SMALL_ROUNDS_BYTES (12 * 1024) /* in flight and waiting; more: there are fewer rounds ... */
#define WIRE_LARGE_ROUNDS_MAX 2 /* ... namely so many, ... */
#define WIRE_ROUND_SLACK_BYTES (4 * 1024) /* ... and the second holds no less than the first but for this */
#define WIRE_AHEAD_SLOTS 256   /* an acceptor takes no slot further past its own chosen bar */
#define WIRE_RING_SLOTS 1024   /* slots a candidate may have to recover; see smr/proposer/election.c */
#define WIRE_CREDIT_BYTES (8 * 1024 * 1024) /* sent to one acceptor and not known taken; then wait */
#define WIRE_UNSENT_BYTES_MAX (4 * (size_t)WIRE_CREDIT_BYTES) /* queued for one peer's connection; more: lost */
#define WIRE_CACHE_BYTES (8 * 1024 * 1024) /* log entries an acceptor keeps in memory */
/* What the log keeps behind the own checkpoint, for peers that are behind by less: at most so many slots,
 * and none while all of the log takes more than that many bytes. A replica that is further behind fetches a
 * snapshot. Slots that every replica has in a checkpoint are cut at once, unless a backup follows the log. */
#define WIRE_TAIL_SLOTS 16384
#define WIRE_TAIL_BYTES (96 * 1024 * 1024)
#define WIRE_CUT_SLOTS 64      /* slots cut in one commit, or twice those it appends if that is more */
#define WIRE_CHECKPOINT_BYTES (32 * 1024 * 1024) /* changes in memory; then a checkpoint begins */
#define WIRE_CHECKPOINT_LOG_BYTES (64 * 1024 * 1024) /* log applied since the last one; likewise */
#define WIRE_CHECKPOINT_SLOTS 20000 /* slots applied since the last one; likewise */
/* Times as much of each of them while many slots are still to be applied; and as much more of the log is on
 * the disk then. */
#define WIRE_CHECKPOINT_BEHIND 3
#define WIRE_IMAGE_BYTES_MAX (320 * 1024 * 1024) /* sessions and a machine's own part of one */
#define WIRE_UNSAVED_BYTES_MAX (128 * 1024 * 1024) /* changes in no checkpoint; more: writes are BUSY */
/* Of the room that a log has on its disk: new writes leave so much to commands that free room, and to the checkpoint that
 * lets the log be cut behind them. */
#define WIRE_SPARED_BYTES (4 * 1024 * 1024)
#define WIRE_PRESSURE_MS 3000 /* how long the API relies on the applier's report of that */
#define WIRE_WRITE_DELAY_MS_MAX 500 /* between two writes while checkpoints lag */
/* Chosen slots on their way to the applier. What it has applied is heard only between two commits, so where one takes
 * half a second no more than twice as many are applied in a second. */
#define WIRE_FEED_SLOTS 2048
#define WIRE_FEED_BYTES (8 * 1024 * 1024) /* bytes likewise */
#define WIRE_COMPANY_SLOTS 16  /* messages that no call waits for are held to travel together, up to so many */
#define WIRE_COMPANY_BYTES (1024 * 1024) /* bytes likewise */

/* --- snapshots ---------------------------------------------------------------------------------- */
#define WIRE_PIECE_BYTES (1024 * 1024) /* a piece of a snapshot stops growing past it */
#define WIRE_STAGE_BYTES (8 * 1024 * 1024) /* received and not durable; a crash fetches it again */
/* While a snapshot is on its way the log is held behind it, so that its receiver can go on from there, as
 * long as all of the log takes no more than so much beyond its tail, or than the state takes, and than is free: so a snapshot is
 * outrun only where the group writes faster than one is sent. */
#define WIRE_HOLD_BYTES (512 * 1024 * 1024)
#define WIRE_HOLD_MS 10000 /* ... and for so long after its last piece, or question of its receiver for slots
                              behind it */
/* The pace of one while its group is at work (smr/snapshot/pace.h): a rest of so many times what a piece took, but so
 * many bytes a second come at least. At work is a group that chooses so many slots a second. */
#define WIRE_PACE_REST 4
#define WIRE_PACE_BYTES (10 * 1024 * 1024)
#define WIRE_PACE_BUSY_SLOTS 10
#define WIRE_STREAM_IDLE_MS 10000 /* a snapshot without requests for so long is closed, which frees its pages */

/* --- backups ------------------------------------------------------------------------------------ */
#define WIRE_PAUSE_MS 1000 /* log time after which a pause that nobody ends is over (smr/applier/pause.h) */
/* Clients without a key may keep a group paused for one part in so many of the time, after so many whole pauses in a row.
 * Past that a PAUSE is answered as if another pause were in force. */
#define WIRE_PAUSE_SHARE 10
#define WIRE_PAUSES_AT_ONCE 3
/* Of versions (wire/kv/fill.h): an era has 2^42 slots, which at 10,000 a second last for 14 years. */
#define WIRE_ERA_SHIFT 52
#define WIRE_ERA_MAX ((UINT64_C(1) << (64 - WIRE_ERA_SHIFT)) - 1)

/* --- the API ------------------------------------------------------------------------------------ */
#define WIRE_LARGE_BYTES (64ul * 1024) /* a body or an answer of this size is large */
/* Of the calls that a replica works on (smr/api/load.h). Further calls wait in its queue. */
#define WIRE_API_CALLS_MAX 8192
/* Beside them: calls over several partitions and parts of them. On those others wait, so they need places of their own. */
#define WIRE_API_DEALS_MAX 1536
#define WIRE_API_CONDUCTED_MAX 512 /* of these, the calls that it coordinates */
#define WIRE_API_BYTES_MAX (32 * 1024 * 1024) /* bodies of one class; as many may be queued */
#define WIRE_API_WORK_BYTES (32 * 1024 * 1024) /* cost of one class */
#define WIRE_API_ANSWER_BYTES_MAX (128 * 1024 * 1024) /* their answers, as far as those of late tell */
#define WIRE_FORWARDED_BYTES (3 * 1024 * 1024) /* large answers on their way to followers */
#define WIRE_API_QUEUE_BYTES_MAX (80 * 1024 * 1024) /* that queue; more: it keeps no bodies, and at last says BUSY */
#define WIRE_API_WAITING_MAX 1024 /* calls that wait for the next leader, within WIRE_API_BYTES_MAX; more: NOT_LEADER */
#define WIRE_UNTAKEN_BYTES (16 * 1024 * 1024) /* answers that the API has not taken yet; then the applier waits */
/* Of clients' connections (actors/net/door.h). */
#define WIRE_GREETING_TIME (5 * WIRE_SECOND) /* a client that greets no faster is closed */
#define WIRE_UNREAD_CLIENT_BYTES (1024 * 1024) /* answers that a client has not read; more: it is not listened to */
#define WIRE_UNREAD_TIME (10 * WIRE_SECOND) /* ... and closed when it has read nothing for so long */
#define WIRE_KEPT_BYTES_MAX (128 * 1024 * 1024) /* unread answers and unfinished messages of all clients (actors/net/door_memory.h) */
#define WIRE_KEPT_FILES 64 /* descriptors, or a quarter of all, that clients leave to replicas; more clients ... */
#define WIRE_BRIEF_CLIENTS_MAX 16 /* ... than fit beside them take turns: so many at a time, ... */
#define WIRE_BRIEF_TIME (100 * WIRE_MS) /* ... each until it says nothing for so long, and another one comes */
#define WIRE_CLIENT_ID_BYTES_MAX 32 /* routing id of a client; longer: dropped and counted */
#define WIRE_PREFIX_BYTES 64 /* of the prefix of a client's right, with its NUL; longer: the list of clients is refused */

static_assert(WIRE_SWEEP_KEYS_MAX * (WIRE_KEY_BYTES_MAX + 3) < WIRE_COMMAND_BYTES_MAX, "a SWEEP of the longest keys fits");
static_assert(WIRE_LARGE_COMMAND_BYTES_MAX + 4096 < WIRE_BATCH_BYTES_MAX, "a batch holds any command");
static_assert(WIRE_BATCH_BYTES_MAX + WIRE_CHUNK_BYTES + 65536 < WIRE_FRAME_BYTES_MAX,
              "a list with one batch past its size fits a frame");
static_assert(WIRE_PIECE_BYTES + WIRE_STORED_BYTES_MAX + WIRE_KEY_BYTES_MAX + 64 < WIRE_FRAME_BYTES_MAX,
              "a piece with one pair past its size fits a frame");
static_assert(WIRE_TAIL_SLOTS >= WIRE_RING_SLOTS,
              "a replica that is behind by what a candidate may recover finds the log");
static_assert(WIRE_TAIL_BYTES > WIRE_CHECKPOINT_LOG_BYTES + WIRE_WINDOW_BYTES,
              "in the steady state the tail is not all that keeps the log from being cut");
static_assert(WIRE_UNSAVED_BYTES_MAX >= 4 * WIRE_CHECKPOINT_BYTES, "a checkpoint that keeps up never slows writes");
static_assert(WIRE_RESULT_BYTES_MAX < WIRE_FRAME_BYTES_MAX, "a result fits a frame");
static_assert(2 * WIRE_COMPANY_SLOTS <= WIRE_WINDOW_SLOTS / 2 && 4 * WIRE_COMPANY_BYTES <= WIRE_FEED_BYTES,
              "messages held for coalescing never fill a window");
static_assert(WIRE_SESSION_WINDOW * WIRE_RESULT_BYTES_MAX +
                      WIRE_SESSION_COUNT_MAX * (64 + WIRE_SESSION_WINDOW * 16) + WIRE_DEALS_KEPT_BYTES_MAX +
                      WIRE_PART_BYTES_MAX + 2 * WIRE_NOTED_BYTES_MAX + WIRE_DEALS_LINE_MAX * 6ul * 1024 + 1024ul * 1024 <
                  WIRE_IMAGE_BYTES_MAX,
              "an image holds one session that is all there may be, all heads, kept parts, noted keys, the lock queue, and a map");
static_assert(WIRE_SESSION_BYTES_MAX <= WIRE_SESSION_WINDOW * WIRE_RESULT_BYTES_MAX,
              "several sessions hold no more than that one");
static_assert(WIRE_AHEAD_SLOTS >= 2 * WIRE_WINDOW_SLOTS, "the steady state never meets the bound");
static_assert(WIRE_RING_SLOTS >= WIRE_AHEAD_SLOTS + 2 * WIRE_WINDOW_SLOTS,
              "a candidate at most a window behind can hold all that was accepted");
static_assert((WIRE_RING_SLOTS & (WIRE_RING_SLOTS - 1)) == 0, "index by mask");

#endif
