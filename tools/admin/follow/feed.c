#include "tools/admin/follow/feed.h"

#include "wire/cli/say.h"
#include "wire/log/batch.h"
#include "wire/log/entry.h"

#define ASK_EVERY (100 * WIRE_MS)       /* while the source has no more slots */
#define TELL_EVERY WIRE_SECOND          /* the other replicas */
#define SILENCE (2 * WIRE_SECOND)       /* then a replica counts as down */
#define STALL (2 * WIRE_SECOND)         /* then the source counts as cut off from its group */
#define GAP_PATIENCE (10 * WIRE_SECOND) /* for a replica that may still have the next slot */

void feed_connect(struct feed *self, const struct wire_shape *shape, uint32_t partition)
{
    if (self->count == 0 || self->source >= shape->map.server_rf)
        self->source = (wire_replica)(shape->map.server_rf - 1);
    self->partition = partition;
    self->count = shape->map.server_rf;
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        struct feed_replica *replica = &self->replicas[i];
        const char *listed = i < self->count ? wire_shape_address(shape, partition, i) : NULL;
        const char *address = listed == NULL ? "" : listed;
        if (strcmp(replica->address, address) != 0) {
            client_link_close(&replica->link, 0);
            *replica = (struct feed_replica){0};
            (void)snprintf(replica->address, sizeof replica->address, "%s", address);
        }
        if (replica->link == NULL && address[0] != '\0')
            replica->link = client_link_open(address);
    }
}

void feed_close(struct feed *self)
{
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        client_link_close(&self->replicas[i].link, 0);
    *self = (struct feed){0};
}

/* --- answers ---------------------------------------------------------------------------------- */

static bool may_change_keys(struct span batch)
{
    struct wire_batch rest = wire_batch_open(batch);
    struct wire_command command;
    while (wire_batch_next(&rest, &command)) {
        if (command.kind == WIRE_CALL_WRITE || command.kind == WIRE_CALL_PLAIN)
            return true;
    }
    return false;
}

/* Returns true if the entries are chosen, and follow each other from that slot on. */
static bool look_at(struct feed *self, struct span entries, wire_slot slot)
{
    struct wire_reader in = wire_reader_of(entries);
    struct wire_entry entry;
    while (wire_entry_next(&in, &entry)) {
        if (!entry.chosen || entry.slot != slot++)
            return false;
        if (may_change_keys(entry.batch))
            self->changed_slot = entry.slot;
    }
    return !in.bad;
}

static int take(struct feed *self, struct tape *tape, wire_replica from,
                const struct wire_message *m)
{
    const struct tape_position *position = &tape->positions[self->partition];
    const struct span entries = buf_span(m->payload);
    const wire_time now = client_clock();
    if (m->type != WIRE_MESSAGE_LOG || m->sender.cluster != tape->head.cluster ||
        m->sender.group != self->partition || m->sender.incarnation != position->incarnation)
        return WIRE_EXIT_OK;
    self->replicas[from].heard_at = now;
    self->replicas[from].chosen = m->log.chosen;
    if (m->log.from != 0 && from == self->source) {
        self->asked_at = 0;
        self->ask_at = now + ASK_EVERY;
    }
    if (m->log.from != position->next)
        return WIRE_EXIT_OK;
    if (!look_at(self, entries, position->next)) {
        wire_say(
            "partition %u: replica %u sends slots that this madkv-admin cannot read: upgrade it",
            self->partition, from);
        return WIRE_EXIT_FAILED;
    }
    self->replicas[from].lacks = m->log.lacks;
    if (entries.size == 0)
        return WIRE_EXIT_OK;
    for (wire_replica i = 0; i < self->count; i++)
        self->replicas[i].lacks = false;
    self->stalled_at = 0;
    const int status = tape_add_slots(tape, self->partition, entries);
    if (m->log.chosen >= position->next)
        self->ask_at = now;
    return status;
}

/* --- the source ------------------------------------------------------------------------------- */

static bool is_up(const struct feed_replica *replica, wire_time now)
{
    return replica->heard_at != 0 && now - replica->heard_at < SILENCE;
}

