#include "tools/admin/moment.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <time.h>

#include "actors/random.h"
#include "server/kv_founding.h"
#include "tools/admin/leaders.h"
#include "tools/admin/replicas.h"
#include "tools/admin/stream.h"
#include "wire/error.h"
#include "wire/figures.h"
#include "wire/say.h"

#define PAUSE_TRIES 20 /* another backup, or an election, may come between */
#define TRIES 5        /* a giver may crash */
#define MOVE_TRIES 20  /* hash slots may be changing hands */
#define SAY_EVERY (WIRE_SECOND / 2)

enum { LOOK_MS = 1, FAR_SLOTS = 5000 };

struct taking {
    const struct wire_shape *shape;                  /* of the cluster */
    const struct wire_map *map;                      /* where it is */
    bool has_moved;                                  /* their states do not have each slot once */
    uint32_t count;                                  /* partitions */
    struct leaders *leaders;                         /* who pause */
    const struct archive_place *place;               /* the directory */
    uint64_t rate;                                   /* bytes a second, at most */
    uint64_t givers[WIRE_PARTITION_COUNT_MAX];       /* by partition: which replica */
    uint64_t slots[WIRE_PARTITION_COUNT_MAX];        /* by partition: the point */
    struct stream streams[WIRE_PARTITION_COUNT_MAX]; /* by partition */
    struct moment *moment;                           /* what becomes of them */
};

/* A partition that has not begun to take slots holds nothing, and may not be started yet. */
static bool may_own(const struct wire_shape *shape, uint32_t partition)
{
    struct wire_slots slots;
    const struct wire_claim *claim = wire_shape_claim(shape, partition);
    if (claim != NULL && claim->target == partition)
        return true;
    wire_table_slots(&shape->table, partition, &slots);
    return wire_slots_count(&slots) > 0;
}

/* --- who gives -------------------------------------------------------------------------------- */

/* How good a giver it would be; 0: none. A leader has other work. */
static int rank(const struct client_status *status, uint64_t applied_most)
{
    if (status->error != WIRE_OK || replicas_figure(status, "checkpoint.under_way", 2) == 2 ||
        replicas_figure(status, "chain.whole", 1) == 0 ||
        replicas_figure(status, "applier.applied_slot", 0) + FAR_SLOTS < applied_most)
        return 0;
    if (wire_figure_says(wire_writer_span(&status->figures), "proposer.state", "leading"))
        return 1;
    return replicas_figure(status, "checkpoint.under_way", 0) != 0 ? 2 : 3;
}

static bool choose_giver(struct taking *self, uint32_t partition,
                         const struct client_status *replicas, unsigned turn)
{
    uint8_t rf = self->map->server_rf;
    uint64_t most = 0;
    int best = 0;
    bool up = false;
    for (uint8_t i = 0; i < rf; i++) {
        uint64_t applied = replicas[i].error == WIRE_OK
                               ? replicas_figure(&replicas[i], "applier.applied_slot", 0)
                               : 0;
        most = applied > most ? applied : most;
        up = up || replicas[i].error == WIRE_OK;
    }
    for (unsigned i = 0; i < rf; i++) {
        unsigned replica = (i + turn) % rf;
        int good = rank(&replicas[replica], most);
        if (good > best) {
            best = good;
            self->givers[partition] = replica;
        }
    }
    if (best == 0)
        wire_say(up ? "partition %u: no replica that is up can give its state: do they keep it in "
                      "memory only?"
                    : "partition %u: no replica answers",
                 partition);
    return best > 0;
}

static bool choose_givers(struct taking *self, unsigned turn)
{
    struct client_status *replicas = replicas_ask(self->map);
    bool all = true;
    for (uint32_t i = 0; all && i < self->count; i++)
        all = !may_own(self->shape, i) ||
              choose_giver(self, i, replicas + (size_t)i * self->map->server_rf, turn);
    replicas_free(self->map, replicas);
    return all;
}

/* --- the point -------------------------------------------------------------------------------- */

/* Whether the point counts: no pause was over before all partitions had begun theirs. */
static bool pause_once(struct taking *self, uint64_t id, bool *answered)
{
    uint64_t ended[WIRE_PARTITION_COUNT_MAX];
    bool counts = true;
    memcpy(self->slots, self->givers, sizeof self->slots);
    *answered = leaders_ask(self->leaders, WIRE_CALL_PAUSE, id, self->slots);
    memcpy(ended, self->slots, sizeof ended);
    *answered = *answered && leaders_ask(self->leaders, WIRE_CALL_RESUME, id, ended);
    for (uint32_t i = 0; i < self->count; i++)
        counts = counts && (self->slots[i] != 0 || !may_own(self->shape, i)) &&
                 ended[i] == self->slots[i];
    return *answered && counts;
}

