#include "tools/admin/follow/follow.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>

#include "client/net/ask.h"
#include "tools/admin/backup/backup_dir.h"
#include "tools/admin/backup/consistent_cut.h"
#include "tools/admin/backup/restore_lock.h"
#include "tools/admin/follow/feed.h"
#include "tools/admin/follow/full.h"
#include "tools/admin/follow/mark.h"
#include "tools/admin/follow/proof.h"
#include "tools/admin/follow/when.h"
#include "tools/admin/keys_log.h"
#include "tools/admin/survey.h"
#include "wire/cli/say.h"

#define LOOK_EVERY (500 * WIRE_MS) /* for a new shape, and between two tries for a moment */
#define SYNC_EVERY WIRE_SECOND
#define COMPLAIN_AFTER (5 * WIRE_SECOND) /* an election is no news */
#define FULL_EVERY (WIRE_SECOND * 24 * 3600)
#define FULL_AGAIN_MAX (600 * WIRE_SECOND) /* after one failure or gap after another */
#define PRUNE_EVERY (WIRE_SECOND * 3600)
#define PRUNE_AGAIN (60 * WIRE_SECOND)       /* after a failure */
#define PROOF_HOLDS (WIRE_SECOND * 3600)     /* a pruning that fails does not read all again */
#define LIST_EVERY_MAX (10 * WIRE_SECOND)    /* to notice that files have gone */
#define REPORT_LOSS_FOR (WIRE_SECOND * 3600) /* even if the other files show no gap */
#define NO_FULL UINT64_MAX

enum {
    TICK_MS = 100,
    LOG_BYTES = 256 << 20, /* then the next file begins */
    JUMP_MS = 1000,        /* a clock that drifts more between two looks was set */
};

struct follower {
    const struct admin *admin;
    const struct follow_flags *flags;
    struct wire_shape shape;
    struct tape tape;
    struct feed feeds[WIRE_PARTITION_COUNT_MAX];
    bool is_running; /* the tape has open files, and a position for each partition */

    struct mark mark;      /* the newest moment */
    bool is_pending;       /* it waits for its slots */
    bool may_extend;       /* it is on the tape, and no full backup is newer */
    wire_time mark_at;     /* the next one is due */
    wire_time failing_at;  /* since then none has succeeded; 0: the last one has */
    wire_time stranger_at; /* since then only another cluster has answered; 0: it has not */
    char complaint[256];   /* why, as it was said last */

    struct moment newest; /* that can be restored; id 0: none */
    wire_time newest_at;  /* its end by client_clock; without one, the directory's beginning */

    pid_t full;           /* under way, or 0 */
    uint64_t full_number; /* of that one */
    wire_slot full_slot;  /* first_slot of the run's first full backup, or NO_FULL */
    wire_time full_at;    /* the next one is due */
    wire_time full_again; /* the wait after the next failure or gap */
    wire_time look_at, sync_at, prune_at;

    struct proofs proofs; /* of the files that pruning leaves */
    wire_time proven_at;  /* when the last one ended */

    struct listing files;   /* of the directory, at the last look */
    uint64_t listed_number; /* the tape's number then */
    wire_time list_at;      /* the next look is due */
    wire_time loss_until;   /* it reports so long that files have gone */
    bool has_damage, is_full_failing, is_pruning_failing; /* as of the last try */
};

static volatile sig_atomic_t is_stopped;

static void stop(int number)
{
    (void)number;
    is_stopped = 1;
}

/* --- the partitions --------------------------------------------------------------------------- */

/* No full backup has a partition that is not needed yet. So the log behind each one gets all its
 * slots again, and they are few. */
static void note_holds(struct follower *self)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        const wire_slot next = self->tape.positions[i].next;
        if (self->feeds[i].count > 0)
            self->feeds[i].hold = next > 1 && consistent_cut_needs(&self->shape, i) ? next - 1 : 1;
    }
}

