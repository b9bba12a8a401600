#include "tools/admin/backup/consistent_cut.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <time.h>

#include "actors/os/random.h"
#include "server/store/kv_founding.h"
#include "tools/admin/backup/restore_lock.h"
#include "tools/admin/backup/stream.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

#define PAUSE_TRIES 20                 /* another backup or an election may interfere */
#define TRIES 5                        /* a giver may crash */
#define MOVE_TRIES 20                  /* hash slots may be moving */
#define ANSWER_TIME (10 * WIRE_SECOND) /* allows for an election */
#define CATCH_UP_TIME WIRE_SECOND      /* for a follower to show that it is current */
#define SAY_EVERY (WIRE_SECOND / 2)

enum { LOOK_MS = 1, AGAIN_MS = 20 };

struct taking {
    const struct wire_shape *shape;            /* of the cluster */
    const struct wire_map *map;                /* the servers' addresses */
    bool has_moved;                            /* a hash slot has no owner, or two */
    uint32_t count;                            /* partitions */
    struct client_cluster *cluster;            /* for PAUSE and RESUME */
    const struct archive_place *place;         /* the directory */
    uint64_t rate;                             /* bytes a second, at most */
    uint64_t givers[WIRE_PARTITION_COUNT_MAX]; /* by partition: the giver */
    unsigned failed[WIRE_PARTITION_COUNT_MAX]; /* likewise: a bit for each giver that failed */
    uint64_t slots[WIRE_PARTITION_COUNT_MAX];  /* by partition: slot of the cut */
    struct stream streams[WIRE_PARTITION_COUNT_MAX]; /* by partition */
    struct consistent_cut *cut;                      /* the result */
};

/* Returns the hash slots that a partition owns or is moving. A partition without any holds nothing,
 * and may not be started yet. */
static struct wire_slots may_own(const struct wire_shape *shape, uint32_t partition)
{
    struct wire_slots slots;
    const struct wire_migration *claim = wire_shape_claim(shape, partition);
    wire_table_slots(&shape->table, partition, &slots);
    if (claim != NULL)
        wire_slots_join(&slots, &claim->slots);
    return slots;
}

bool consistent_cut_needs(const struct wire_shape *shape, uint32_t partition)
{
    const struct wire_slots slots = may_own(shape, partition);
    const uint8_t stage = shape->lifecycles[partition].stage;
    return wire_slots_count(&slots) > 0 ||
           (stage >= WIRE_STAGE_SERVING && stage <= WIRE_STAGE_RETIRING);
}

/* Returns true if the cut needs the partition's state. */
static bool takes_part(const struct taking *self, uint32_t partition)
{
    struct wire_slots slots = may_own(self->shape, partition);
    if (self->cut->is_replayable)
        return consistent_cut_needs(self->shape, partition);
    return wire_slots_count(&slots) > 0 && !wire_partitions_has(&self->cut->lost, partition);
}

/* Returns true if the states cover all hash slots, except those that a lost partition may own. */
static bool has_all_slots(const struct taking *self)
{
    struct wire_slots excused = {0};
    for (uint32_t i = 0; i < self->count; i++) {
        struct wire_slots slots = may_own(self->shape, i);
        if (wire_partitions_has(&self->cut->lost, i))
            wire_slots_join(&excused, &slots);
    }
    return settle_is_whole(self->cut->settle, &excused);
}

/* --- PAUSE and RESUME ------------------------------------------------------------------------- */

static void say_failure(uint32_t partition, enum client_reason reason)
{
    if (client_ask_refusal() != NULL)
        wire_say("%s", client_ask_refusal());
    else if (reason == CLIENT_REASON_REFUSED)
        wire_say("partition %u: a replica is down, or of a version that knows no backups: start "
                 "all of its replicas with this version",
                 partition);
    else
        wire_say("partition %u has no leader that answers: is a majority of its replicas up?",
                 partition);
}