/* Takes the next replica that answers, and may have that slot. */
static void change_source(struct feed *self, wire_time now, wire_slot wanted)
{
    for (wire_replica step = 1; step < self->count; step++) {
        const wire_replica i = (wire_replica)((self->source + step) % self->count);
        const struct feed_replica *replica = &self->replicas[i];
        if (is_up(replica, now) && !replica->lacks && replica->chosen >= wanted) {
            self->source = i;
            self->asked_at = self->ask_at = 0;
            return;
        }
    }
}

void feed_spare(struct feed *self, wire_replica leader)
{
    if (self->source == leader && self->stalled_at == 0)
        change_source(self, client_clock(), 0);
}

static void watch_source(struct feed *self, wire_time now, wire_slot next)
{
    struct feed_replica *source = &self->replicas[self->source];
    const size_t unfinished = source->link == NULL ? 0 : client_link_unfinished(source->link);
    if (unfinished > self->unfinished)
        source->heard_at = self->asked_at = now; /* a long answer on a slow line */
    self->unfinished = unfinished;
    for (wire_replica i = 0; i < self->count && self->stalled_at == 0; i++)
        self->stalled_at = self->replicas[i].chosen >= next ? now : 0;
    if (self->asked_at != 0 && now - self->asked_at >= SILENCE)
        self->asked_at = 0;
    if (source->lacks || !is_up(source, now) || !client_link_is_up(source->link))
        change_source(self, now, 0);
    else if (self->stalled_at != 0 && now - self->stalled_at >= STALL && source->chosen < next)
        change_source(self, now, next);
}

bool feed_is_heard(const struct feed *self)
{
    bool is_heard = false;
    for (wire_replica i = 0; i < self->count; i++)
        is_heard |= is_up(&self->replicas[i], client_clock());
    return is_heard;
}

bool feed_has_gap(const struct feed *self)
{
    wire_replica lacking = 0;
    for (wire_replica i = 0; i < self->count; i++)
        lacking += self->replicas[i].lacks;
    return lacking > 0 &&
           (lacking == self->count ||
            (self->stalled_at != 0 && client_clock() - self->stalled_at >= GAP_PATIENCE));
}

/* --- questions -------------------------------------------------------------------------------- */

static void ask(struct feed *self, const struct tape *tape, wire_replica to,
                struct feed_health health)
{
    const struct tape_position *position = &tape->positions[self->partition];
    struct feed_replica *replica = &self->replicas[to];
    const wire_time now = client_clock();
    const bool wants_slots = to == self->source && self->asked_at == 0 && now >= self->ask_at;
    const struct wire_message question = {.type = WIRE_MESSAGE_LOG_ASK,
                                          .sender = {.role = WIRE_ROLE_CLIENT,
                                                     .cluster = tape->head.cluster,
                                                     .group = self->partition,
                                                     .incarnation = position->incarnation},
                                          .log_ask = {.from = wants_slots ? position->next : 0,
                                                      .checksum = position->checksum,
                                                      .hold = self->hold,
                                                      .backup = tape->head.began_ms,
                                                      .lag_ms = health.lag_ms,
                                                      .problems = health.problems}};
    if ((!wants_slots && now - replica->told_at < TELL_EVERY) ||
        !client_link_send(replica->link, &question))
        return;
    replica->told_at = now;
    if (wants_slots)
        self->asked_at = now;
}

int feed_work(struct feed *self, struct tape *tape, struct feed_health health)
{
    struct wire_message m;
    int status = WIRE_EXIT_OK;
    for (wire_replica i = 0; i < self->count; i++) {
        struct client_link *link = self->replicas[i].link;
        while (status == WIRE_EXIT_OK && link != NULL && client_link_next(link, &m)) {
            status = take(self, tape, i, &m);
            wire_message_clear(&m);
        }
    }
    watch_source(self, client_clock(), tape->positions[self->partition].next);
    for (wire_replica i = 0; i < self->count; i++) {
        if (self->replicas[i].link != NULL)
            ask(self, tape, i, health);
    }
    return status;
}