static void connect_feeds(struct follower *self)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        struct tape_position *position = &self->tape.positions[i];
        const wire_incarnation incarnation = self->shape.lifecycles[i].incarnation;
        const bool is_there = i < wire_map_partition_count(&self->shape.map) &&
                              self->shape.lifecycles[i].stage != WIRE_STAGE_ABSENT;
        const bool is_new = position->next == 0 || position->incarnation != incarnation;
        if (!is_there || is_new) {
            feed_close(&self->feeds[i]);
            self->is_pending &= self->mark.record.parts[i].slot == 0;
        }
        if (is_there && is_new)
            *position = (struct tape_position){incarnation, 1, 0};
        if (is_there)
            feed_connect(&self->feeds[i], &self->shape, i);
        self->feeds[i].hold += self->feeds[i].hold == 0;
    }
}

static wire_time full_every(const struct follower *self)
{
    return wire_time_min(FULL_EVERY, (wire_time)self->flags->keep_ms * WIRE_MS / 2);
}

static void delay_full(struct follower *self)
{
    self->full_at = client_clock() + self->full_again;
    self->full_again = wire_time_min(2 * self->full_again + WIRE_SECOND,
                                     wire_time_min(FULL_AGAIN_MAX, full_every(self)));
}

static void end_run(struct follower *self)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        feed_close(&self->feeds[i]);
    self->is_running = self->tape.goes_on = self->is_pending = self->may_extend = false;
    self->full_slot = NO_FULL;
    self->mark_at = 0;
    delay_full(self);
}

static void note_gap(struct follower *self, uint32_t partition)
{
    wire_warn("partition %" PRIu32 " no longer has the log from slot %" PRIu64
              " on, so a new full backup begins",
              partition, self->tape.positions[partition].next);
    end_run(self);
}

static int begin_files(struct follower *self)
{
    self->is_running = true;
    connect_feeds(self);
    note_holds(self);
    return tape_turn(&self->tape);
}

/* The first pause only shows where the logs are. */
static int begin_run(struct follower *self)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        const struct moment_part *part = &self->mark.record.parts[i];
        self->tape.positions[i] = (struct tape_position){part->incarnation, part->slot, 0};
    }
    return begin_files(self);
}

static struct feed_health health_of(const struct follower *self)
{
    const bool lacks_files = self->has_damage || client_clock() < self->loss_until;
    return (struct feed_health){(uint64_t)((client_clock() - self->newest_at) / WIRE_MS),
                                (uint8_t)(self->is_full_failing * WIRE_FOLLOWER_FULL_FAILS |
                                          lacks_files * WIRE_FOLLOWER_LACKS_FILES |
                                          self->is_pruning_failing * WIRE_FOLLOWER_PRUNING_FAILS)};
}

static int receive(struct follower *self)
{
    const struct feed_health health = health_of(self);
    int status = WIRE_EXIT_OK;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX && status == WIRE_EXIT_OK; i++) {
        if (self->feeds[i].count > 0)
            status = feed_work(&self->feeds[i], &self->tape, health);
        if (feed_has_gap(&self->feeds[i]))
            note_gap(self, i);
    }
    if (status == WIRE_EXIT_OK && self->is_running && self->tape.log.size >= LOG_BYTES)
        status = tape_turn(&self->tape);
    if (status == WIRE_EXIT_OK && self->is_running && client_clock() >= self->sync_at) {
        status = tape_sync(&self->tape);
        self->sync_at = client_clock() + SYNC_EVERY;
        note_holds(self);
    }
    return status;
}

/* --- moments ---------------------------------------------------------------------------------- */

static void note_restorable(struct follower *self, const struct moment *moment, wire_time at)
{
    char from[WHEN_BYTES], to[WHEN_BYTES];
    when_text(self->newest.until_ms, from);
    when_text(moment->time_ms, to);
    if (self->newest.id == 0)
        wire_say("'%s' can be restored from %s on", self->tape.path, to);
    else if (moment->id != self->newest.id && moment->time_ms <= self->newest.until_ms)
        wire_warn("this host's clock was set back from %s to %s", from, to);
    else if (moment->run != self->newest.run || !moment_covers(&self->newest, moment->time_ms))
        wire_warn("the time between %s and %s is missing; all from then on can be restored", from,
                  to);
    self->newest = *moment;
    self->newest_at = at;
}