struct client_done consistent_cut_call(struct client_cluster *cluster, struct client_ask ask,
                                       struct consistent_cut_calls *calls)
{
    struct client_ask asks[WIRE_PARTITION_COUNT_MAX];
    struct client_done dones[WIRE_PARTITION_COUNT_MAX], failed = {.outcome = CLIENT_OK};
    wire_time ended_at[WIRE_PARTITION_COUNT_MAX];
    const wire_time begun = client_clock();
    size_t count = 0;
    ask.of_partition = true;
    for (ask.partition = 0; ask.partition < WIRE_PARTITION_COUNT_MAX; ask.partition++) {
        ask.number = calls->numbers[ask.partition];
        if (wire_partitions_has(&calls->partitions, ask.partition))
            asks[count++] = ask;
    }
    client_cluster_ask_timed(cluster, asks, count, dones, ended_at);
    for (size_t i = 0; i < count; i++) {
        buf_unref(&dones[i].result);
        calls->numbers[asks[i].partition] = dones[i].outcome == CLIENT_OK ? dones[i].slot : 0;
        calls->leaders[asks[i].partition] = dones[i].leader;
        calls->took_ms[asks[i].partition] = (uint64_t)((ended_at[i] - begun) / WIRE_MS);
        dones[i].partition = asks[i].partition;
        failed = dones[i].outcome == CLIENT_OK ? failed : dones[i];
    }
    return failed;
}

/* Sends each partition that takes part the call with `id` and its entry of `numbers`, and replaces the
 * entry by the answer. On failure says why and returns false. */
static bool ask_all(struct taking *self, enum wire_call_kind kind, uint64_t id, uint64_t *numbers)
{
    const struct client_ask ask = {kind, .timeout = ANSWER_TIME, .session = id};
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = client_clock() + ADMIN_QUEST_TIME};
    struct consistent_cut_calls calls = {0};
    struct client_done done;
    for (uint32_t i = 0; i < self->count; i++) {
        if (takes_part(self, i))
            wire_partitions_add(&calls.partitions, i);
    }
    do {
        memcpy(calls.numbers, numbers, sizeof calls.numbers);
        done = consistent_cut_call(self->cluster, ask, &calls);
    } while (done.outcome != CLIENT_OK && done.reason == CLIENT_REASON_REFUSED &&
             retry_wait(&retry));
    memcpy(numbers, calls.numbers, sizeof calls.numbers);
    if (done.outcome != CLIENT_OK)
        say_failure(done.partition, done.reason);
    return done.outcome == CLIENT_OK;
}

/* --- who gives -------------------------------------------------------------------------------- */

/* What makes a replica a good giver, the least important first. A leader has other work. */
enum merit {
    IS_ABLE = 1,
    IS_IDLE = 2,
    FOLLOWS = 4,
    HAS_NOT_FAILED = 8,
    IS_NEAR = 16,
    IS_CURRENT = 32
};

bool consistent_cut_can_follow(const struct client_status *status)
{
    return status_has(status, "acceptor.followed_slot");
}

static bool is_able(const struct taking *self, const struct client_status *status)
{
    return status_has(status, "checkpoint.under_way") &&
           status_number(status, "chain.whole", 1) != 0 &&
           (!self->cut->is_replayable || consistent_cut_can_follow(status));
}

/* Asks the replicas again that were able in the survey. One that has applied more than any had then is
 * current. Returns true if waiting would not bring a better giver. */
static bool choose_giver(struct taking *self, uint32_t partition, const struct survey *survey)
{
    struct client_node nodes[WIRE_REPLICA_COUNT_MAX] = {0};
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {0};
    const uint64_t most = status_applied(survey_newest(survey, partition));
    const uint8_t rf = self->map->server_rf;
    int best = 0, possible = IS_CURRENT;
    for (wire_replica i = 0; i < rf; i++) {
        if (is_able(self, survey_replica(survey, partition, i)))
            nodes[i] = client_node_of(self->shape, partition, i);
    }
    client_status_of(nodes, rf, STATUS_MS, answers);
    for (wire_replica i = 0; i < rf; i++) {
        const struct client_status *before = survey_replica(survey, partition, i);
        const bool has_failed = (self->failed[partition] >> i & 1) != 0 ||
                                status_number(before, "checkpoint.failing", 0) != 0;
        const int merit = IS_ABLE +
                          IS_IDLE * (status_number(before, "checkpoint.under_way", 1) == 0) +
                          FOLLOWS * !status_leads(before) + HAS_NOT_FAILED * !has_failed +
                          IS_NEAR * (status_applied(&answers[i]) >= most) +
                          IS_CURRENT * (status_applied(&answers[i]) > most);
        if (is_able(self, before) && merit > best) {
            best = merit;
            self->givers[partition] = i;
        }
        if (is_able(self, before) && (merit | IS_NEAR | IS_CURRENT) > possible)
            possible = merit | IS_NEAR | IS_CURRENT;
        wire_writer_free(&answers[i].figures);
    }
    return best >= possible;
}

