#include "smr/quest.h"

#include "wire/batch.h"

void smr_quest_init(struct smr_quest *self, const struct wire_sender *api, uint8_t replica_count)
{
    *self = (struct smr_quest){.self = *api, .replica_count = replica_count};
}

static void ask(struct smr_quest *self, wire_time now, struct smr_out *out)
{
    static const enum wire_role siblings[] = {WIRE_ROLE_APPLIER, WIRE_ROLE_ACCEPTOR};
    if (self->asked != 0 && now - self->asked < SMR_QUEST_AGAIN)
        return;
    self->asked = now;
    for (size_t i = 0; i < sizeof siblings / sizeof siblings[0]; i++)
        smr_out_tell(out, &self->self, WIRE_MESSAGE_FEATURES_ASK, siblings[i]);
}

enum wire_status smr_quest_judge(struct smr_quest *self, wire_time now, uint64_t needs,
                                 struct smr_out *out)
{
    if ((needs & ~self->used) == 0)
        return WIRE_STATUS_OK;
    if (self->wanted == 0 || self->is_own || now - self->since >= 2 * SMR_QUEST_PATIENCE) {
        self->wanted = 0;
        self->is_own = false;
        self->since = now;
        self->asked = self->ordered = 0;
        memset(self->known, 0, sizeof self->known);
    }
    self->wanted |= needs & ~self->used;
    ask(self, now, out);
    return now - self->since < SMR_QUEST_PATIENCE ? WIRE_STATUS_BUSY : WIRE_STATUS_MALFORMED;
}

bool smr_quest_begin(struct smr_quest *self, wire_time now, uint64_t features, struct smr_out *out)
{
    bool is_clients =
        self->wanted != 0 && !self->is_own && now - self->since < 2 * SMR_QUEST_PATIENCE;
    if (is_clients || smr_quest_judge(self, now, features, out) == WIRE_STATUS_OK)
        return !is_clients;
    self->is_own = true;
    return false;
}

/* What all replicas have said they know. */
static uint64_t known_by_all(const struct smr_quest *self)
{
    uint64_t known = self->known[0];
    for (wire_replica i = 1; i < self->replica_count; i++)
        known &= self->known[i];
    return known;
}

/* Under tag 0, like a leader's own opening: no client waits for it. */
static void order(const struct smr_quest *self, wire_time now, uint64_t features,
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

void smr_quest_hear(struct smr_quest *self, wire_time now, const struct wire_message *message,
                    bool leads, struct smr_out *out)
{
    const struct wire_features_body *said = &message->features;
    self->used |= said->used;
    self->wanted &= ~self->used;
    if (now - self->since >= 2 * SMR_QUEST_PATIENCE || said->replica >= self->replica_count)
        return;
    self->known[said->replica] = said->known;
    uint64_t features = self->wanted & known_by_all(self);
    bool again = self->ordered == 0 || now - self->ordered >= SMR_QUEST_AGAIN;
    if (features == 0 || !leads || !again)
        return;
    self->ordered = now;
    order(self, now, features, out);
}