static bool find_point(struct taking *self)
{
    uint64_t none[WIRE_PARTITION_COUNT_MAX] = {0};
    /* So that the feature is in use and the leaders are known before anybody waits. */
    bool answered = leaders_ask(self->leaders, WIRE_CALL_RESUME, random_u64(), none);
    for (int i = 0; answered && i < PAUSE_TRIES; i++) {
        self->moment->archive.id = random_u64();
        if (pause_once(self, self->moment->archive.id, &answered))
            return true;
        poll(NULL, 0, 100 * (i + 1));
    }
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
        bytes += self->moment->files[i].part.bytes;
    return bytes;
}

static int begin_stream(struct taking *self, uint32_t partition)
{
    size_t giver = (size_t)partition * self->map->server_rf + self->givers[partition];
    self->streams[partition] = (struct stream){.at = {.cluster = self->map->cluster,
                                                      .group = partition,
                                                      .snapshot = self->slots[partition]},
                                               .giver = (wire_replica)self->givers[partition],
                                               .file = &self->moment->files[partition],
                                               .settle = self->moment->settle};
    int status = archive_file_create(self->place, partition, &self->moment->files[partition]);
    if (!may_own(self->shape, partition)) {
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
    moment_clear(self->moment); /* of the try before */
    self->moment->settle = settle_new(self->count);
    for (uint32_t i = 0; i < self->count; i++) {
        const struct kv_founding founding = kv_founding_in(self->shape, i);
        if (may_own(self->shape, i))
            settle_found(self->moment->settle, &founding);
    }
    for (*begun = 0; status == WIRE_EXIT_OK && *begun < self->count; ++*begun)
        status = begin_stream(self, *begun);
    *begun -= status != WIRE_EXIT_OK;
    return status;
}

/* Until something comes, or for a moment: rests end, too. */
static void wait_for_any(const struct taking *self)
{
    struct pollfd links[WIRE_PARTITION_COUNT_MAX];
    nfds_t open = 0;
    for (uint32_t i = 0; i < self->count; i++)
        if (self->streams[i].state < STREAM_DONE)
            links[open++] = client_link_poll(self->streams[i].link);
    poll(links, open, LOOK_MS);
}

/* The worst state of all: all are done only if it is DONE. */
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
            is_whole = settle_is_whole(self->moment->settle);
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

/* Returns an exit status. *again: a giver was lost. */
static int fetch(struct taking *self, bool *again)
{
    uint32_t begun;
    int status = begin_streams(self, &begun);
    enum stream_state state = status == WIRE_EXIT_OK ? work_all(self) : STREAM_FAILED;
    *again = state == STREAM_LOST;
    for (uint32_t i = 0; i < begun; i++) {
        self->moment->archive.parts[i] = self->moment->files[i].part;
        stream_end(&self->streams[i]);
    }
    if (status != WIRE_EXIT_OK || state == STREAM_DONE)
        return status;
    return state == STREAM_FAILED ? WIRE_EXIT_STORAGE : WIRE_EXIT_FAILED;
}

static int take(struct taking *self)
{
    for (unsigned i = 0; i < TRIES; i++) {
        bool again;
        if (!choose_givers(self, i) || !find_point(self))
            return WIRE_EXIT_FAILED;
        int status = fetch(self, &again);
        if (!again || self->has_moved)
            return status;
        wire_say("a replica lost the state that it was to give; beginning again");
    }
    wire_say("no state of one moment after %d tries", TRIES);
    return WIRE_EXIT_FAILED;
}

/* Returns an exit status. *has_moved: it failed without a line, and may succeed soon. */
static int take_once(struct moment *moment, const struct wire_shape *shape,
                     const struct archive_place *place, uint64_t rate_mb, bool *has_moved)
{
    const struct wire_map *map = &shape->map;
    struct taking *self = wire_calloc(1, sizeof *self);
    moment_clear(moment);
    self->shape = shape;
    self->map = map;
    self->count = wire_map_partition_count(map);
    self->leaders = leaders_new(map);
    for (uint32_t i = 0; i < self->count; i++) {
        if (!may_own(shape, i))
            leaders_leave_out(self->leaders, i);
    }
    self->place = place;
    self->rate = rate_mb * 1000000;
    self->moment = moment;
    moment->archive.cluster = map->cluster;
    moment->archive.partition_count = self->count;
    moment->archive.time_s = (uint64_t)time(NULL);
    int status = take(self);
    *has_moved = self->has_moved;
    leaders_free(&self->leaders);
    free(self);
    return status;
}

int moment_take(struct moment *moment, const struct admin *admin, struct wire_shape *shape,
                const struct archive_place *place, uint64_t rate_mb)
{
    for (int i = 0; i < MOVE_TRIES; i++) {
        bool has_moved;
        int status = take_once(moment, shape, place, rate_mb, &has_moved);
        if (!has_moved)
            return status;
        poll(NULL, 0, 50 * (i + 1));
        wire_shape_free(shape);
        if (!admin_learn_shape(admin, shape))
            return WIRE_EXIT_FAILED;
    }
    wire_say("hash slots are stuck between two partitions: see madkv-admin status");
    return WIRE_EXIT_FAILED;
}

void moment_clear(struct moment *moment)
{
    for (uint32_t i = 0; i < moment->archive.partition_count; i++)
        archive_file_close(&moment->files[i]);
    settle_free(&moment->settle);
}