/* Says why if it returns false. */
static bool has_giver(const struct taking *self, const struct survey *survey, uint32_t partition)
{
    for (wire_replica i = 0; i < survey->group_size; i++) {
        if (is_able(self, survey_replica(survey, partition, i)))
            return true;
    }
    if (status_is_partial(survey_best(survey, partition)))
        wire_say("partition %u: no replica can give its state; one %s", partition,
                 status_partial_text);
    else if (survey_best(survey, partition) != NULL)
        wire_say("partition %u: no replica that is up can give its state: do they keep it in "
                 "memory only%s?",
                 partition, self->cut->is_replayable ? ", or run 0.5.0 or older" : "");
    else
        wire_say("partition %u: no replica answers; if it is lost for good, --lost s%u leaves it "
                 "out",
                 partition, partition);
    return false;
}

/* An idle RESUME gives each replica a new slot to apply. It also finds the way to each leader, and
 * shows that each can pause, before any client has to wait. */
static bool choose_givers(struct taking *self)
{
    uint64_t none[WIRE_PARTITION_COUNT_MAX] = {0};
    struct survey survey = survey_servers(self->shape, self->count);
    bool all = true;
    for (uint32_t i = 0; all && i < self->count; i++)
        all = !takes_part(self, i) || has_giver(self, &survey, i);
    all = all && ask_all(self, WIRE_CALL_RESUME, random_u64(), none);
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = client_clock() + CATCH_UP_TIME};
    for (uint32_t i = 0; all && i < self->count; i++) {
        while (takes_part(self, i) && !choose_giver(self, i, &survey) && retry_wait(&retry))
            continue;
    }
    survey_free(&survey);
    return all;
}

/* --- the point -------------------------------------------------------------------------------- */

/* Pauses and resumes all partitions. Returns true if the cut is consistent: no pause ended before
 * all partitions had begun theirs. */
static bool pause_once(struct taking *self, uint64_t id, bool *answered)
{
    uint64_t ended[WIRE_PARTITION_COUNT_MAX];
    bool counts = true;
    memcpy(self->slots, self->givers, sizeof self->slots);
    *answered = ask_all(self, WIRE_CALL_PAUSE, id, self->slots);
    memcpy(ended, self->slots, sizeof ended);
    *answered = *answered && ask_all(self, WIRE_CALL_RESUME, id, ended);
    for (uint32_t i = 0; i < self->count; i++)
        counts =
            counts && (self->slots[i] != 0 || !takes_part(self, i)) && ended[i] == self->slots[i];
    return *answered && counts;
}

static bool find_point(struct taking *self)
{
    struct retry retry = {.pause_ms = 100, .backs_off = true, .tries_max = PAUSE_TRIES};
    bool answered;
    do {
        self->cut->archive.id = random_u64();
        if (pause_once(self, self->cut->archive.id, &answered))
            return true;
    } while (answered && retry_wait(&retry));
    if (answered)
        wire_say("the partitions did not come to one point within a second: is another backup "
                 "being made?");
    return false;
}

/* --- the states ------------------------------------------------------------------------------- */

static uint64_t bytes_so_far(const struct taking *self)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < self->count; i++)
        bytes += self->cut->files[i].part.bytes;
    return bytes;
}

