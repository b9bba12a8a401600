#include "smr/api/quest.h"

#include "wire/log/batch.h"
#include "wire/log/feature.h"

#define RECENT (2 * SMR_QUEST_PATIENCE)
#define GUESS_HOLDS (5 * WIRE_SECOND)

void smr_quest_init(struct smr_quest *self, const struct wire_sender *api,
                    const struct smr_config *config, uint64_t known)
{
    *self = (struct smr_quest){
        .self = *api,
        .replica_count = config->replica_count,
        /* No older program runs QuePaxa, so none has founded such a group. */
        .knows_founder = config->is_founder || config->protocol == WIRE_PROTOCOL_QUEPAXA};
    smr_quest_offer(self, known & ~config->withheld);
}

void smr_quest_offer(struct smr_quest *self, uint64_t features)
{
    self->offered = features & ~(uint64_t)WIRE_FEATURES_OF_MESSAGES;
}

static void ask(struct smr_quest *self, wire_time now, struct smr_out *out)
{
    if (self->asked != 0 && now - self->asked < SMR_QUEST_AGAIN)
        return;
    self->asked = now;
    smr_out_tell(out, &self->self, WIRE_MESSAGE_FEATURES_ASK, WIRE_ROLE_APPLIER);
    smr_out_tell(out, &self->self, WIRE_MESSAGE_FEATURES_ASK, WIRE_ROLE_ACCEPTOR);
}

/* --- ordering a USE --- */

static uint64_t missing(const struct smr_quest *self)
{
    return self->offered & ~self->used;
}

/* Returns the features that calls wait for. */
static uint64_t demanded(const struct smr_quest *self, wire_time now)
{
    return now - self->wanted_since < RECENT ? self->wanted & ~self->used : 0;
}

/* That a replica knows no feature is a guess, which lost or repeated messages can make wrong
 * (smr/keeper/programs.c). A founding drops it if a call waits and that replica is silent. */
static bool has_answered(const struct smr_quest *self, wire_time now, wire_replica replica)
{
    const struct smr_quest_answer *answer = &self->answers[replica];
    bool is_old_guess = answer->known == 0 && now - answer->at >= GUESS_HOLDS;
    return answer->is_given && !(is_old_guess && demanded(self, now) != 0);
}

/* A founding does not wait for replicas that have not answered. */
static uint64_t agreed(const struct smr_quest *self, wire_time now)
{
    uint64_t known = self->offered;
    for (wire_replica i = 0; i < self->replica_count; i++) {
        if (has_answered(self, now, i) || !self->is_founding)
            known &= self->answers[i].known;
    }
    return known;
}

static bool counts(const struct smr_quest *self, wire_time now, wire_replica replica)
{
    const struct smr_quest_answer *answer = &self->answers[replica];
    if (self->is_founding)
        return has_answered(self, now, replica) || replica == self->self.replica;
    return answer->is_given && now - answer->at < RECENT;
}

/* Returns true if the replicas whose answers count can commit a slot without the others. */
static bool can_commit(const struct smr_quest *self, wire_time now)
{
    uint64_t replicas = 0;
    unsigned count = 0;
    for (wire_replica i = 0; i < self->replica_count; i++) {
        replicas |= (uint64_t)counts(self, now, i) << i;
        count += counts(self, now, i);
    }
    if (self->members != 0)
        return (self->members & ~replicas) == 0;
    return count >= smr_quorum(self->replica_count);
}

/* Under tag 0, like a leader's own opening: no client waits for it. */
static void submit_use(const struct smr_quest *self, wire_time now, uint64_t features,
                       struct smr_out *out)
{
    struct wire_command command = {.kind = WIRE_CALL_USE, .number = features};
    struct wire_writer entry = {0};
    wire_command_encode(&command, &entry);
    struct wire_message *m =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER);
    m->submit.at = (uint64_t)now;
    m->submit.frees = true; /* what frees room may need the features */
    m->payload = wire_writer_take(&entry);
    wire_writer_free(&entry);
}

/* The group has most likely enabled its features at its founding, and needs no second USE. */
static bool awaits_applier(const struct smr_quest *self)
{
    return self->knows_founder && self->used == 0 && !self->is_founding;
}

static void order(struct smr_quest *self, wire_time now, struct smr_out *out)
{
    uint64_t features = missing(self) & agreed(self, now);
    wire_time pause = demanded(self, now) != 0 ? SMR_QUEST_AGAIN : SMR_QUEST_PATIENCE / 2;
    bool is_due = self->ordered == 0 || now - self->ordered >= pause;
    if (!self->leads || features == 0 || !is_due || awaits_applier(self) || !can_commit(self, now))
        return;
    self->ordered = now;
    submit_use(self, now, features, out);
}

void smr_quest_hear(struct smr_quest *self, wire_time now, const struct wire_message *message,
                    struct smr_out *out)
{
    const struct wire_features_body *said = &message->features;
    self->used |= said->used;
    self->knows_founder |= (said->known & WIRE_FOUNDER_BIT) != 0;
    /* Only the applier knows whether an earlier leader's USE is in the log. */
    if (message->sender.role == WIRE_ROLE_APPLIER && self->leads && self->knows_founder)
        self->is_founding = true;
    self->is_founding = self->is_founding && self->used == 0;
    if (message->sender.role == WIRE_ROLE_APPLIER || said->replica >= WIRE_REPLICA_COUNT_MAX)
        return;
    self->answers[said->replica] =
        (struct smr_quest_answer){.is_given = true, .known = said->known, .at = now};
    order(self, now, out);
}