static void complain(struct follower *self, const char *problem)
{
    if (strcmp(self->complaint, problem) == 0)
        return;
    (void)snprintf(self->complaint, sizeof self->complaint, "%s", problem);
    wire_warn("no new moment: %s", problem);
}

static int complete_moment(struct follower *self)
{
    struct moment_record *record = &self->mark.record;
    for (uint32_t i = 0; i < record->partition_count; i++) {
        if (record->parts[i].slot == 0 || record->parts[i].slot < self->tape.positions[i].next)
            continue;
        if (client_clock() - self->mark.at >= COMPLAIN_AFTER)
            complain(self, admin_problem("no replica of partition %u sends its log", i));
        return WIRE_EXIT_OK;
    }
    self->is_pending = false;
    const int status = tape_add_moment(&self->tape, record);
    if (status == WIRE_EXIT_OK && record->parts[0].slot >= self->full_slot)
        note_restorable(self, &record->moment, self->mark.at);
    return status;
}

/* Returns true if the newest moment still held at that time, which has just passed. */
static bool is_quiet(const struct follower *self, uint64_t time_ms)
{
    const struct moment_record *record = &self->mark.record;
    const uint64_t due_ms =
        record->moment.time_ms + (uint64_t)((client_clock() - self->mark.at) / WIRE_MS);
    if (!self->may_extend || self->newest.id != record->moment.id ||
        time_ms <= self->newest.until_ms || time_ms + JUMP_MS < due_ms ||
        time_ms > due_ms + JUMP_MS || !mark_fits(record, &self->shape))
        return false;
    for (uint32_t i = 0; i < record->partition_count; i++) {
        if (record->parts[i].slot != 0 && self->feeds[i].changed_slot > record->parts[i].slot)
            return false;
    }
    return mark_has_seen_all(&self->tape, &self->shape);
}

static void note_failure(struct follower *self, const char *problem)
{
    const wire_time now = client_clock();
    self->may_extend = false;
    self->failing_at = self->failing_at == 0 ? now : self->failing_at;
    self->mark_at =
        now + (now - self->failing_at < COMPLAIN_AFTER ? TICK_MS * WIRE_MS : 4 * LOOK_EVERY);
    if (now - self->failing_at >= COMPLAIN_AFTER)
        complain(self, problem);
}

/* Asks about restores before and after the pause, so that none was under way at it. A pause in a
 * slot that the tape has already shows a partition whose log has gone back. */
static int take_moment(struct follower *self)
{
    struct moment_record *record = &self->mark.record;
    uint64_t turn = RESTORE_ANY_TURN;
    const char *problem = restore_lock_find_obstacle(self->admin, &turn);
    if (problem == NULL)
        problem = mark_take(&self->mark, self->admin, &self->shape);
    if (problem == NULL)
        problem = restore_lock_find_obstacle(self->admin, &turn);
    if (problem != NULL) {
        note_failure(self, problem);
        return WIRE_EXIT_OK;
    }
    if (self->complaint[0] != '\0')
        wire_say("moments are made again");
    self->failing_at = 0;
    self->complaint[0] = '\0';
    record->moment.every_ms = self->flags->every_ms;
    record->moment.until_ms = record->moment.time_ms;
    if (!self->is_running)
        return begin_run(self);
    connect_feeds(self);
    self->is_pending = self->may_extend = true;
    for (uint32_t i = 0; i < record->partition_count && self->is_running; i++) {
        if (record->parts[i].slot != 0 && record->parts[i].slot < self->tape.positions[i].next)
            note_gap(self, i);
        else if (record->parts[i].slot != 0)
            feed_spare(&self->feeds[i], self->mark.leaders[i]);
    }
    return WIRE_EXIT_OK;
}

