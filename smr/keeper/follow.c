/* A backup that follows the log (tools/admin/follow/follow.c) asks one replica for the chosen
 * slots, and tells all replicas how far it is. They keep the rest within the log's tail, so that
 * the backup can go on after an outage.
 *
 * This is in memory only, and no client ever waits for it. */
#include "smr/keeper/keeper_state.h"

#include "wire/base/figures.h"
#include "wire/log/batch.h"

#define HOLD_TIME (WIRE_SECOND * 24 * 3600) /* after the backup's last question */
#define LAG_MS_MAX (UINT64_C(1) << 40)

static size_t count_followers(const struct keeper *self)
{
    size_t count = 0;
    while (count < WIRE_FOLLOWERS_MAX && self->followed[count].hold != 0)
        count++;
    return count;
}

/* Returns the backup's entry, else a free one, else that of the longest silence. */
static struct followed *entry_for(struct keeper *self, uint64_t backup)
{
    struct followed *oldest = self->followed;
    for (size_t i = 0; i < WIRE_FOLLOWERS_MAX; i++) {
        struct followed *entry = &self->followed[i];
        if (entry->hold == 0 || entry->backup == backup)
            return entry;
        oldest = entry->asked_at < oldest->asked_at ? entry : oldest;
    }
    return oldest;
}

/* Each backup has an entry of its own, so that a live one hides no dead one. `unfollow` frees all
 * entries, and the live backups take new ones with their next questions. */
static void note(struct keeper *self, const struct wire_log_ask_body *ask)
{
    const uint64_t lag_ms = ask->lag_ms < LAG_MS_MAX ? ask->lag_ms : LAG_MS_MAX;
    if (ask->hold == 0)
        memset(self->followed, 0, sizeof self->followed);
    else
        *entry_for(self, ask->backup) =
            (struct followed){ask->hold, ask->backup, self->now,
                              self->now - (wire_time)lag_ms * WIRE_MS, ask->problems};
}

/* Returns true if the backup's log is of another history, as after all disks went back in time. */
static bool differs(struct keeper *self, const struct wire_log_ask_body *ask, struct smr_out *out)
{
    const struct smr_log_entry *entry;
    return ask->checksum != 0 && ask->from - 1 <= self->hard.chosen &&
           keeper_slot(self, ask->from - 1, &entry, out) == WIRE_OK &&
           wire_batch_checksum(buf_span(entry->batch)) != ask->checksum;
}

void follow_receive_ask(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_log_ask_body *ask = &m->log_ask;
    bool lacks = false;
    note(self, ask);
    if (self->marks.doubt == WIRE_DOUBT_DIVERGED)
        return;
    wire_writer_clear(&self->scratch);
    if (ask->from != 0 && (ask->from <= self->hard.cut || differs(self, ask, out)))
        lacks = true;
    else if (ask->from != 0 &&
             keeper_list(self, ask->from, self->hard.chosen, true, &lacks, out) >= ask->from)
        lacks = false; /* the slots before a damaged one are good */
    struct wire_message *n = smr_out_tell(out, &self->self, WIRE_MESSAGE_LOG, WIRE_ROLE_API);
    n->log = (struct wire_log_body){
        .from = ask->from, .chosen = self->hard.chosen, .lacks = lacks, .caller = ask->caller};
    n->payload = wire_writer_take(&self->scratch);
}

wire_slot follow_lets_go(const struct keeper *self, wire_time now)
{
    wire_slot unneeded = UINT64_MAX;
    for (size_t i = 0; i < count_followers(self); i++) {
        const struct followed *entry = &self->followed[i];
        if (now - entry->asked_at < HOLD_TIME && entry->hold >= self->hard.cut &&
            entry->hold - 1 < unneeded)
            unneeded = entry->hold - 1;
    }
    return unneeded;
}

static void add_figure(struct wire_writer *out, size_t index, const char *what, uint64_t number)
{
    static_assert(WIRE_FOLLOWERS_MAX <= 10, "the index is one digit");
    char name[WIRE_FIGURE_NAME_MAX + 1], prefix[] = "acceptor.backup_0";
    prefix[sizeof prefix - 2] = (char)('0' + index);
    wire_figure_name(name, prefix, '_', what);
    wire_figure_number(out, name, number);
}

void follow_figures(const struct keeper *self, wire_time now, struct wire_writer *out)
{
    wire_slot hold = self->followed[0].hold;
    uint64_t most_lag_ms = 0;
    for (size_t i = 0; i < count_followers(self); i++) {
        const struct followed *entry = &self->followed[i];
        const uint64_t lag_ms = (uint64_t)((now - entry->moment_at) / WIRE_MS);
        hold = entry->hold < hold ? entry->hold : hold;
        most_lag_ms = lag_ms > most_lag_ms ? lag_ms : most_lag_ms;
        add_figure(out, i, "began_ms", entry->backup);
        add_figure(out, i, "lag_ms", lag_ms);
        add_figure(out, i, "silence_ms", (uint64_t)((now - entry->asked_at) / WIRE_MS));
        add_figure(out, i, "problems", entry->problems);
    }
    wire_figure_number(out, "acceptor.followed_slot", hold);
    if (hold != 0)
        wire_figure_number(out, "acceptor.followed_lag_ms", most_lag_ms);
}
