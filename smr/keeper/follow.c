/* A backup that follows the log (tools/admin/follow/follow.c) asks one replica for the chosen
 * slots, and tells all replicas how far it is. They keep the rest within the log's tail, so that
 * the backup can go on after an outage.
 *
 * This is in memory only, and no client ever waits for it. */
#include "smr/keeper/keeper_state.h"

#include "wire/base/figures.h"
#include "wire/log/batch.h"

#define HOLD_TIME (WIRE_SECOND * 24 * 3600) /* after the backup's last question */
#define RIVAL_TIME (60 * WIRE_SECOND) /* then a backup that is further on takes the hold over */
#define LAG_MS_MAX (UINT64_C(1) << 40)

/* Of two backups, the log waits for the slower one, and STATUS shows the newest moment. */
static void note(struct followed *self, wire_time now, const struct wire_log_ask_body *ask)
{
    const bool is_first = self->hold == 0;
    const uint64_t lag_ms = ask->lag_ms < LAG_MS_MAX ? ask->lag_ms : LAG_MS_MAX;
    const wire_time moment_at = now - (wire_time)lag_ms * WIRE_MS;
    if (is_first || moment_at > self->moment_at || ask->backup == self->moment_of) {
        self->moment_at = moment_at;
        self->moment_of = ask->backup;
    }
    if (is_first || ask->backup == self->backup || ask->hold <= self->hold ||
        now - self->asked_at >= RIVAL_TIME) {
        self->backup = ask->backup;
        self->hold = ask->hold;
        self->asked_at = now;
    }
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
    note(&self->followed, self->now, ask);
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
    const struct followed *followed = &self->followed;
    if (followed->hold == 0 || now - followed->asked_at >= HOLD_TIME ||
        followed->hold < self->hard.cut)
        return UINT64_MAX;
    return followed->hold - 1;
}

void follow_figures(const struct keeper *self, wire_time now, struct wire_writer *out)
{
    wire_figure_number(out, "acceptor.followed_slot", self->followed.hold);
    if (self->followed.hold != 0)
        wire_figure_number(out, "acceptor.followed_lag_ms",
                           (uint64_t)((now - self->followed.moment_at) / WIRE_MS));
}