static int keep_clients(const struct follower *self)
{
    const struct archive_place place = {.path = self->tape.path};
    struct keys_log log = {.admin = self->admin};
    int status = WIRE_EXIT_OK;
    if (keys_log_read(&log, LOOK_EVERY / WIRE_MS) == NULL)
        status = archive_write_access(&place, &(struct archive){0}, &log.access);
    wire_access_free(&log.access);
    return status;
}

/* Returns true if for a while another cluster has answered at the managers' addresses, and no server
 * of its own has. A wrong address alone must not end a follower that still receives changes. */
static bool is_cluster_replaced(struct follower *self, bool has_shape)
{
    bool is_alone = !has_shape && client_ask_stranger() != NULL;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        is_alone &= !feed_is_heard(&self->feeds[i]);
    if (!is_alone || self->stranger_at == 0)
        self->stranger_at = is_alone ? client_clock() : 0;
    return is_alone && client_clock() - self->stranger_at >= COMPLAIN_AFTER;
}

/* Learns the shape, and marks the present if that is due. */
static int look(struct follower *self)
{
    const wire_time now = client_clock();
    const uint64_t time_ms = when_now_ms();
    const bool is_due = now >= self->mark_at && !self->is_pending;
    if (now < self->look_at && !is_due)
        return WIRE_EXIT_OK;
    const char *problem = mark_learn_shape(self->admin, &self->shape);
    if (is_cluster_replaced(self, problem == NULL)) {
        wire_say("%s: move '%s' aside, or give another directory", problem, self->tape.path);
        return WIRE_EXIT_IDENTITY;
    }
    self->look_at = client_clock() + LOOK_EVERY * (problem == NULL ? 1 : 4);
    if (problem != NULL)
        note_failure(self, problem);
    else if (self->is_running)
        connect_feeds(self);
    if (problem != NULL || !is_due)
        return WIRE_EXIT_OK;
    self->mark_at = now + (wire_time)self->flags->every_ms * WIRE_MS;
    const int status = keep_clients(self);
    if (status != WIRE_EXIT_OK || !is_quiet(self, time_ms))
        return status == WIRE_EXIT_OK ? take_moment(self) : status;
    self->failing_at = 0;
    self->complaint[0] = '\0';
    self->newest.until_ms = time_ms;
    self->newest_at = now;
    return tape_note_quiet(&self->tape, (struct moment_quiet){self->newest.id, time_ms});
}

/* --- full backups ----------------------------------------------------------------------------- */

/* Notes the full backups that lead to the next moments. Returns when the next one is due by their
 * age, or 0 if there is none. */
static wire_time note_fulls(struct follower *self, const struct moments *moments)
{
    wire_time due_at = 0;
    self->full_slot = NO_FULL;
    for (size_t i = 0; i < moments->full_count; i++) {
        const struct moments_full *full = &moments->fulls[i];
        if (!self->tape.goes_on || full->number < self->tape.head.run ||
            full->number < moments->whole_from)
            continue;
        const wire_time age = (wire_time)when_age_ms(full->time_s * 1000) * WIRE_MS;
        self->full_slot = full->first_slot < self->full_slot ? full->first_slot : self->full_slot;
        due_at = client_clock() + full_every(self) - age;
    }
    return due_at;
}

static void end_full(struct follower *self)
{
    struct moments moments;
    moments_read(&moments, self->tape.path);
    proofs_apply(&self->proofs, &moments);
    self->is_full_failing = moments.full_count == 0 ||
                            moments.fulls[moments.full_count - 1].number != self->full_number;
    self->prune_at = 0; /* a failed one may need the room */
    if (!self->is_full_failing) {
        note_fulls(self, &moments);
        self->full_at =
            self->full_slot == NO_FULL ? self->full_at : client_clock() + full_every(self);
        self->full_again = self->full_slot == NO_FULL ? self->full_again : 0;
        self->may_extend = false;
        self->mark_at = 0;
    } else {
        delay_full(self);
        wire_warn("the full backup has failed, and is tried again");
    }
    moments_free(&moments);
}