static int begin_stream(struct taking *self, uint32_t partition)
{
    size_t giver = (size_t)partition * self->map->server_rf + self->givers[partition];
    wire_incarnation incarnation = self->shape->lifecycles[partition].incarnation;
    self->streams[partition] = (struct stream){.at = {.cluster = self->map->cluster,
                                                      .group = partition,
                                                      .snapshot = self->slots[partition]},
                                               .incarnation = incarnation,
                                               .giver = (wire_replica)self->givers[partition],
                                               .file = &self->cut->files[partition],
                                               .settle = self->cut->settle};
    if (self->cut->is_replayable) { /* only a whole image names its incarnation */
        self->streams[partition].start = &self->cut->start;
        self->streams[partition].at.incarnation = incarnation;
    }
    int status = archive_file_create(self->place, partition, &self->cut->files[partition]);
    if (!takes_part(self, partition)) {
        self->streams[partition].state = STREAM_DONE; /* its file stays empty */
        return status;
    }
    return status == WIRE_EXIT_OK
               ? stream_begin(&self->streams[partition], self->map->servers[giver].address)
               : status;
}

static int begin_streams(struct taking *self, uint32_t *begun)
{
    int status = WIRE_EXIT_OK;
    consistent_cut_clear(self->cut); /* of the try before */
    self->cut->settle = settle_new(self->count, &self->cut->lost);
    for (uint32_t i = 0; i < self->count; i++) {
        const struct kv_founding founding = kv_founding_in(self->shape, i);
        if (takes_part(self, i))
            settle_found(self->cut->settle, &founding);
    }
    if (self->cut->is_replayable)
        status =
            piece_create(&self->cut->start, self->place->path, START_NAME, self->cut->archive.id);
    for (*begun = 0; status == WIRE_EXIT_OK && *begun < self->count;
         *begun += status == WIRE_EXIT_OK)
        status = begin_stream(self, *begun);
    return status;
}

/* Waits for a message, but only briefly: a stream may be due to ask again. */
static void wait_for_any(const struct taking *self)
{
    struct pollfd links[WIRE_PARTITION_COUNT_MAX];
    nfds_t open = 0;
    for (uint32_t i = 0; i < self->count; i++)
        if (self->streams[i].state < STREAM_DONE)
            links[open++] = client_link_poll(self->streams[i].link);
    poll(links, open, LOOK_MS);
}

/* Runs all streams. Returns STREAM_DONE once all are done, or STREAM_LOST or STREAM_FAILED as soon
 * as the cut cannot succeed. */
static enum stream_state work_all(struct taking *self)
{
    wire_time next_at = 0, said = 0;
    bool is_whole = false;
    for (;;) {
        uint32_t done = 0, images = 0;
        for (uint32_t i = 0; i < self->count; i++) {
            if (self->streams[i].state < STREAM_DONE)
                stream_work(&self->streams[i], &next_at, self->rate);
            if (self->streams[i].state > STREAM_DONE)
                return self->streams[i].state;
            done += self->streams[i].state == STREAM_DONE;
            images += self->streams[i].state > STREAM_IMAGE;
        }
        if (!is_whole && images == self->count) {
            is_whole = has_all_slots(self);
            self->has_moved = !is_whole;
        }
        if (self->has_moved)
            return STREAM_LOST;
        if (done == self->count)
            return STREAM_DONE;
        if (client_clock() - said > SAY_EVERY) {
            said = client_clock();
            wire_say_fleeting("%" PRIu64 " MB; %u of %u partitions done",
                              bytes_so_far(self) / 1000000, done, self->count);
        }
        wait_for_any(self);
    }
}

/* Returns an exit status. Sets *again if a giver was lost or hash slots moved. */
static int fetch(struct taking *self, bool *again)
{
    uint32_t begun;
    int status = begin_streams(self, &begun);
    enum stream_state state = status == WIRE_EXIT_OK ? work_all(self) : STREAM_FAILED;
    *again = state == STREAM_LOST;
    for (uint32_t i = 0; i < begun; i++) {
        self->cut->archive.parts[i] = self->cut->files[i].part;
        self->failed[i] |= (unsigned)(self->streams[i].state == STREAM_LOST) << self->givers[i];
        stream_end(&self->streams[i]);
    }
    if (status != WIRE_EXIT_OK || state == STREAM_DONE)
        return status;
    return state == STREAM_FAILED ? WIRE_EXIT_STORAGE : WIRE_EXIT_FAILED;
}