/* --- leadership --- */

/* A replica that has started before may have inherited the empty log from an older program, whose
 * leaders then had the first rounds. Its operator may still want to go back. */
static bool is_new_group(const struct smr_quest *self, const struct wire_leadership_body *told)
{
    return told->begins_log && self->used == 0 &&
           (self->self.start == 1 || told->ballot.round == 1);
}

/* Other leaders wait before their first question: their applier may still be replaying the log. */
void smr_quest_lead(struct smr_quest *self, wire_time now, const struct wire_leadership_body *told,
                    struct smr_out *out)
{
    self->leads = true;
    self->is_founding = is_new_group(self, told);
    self->members = told->members;
    self->ordered = 0;
    self->refused = 0;
    self->has_warned = false;
    self->ask_at = now + SMR_QUEST_PATIENCE;
    if (!self->is_founding || missing(self) == 0)
        return;
    order(self, now, out);
    if (self->ordered == 0)
        ask(self, now, out);
}

void smr_quest_follow(struct smr_quest *self)
{
    self->leads = self->is_founding = false;
}

wire_time smr_quest_deadline(const struct smr_quest *self)
{
    return self->leads && missing(self) != 0 ? self->ask_at : WIRE_NEVER;
}

void smr_quest_wake(struct smr_quest *self, wire_time now, struct smr_out *out)
{
    if (now < smr_quest_deadline(self))
        return;
    self->ask_at = now + SMR_QUEST_PATIENCE;
    ask(self, now, out);
}

/* --- calls --- */

static bool is_overdue(const struct smr_quest *self, wire_time now)
{
    return now - self->wanted_since >= SMR_QUEST_PATIENCE;
}

/* Only the first refusal waits: a client may ask before each use of an older call. */
static bool has_waited(const struct smr_quest *self, wire_time now, uint64_t needs)
{
    return is_overdue(self, now) || (needs & ~self->used & self->refused) != 0;
}

/* An answer from before the demand does not count: that replica may be down for its upgrade. */
static bool has_older_replica(const struct smr_quest *self, uint64_t needs)
{
    for (wire_replica i = 0; i < self->replica_count; i++) {
        const struct smr_quest_answer *answer = &self->answers[i];
        if (answer->is_given && answer->at >= self->wanted_since && (needs & ~answer->known) != 0)
            return true;
    }
    return false;
}

/* Clients are only told BUSY, so the log has to name the reason. */
static void warn_of_silence(struct smr_quest *self, uint64_t needs, struct smr_out *out)
{
    for (wire_replica i = 0; i < self->replica_count && self->leads && !self->has_warned; i++) {
        self->has_warned = (needs & ~self->used & ~self->answers[i].known) != 0;
        if (self->has_warned)
            smr_out_warn(out,
                         "calls that need a new feature wait for replica %u: start it with this "
                         "version once",
                         i);
    }
}

static void demand(struct smr_quest *self, wire_time now, uint64_t needs, struct smr_out *out)
{
    if (demanded(self, now) == 0) {
        self->wanted = 0;
        self->wanted_since = now;
    }
    self->wanted |= needs;
    ask(self, now, out);
}

bool smr_quest_uses(struct smr_quest *self, wire_time now, uint64_t feature, struct smr_out *out)
{
    if ((self->used & feature) == 0)
        ask(self, now, out);
    return (self->used & feature) != 0;
}

enum wire_status smr_quest_judge(struct smr_quest *self, wire_time now, uint64_t needs,
                                 struct smr_out *out)
{
    if ((needs & ~self->used) == 0)
        return WIRE_STATUS_OK;
    demand(self, now, needs, out);
    bool is_refused = has_waited(self, now, needs) && has_older_replica(self, needs);
    if (is_refused)
        self->refused |= needs;
    if (is_overdue(self, now) && !is_refused)
        warn_of_silence(self, needs, out);
    return is_refused ? WIRE_STATUS_MALFORMED : WIRE_STATUS_BUSY;
}

enum wire_status smr_quest_judge_order(struct smr_quest *self, wire_time now, uint64_t needs,
                                       struct smr_out *out)
{
    enum wire_status status = smr_quest_judge(self, now, needs, out);
    return status == WIRE_STATUS_BUSY && is_overdue(self, now) ? WIRE_STATUS_MALFORMED : status;
}

/* While no feature is known to be in use, the group may be new, or its applier may be slow. */
enum wire_status smr_quest_judge_optional(struct smr_quest *self, wire_time now, uint64_t needs,
                                          struct smr_out *out)
{
    enum wire_status status = smr_quest_judge(self, now, needs, out);
    bool is_blocked = self->used != 0 && (needs & ~self->used & ~agreed(self, now)) != 0;
    if (!is_blocked || !has_waited(self, now, needs))
        return status;
    self->refused |= needs;
    return WIRE_STATUS_MALFORMED;
}