/* Its pause comes after all slots that the tape has, so the next log continues it. */
static int start_full(struct follower *self)
{
    char path[PATH_MAX];
    const int status = self->tape.log.size == 0 && self->full_number != self->tape.number
                           ? WIRE_EXIT_OK
                           : tape_turn(&self->tape);
    if (status != WIRE_EXIT_OK)
        return status;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        struct tape_position *position = &self->tape.positions[i];
        if (self->feeds[i].count > 0 && !consistent_cut_needs(&self->shape, i))
            *position = (struct tape_position){position->incarnation, 1, 0};
    }
    self->full_number = self->tape.number;
    self->full =
        full_start(self->admin, moments_full_path(self->tape.path, self->full_number, path),
                   self->flags->rate_mb);
    self->is_full_failing |= self->full == 0;
    if (self->full == 0)
        delay_full(self);
    return WIRE_EXIT_OK;
}

/* --- the directory ---------------------------------------------------------------------------- */

/* The lag counts from the newest moment that the files have, whatever this process has written. */
static void note_newest(struct follower *self, const struct moments *restorable)
{
    const struct moment newest =
        restorable->count == 0 ? (struct moment){0} : restorable->list[restorable->count - 1];
    const uint64_t since_ms = newest.id != 0 ? newest.until_ms : self->tape.head.began_ms;
    if (newest.id == self->newest.id && self->newest_at != 0)
        return;
    self->newest = newest;
    self->newest_at = client_clock() - (wire_time)when_age_ms(since_ms) * WIRE_MS;
}

/* Removes files only before a full backup with a recent proof. If --keep_for allows more, it starts
 * the next proof, at whose end the follower prunes again. */
static struct tape_pruned prune(struct follower *self, const struct moments *moments)
{
    const uint64_t needed = moments_oldest_needed(moments, self->flags->keep_ms);
    uint64_t proven = 0;
    for (size_t i = 0; i < moments->full_count && moments->fulls[i].number <= needed; i++) {
        if (moments->fulls[i].number == self->proofs.proven &&
            client_clock() - self->proven_at < PROOF_HOLDS)
            proven = self->proofs.proven;
    }
    struct tape_pruned pruned = tape_prune(&self->tape, moments, proven);
    if (proven < needed && self->proofs.process == 0 && !pruned.has_failed &&
        listing_has_before(&moments->listing, needed))
        pruned.has_failed = !proofs_start(&self->proofs, moments, needed);
    return pruned;
}

/* Finds out what the directory can restore, and prunes it unless a full backup is under way. Returns
 * true if that has removed something. */
static bool read_directory(struct follower *self)
{
    struct moments moments;
    const bool is_read = moments_read(&moments, self->tape.path) == WIRE_EXIT_OK;
    const bool had_full = self->full_slot != NO_FULL;
    struct tape_pruned pruned = {.has_failed = !is_read};
    proofs_apply(&self->proofs, &moments);
    if (note_fulls(self, &moments) == 0 && had_full) {
        wire_warn("no full backup leads to the next moments, so a new one begins");
        self->full_at = 0;
    }
    moments_keep_restorable(&moments);
    if (moments.has_damage || client_clock() < self->loss_until || self->full_slot == NO_FULL)
        note_newest(self, &moments);
    self->has_damage = moments.has_damage;
    if (self->full == 0) {
        if (is_read)
            pruned = prune(self, &moments);
        self->is_pruning_failing = pruned.has_failed;
        self->prune_at =
            client_clock() +
            wire_time_min(pruned.has_failed ? PRUNE_AGAIN : PRUNE_EVERY, full_every(self) / 2);
    }
    if (pruned.has_removed || pruned.has_failed) {
        listing_free(&self->files);
        listing_read(&self->files, self->tape.path);
        self->prune_at = pruned.has_removed && self->has_damage ? 0 : self->prune_at;
    }
    moments_free(&moments);
    return pruned.has_removed;
}

static void note_proof(struct follower *self)
{
    self->proven_at = client_clock();
    self->prune_at = 0;
}

/* Prunes, and waits for the proofs and for each `check` or restore that reads an old full backup.
 * Returns true if that has removed something. */