/* Asks about restores before and after the point, so that none was under way at it. */
static int take(struct taking *self, const struct admin *admin)
{
    for (unsigned i = 0; i < TRIES; i++) {
        bool again;
        uint64_t turn = RESTORE_ANY_TURN;
        if (!restore_lock_stays_free(admin, &turn) || !choose_givers(self) || !find_point(self) ||
            !restore_lock_stays_free(admin, &turn))
            return WIRE_EXIT_FAILED;
        int status = fetch(self, &again);
        if (!again || self->has_moved)
            return status;
        wire_say("a replica no longer holds this backup's snapshot, as after another backup or a "
                 "restart; beginning again");
    }
    wire_say("no state of one moment after %d tries", TRIES);
    return WIRE_EXIT_FAILED;
}

/* Returns an exit status. If moving hash slots spoiled the cut, sets *has_moved and prints
 * nothing. */
static int take_once(struct consistent_cut *cut, const struct admin *admin,
                     const struct wire_shape *shape, const struct archive_place *place,
                     uint64_t rate_mb, bool *has_moved)
{
    const struct wire_map *map = &shape->map;
    struct taking *self = wire_calloc(1, sizeof *self);
    consistent_cut_clear(cut);
    self->shape = shape;
    self->map = map;
    self->count = wire_map_partition_count(map);
    self->cut = cut;
    self->cluster = admin->cluster;
    self->place = place;
    self->rate = rate_mb * 1000000;
    cut->archive.cluster = map->cluster;
    cut->archive.partition_count = self->count;
    cut->archive.time_s = (uint64_t)time(NULL);
    int status = take(self, admin);
    if (status == WIRE_EXIT_OK) {
        settle_describe(cut->settle, &cut->archive);
        cut->archive.tags = shape->has_tags ? ARCHIVE_TAGS_ON : ARCHIVE_TAGS_OFF;
    }
    *has_moved = self->has_moved;
    free(self);
    return status;
}

/* Returns true if each lost partition is or was part of the cluster, and another one owns hash
 * slots. Otherwise says what is wrong. */
static bool fits_lost(const struct wire_shape *shape, const struct wire_partitions *lost)
{
    bool has_rest = false;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        struct wire_slots slots = may_own(shape, i);
        if (!wire_partitions_has(lost, i)) {
            has_rest |= wire_slots_count(&slots) > 0;
        } else if (wire_shape_address(shape, i, 0) == NULL) {
            wire_say("--lost: given s%u, expected a partition of this cluster", i);
            return false;
        }
    }
    if (!has_rest)
        wire_say("--lost: given all partitions, expected that one is left to be saved");
    return has_rest;
}

int consistent_cut_take(struct consistent_cut *cut, const struct admin *admin,
                        struct wire_shape *shape, const struct archive_place *place,
                        uint64_t rate_mb)
{
    struct retry retry = {.pause_ms = 50, .backs_off = true, .tries_max = MOVE_TRIES};
    if (!fits_lost(shape, &cut->lost))
        return WIRE_EXIT_USAGE;
    for (;;) {
        bool has_moved;
        int status = take_once(cut, admin, shape, place, rate_mb, &has_moved);
        if (!has_moved)
            return status;
        if (!retry_wait(&retry))
            break;
        wire_shape_free(shape);
        if (!admin_learn_shape(admin, shape))
            return WIRE_EXIT_FAILED;
    }
    wire_say("hash slots are stuck between two partitions, or keys wait for a retiring one: see "
             "madkv-admin status; if that partition is lost, name it with --lost");
    return WIRE_EXIT_FAILED;
}

void consistent_cut_clear(struct consistent_cut *cut)
{
    for (uint32_t i = 0; i < cut->archive.partition_count; i++)
        archive_file_close(&cut->files[i]);
    settle_free(&cut->settle);
    piece_close(&cut->start);
}