static bool free_disk(struct follower *self)
{
    self->tape.awaits_readers = true;
    bool has_removed = read_directory(self);
    while (!has_removed && self->proofs.process != 0 && !is_stopped) {
        poll(NULL, 0, TICK_MS);
        if (proofs_have_ended(&self->proofs)) {
            note_proof(self);
            has_removed = read_directory(self);
        }
    }
    return has_removed;
}

/* Returns true, and ends the run, if another program has removed, replaced or cut an open file. The
 * size of a cut log no longer shows how much of it is sound. */
static bool find_tampering(struct follower *self)
{
    const struct piece *pieces[] = {&self->tape.log, &self->tape.list};
    for (size_t i = 0; i < sizeof pieces / sizeof pieces[0] && self->is_running; i++) {
        const enum piece_fate fate = piece_find_fate(pieces[i]);
        if (fate == PIECE_INTACT)
            continue;
        wire_warn("'%s' %s; `madkv-admin check` lists the times that are left", pieces[i]->path,
                  fate == PIECE_RESIZED ? "was cut or extended" : "has gone or was replaced");
        if (fate == PIECE_RESIZED && pieces[i] == &self->tape.log)
            proofs_add_flaw(&self->proofs, (struct proof_flaw){self->tape.number, LISTING_LOG, 0});
        self->loss_until = client_clock() + REPORT_LOSS_FOR;
        end_run(self);
        return true;
    }
    return false;
}

/* Returns true if a file has gone or shrunk since the last look. The run cannot go on in such a
 * file. */
static bool find_loss(struct follower *self)
{
    struct listing files;
    bool has_lost = false;
    listing_read(&files, self->tape.path);
    for (enum listing_kind kind = LISTING_FULL; kind < LISTING_KINDS; kind++) {
        char name[MOMENTS_NAME_BYTES];
        const uint64_t number = listing_find_loss(&self->files, &files, kind);
        if (number == 0)
            continue;
        has_lost = true;
        wire_warn("'%s/%s' has gone or shrunk; `madkv-admin check` lists the times that are left",
                  self->tape.path, moments_name(number, listing_kinds[kind], name));
        if (number == self->tape.number && kind != LISTING_FULL && self->is_running)
            end_run(self);
    }
    listing_free(&self->files);
    self->files = files;
    self->listed_number = self->tape.number;
    self->list_at = client_clock() +
                    wire_time_min(LIST_EVERY_MAX, 2 * (wire_time)self->flags->every_ms * WIRE_MS);
    self->loss_until = has_lost ? client_clock() + REPORT_LOSS_FOR : self->loss_until;
    return has_lost;
}

/* It also writes a lost head anew. */
static int tend_directory(struct follower *self)
{
    if (full_has_ended(&self->full))
        end_full(self);
    if (proofs_have_ended(&self->proofs))
        note_proof(self);
    const bool must_read =
        find_tampering(self) || (self->full == 0 && client_clock() >= self->prune_at);
    if (must_read || client_clock() >= self->list_at || self->listed_number != self->tape.number) {
        const int status = moments_write_head(self->tape.path, &self->tape.head);
        if (status != WIRE_EXIT_OK)
            return status;
        if (find_loss(self) || must_read)
            read_directory(self);
    }
    const bool is_due = self->full == 0 && self->is_running && self->failing_at == 0 &&
                        client_clock() >= self->full_at;
    return is_due ? start_full(self) : WIRE_EXIT_OK;
}

/* --- the whole -------------------------------------------------------------------------------- */

static void wait_for_slots(const struct follower *self)
{
    struct pollfd links[WIRE_PARTITION_COUNT_MAX];
    nfds_t count = 0;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        const struct feed *feed = &self->feeds[i];
        if (feed->count > 0 && feed->replicas[feed->source].link != NULL)
            links[count++] = client_link_poll(feed->replicas[feed->source].link);
    }
    poll(links, count, TICK_MS);
}

static int run(struct follower *self)
{
    int status = self->tape.goes_on ? begin_files(self) : WIRE_EXIT_OK;
    while (status == WIRE_EXIT_OK && !is_stopped) {
        status = look(self);
        if (status == WIRE_EXIT_OK)
            status = tend_directory(self);
        if (status == WIRE_EXIT_OK)
            status = receive(self);
        if (status == WIRE_EXIT_OK && self->is_pending)
            status = complete_moment(self);
        wait_for_slots(self);
    }
    full_stop(&self->full);
    backup_dir_tidy(self->tape.path);
    return status;
}

/* Refuses at once what no wait would mend. */
static bool may_follow(const struct admin *admin, const struct wire_shape *shape)
{
    struct keys_log log = {.admin = admin};
    const char *problem = keys_log_read(&log, ADMIN_MANAGERS_MS);
    wire_access_free(&log.access);
    problem = problem == admin_unknown_call ? NULL : problem;
    struct survey survey = survey_servers(shape, wire_map_partition_count(&shape->map));
    for (uint32_t i = 0; i < survey.group_count && problem == NULL; i++) {
        bool has_old = false, has_able = false;
        for (wire_replica r = 0; r < survey.group_size; r++) {
            const struct client_status *status = survey_replica(&survey, i, r);
            has_old |= status_is_complete(status) && !consistent_cut_can_follow(status);
            has_able |= consistent_cut_can_follow(status);
        }
        if (has_old && !has_able)
            problem = admin_problem("partition %" PRIu32 " runs 0.5.0 or older: upgrade it", i);
    }
    survey_free(&survey);
    if (problem != NULL)
        wire_say("cannot follow the cluster: %s", problem);
    return problem == NULL;
}

static int open_tape(struct follower *self, const char *path)
{
    struct moments found;
    const int status = tape_open(&self->tape, path, self->shape.map.cluster, &found);
    self->full_at = note_fulls(self, &found);
    moments_keep_restorable(&found);
    note_newest(self, &found);
    moments_free(&found);
    return status;
}

/* If its disk fails, it prunes. *has_freed says whether that has removed something. */
static int follow_into(struct follower *self, const char *path, bool *has_freed)
{
    char kept[WHEN_SPAN_BYTES];
    int status = open_tape(self, path);
    if (status == WIRE_EXIT_OK) {
        wire_say("following cluster %016" PRIx64 " into '%s' as follower %" PRIu64
                 ", which keeps the last %s",
                 self->shape.map.cluster, path, self->tape.head.began_ms,
                 when_span_text(self->flags->keep_ms, kept));
        status = run(self);
    }
    const int of_sealing = tape_seal(&self->tape);
    status = status == WIRE_EXIT_OK ? of_sealing : status;
    const bool may_free = status == WIRE_EXIT_STORAGE && self->tape.head.cluster != 0;
    *has_freed = may_free && free_disk(self);
    if (may_free && is_stopped)
        status = WIRE_EXIT_OK;
    else if (may_free && !*has_freed)
        wire_say("pruning frees nothing in '%s'; if its disk is full, give it room or a shorter "
                 "--keep_for, or run `madkv-admin prune DIR --keep N`",
                 path);
    proofs_free(&self->proofs);
    tape_close(&self->tape);
    return status;
}

int follow(const struct admin *admin, const char *path, const struct follow_flags *flags)
{
    const struct sigaction action = {.sa_handler = stop, .sa_flags = (int)SA_RESETHAND};
    struct follower *self = wire_alloc(sizeof *self);
    int status = WIRE_EXIT_FAILED;
    for (bool goes_on = true; goes_on && !is_stopped;) {
        memset(self, 0, sizeof *self);
        self->admin = admin;
        self->flags = flags;
        goes_on = admin_learn_shape(admin, &self->shape) && may_follow(admin, &self->shape);
        if (goes_on) {
            sigaction(SIGINT, &action, NULL);
            sigaction(SIGTERM, &action, NULL);
            status = follow_into(self, path, &goes_on);
        }
        for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
            feed_close(&self->feeds[i]);
        listing_free(&self->files);
        wire_shape_free(&self->shape);
    }
    free(self);
    return status;
}
