/* Feature negotiation (wire/log/feature.h). The API judges whether a command that needs a feature
 * may be proposed yet, and as leader it orders the USE.
 *
 * The own acceptor reports what each replica's program knows (smr/keeper/programs.c). The API
 * remembers each replica's last answer, also while it does not lead, so the replicas need not be up
 * at the same time. The leader orders one USE of all features that all replicas offer, as soon as
 * all have answered. An answer may be out of date, and a USE that too few replicas take would stop
 * the group. So the replicas that commit it must have answered recently.
 *
 * A new group does not wait for all replicas: the answers of those that can commit the USE suffice,
 * and an older program that comes later cannot take part. A group is new if it uses no feature yet,
 * and the leader found the log empty, or it or a peer is a founder (smr_config.is_founder). While
 * no founder is up, the leader cannot tell such a group from an upgraded one.
 *
 * A call that needs a feature which is not in use gets BUSY, and its client sends it again. It gets
 * MALFORMED, as from an older leader, only if a replica answers that it does not know the feature.
 * A replica that is silent makes the call wait, unless the call is optional.
 *
 * A replica does not offer the features of smr_config.withheld, and so counts as an older one here.
 * The order FINALIZE ends that for the life of its process.
 *
 * Any question or order may get lost: the leader repeats both. */
#ifndef MADKV_SMR_QUEST_H
#define MADKV_SMR_QUEST_H

#include "smr/config.h"
#include "smr/out.h"

/* The first call is not refused before the replicas had this long to answer. Also the time
 * between two questions that no call waits for. An answer is recent for twice as long. */
#define SMR_QUEST_PATIENCE (1 * WIRE_SECOND)
/* Between two questions, or two orders, while calls wait. */
#define SMR_QUEST_AGAIN (50 * WIRE_MS)

struct smr_quest_answer {
    bool is_given;  /* the replica has answered */
    uint64_t known; /* what its program knows, by its last answer */
    wire_time at;   /* when that came */
};

struct smr_quest {
    struct wire_sender self; /* how the API signs */
    uint8_t replica_count;   /* seats of the group */
    uint64_t offered;        /* the features that this replica lets its group enable */
    uint64_t used;           /* in use in the group, as the own applier said last */
    bool knows_founder;      /* this replica is a founder, or one has answered it */
    bool leads;              /* this replica may order a USE */
    bool is_founding;        /* it leads a new group that uses no feature yet */
    uint64_t members;        /* of a chain that it leads: a bit for each; 0: a majority commits */
    uint64_t wanted;         /* what calls have needed since `wanted_since` */
    wire_time wanted_since;  /* the demand ends 2 * SMR_QUEST_PATIENCE later */
    uint64_t refused;        /* what the calls needed that this leadership has refused */
    bool has_warned;         /* this leadership has logged that calls wait */
    wire_time asked;         /* the last question; 0: none yet */
    wire_time ordered;       /* the last USE of this leadership; 0: none yet */
    wire_time ask_at;        /* the leader's next question without a call */
    struct smr_quest_answer answers[WIRE_REPLICA_COUNT_MAX]; /* by replica */
};

void smr_quest_init(struct smr_quest *self, const struct wire_sender *api,
                    const struct smr_config *config, uint64_t known);
/* From now on this replica offers these features. */
void smr_quest_offer(struct smr_quest *self, uint64_t features);
/* A leadership of this replica begins, with that LEADERSHIP. Call it before any call is handed on. */
void smr_quest_lead(struct smr_quest *self, wire_time now, const struct wire_leadership_body *told,
                    struct smr_out *out);
/* This replica does not lead. */
void smr_quest_follow(struct smr_quest *self);
/* Returns true if the group is known to use that feature. Otherwise asks, since an applier that
 * began from a checkpoint has not told its features. */
bool smr_quest_uses(struct smr_quest *self, wire_time now, uint64_t feature, struct smr_out *out);
/* The status for a call that needs these features: OK, take it; BUSY; MALFORMED. */
enum wire_status smr_quest_judge(struct smr_quest *self, wire_time now, uint64_t needs,
                                 struct smr_out *out);
/* The same for an operator's order, which does not wait for a silent replica: after
 * SMR_QUEST_PATIENCE it gets MALFORMED, and the tool says that a replica is down or older. */
enum wire_status smr_quest_judge_order(struct smr_quest *self, wire_time now, uint64_t needs,
                                       struct smr_out *out);
/* The same for a call whose client can do without these features: it also gets MALFORMED if only a
 * silent replica keeps the group from them. */
enum wire_status smr_quest_judge_optional(struct smr_quest *self, wire_time now, uint64_t needs,
                                          struct smr_out *out);
/* FEATURES, from the own acceptor or applier. */
void smr_quest_hear(struct smr_quest *self, wire_time now, const struct wire_message *message,
                    struct smr_out *out);
/* When smr_quest_wake is due, or WIRE_NEVER. */
wire_time smr_quest_deadline(const struct smr_quest *self);
void smr_quest_wake(struct smr_quest *self, wire_time now, struct smr_out *out);

#endif
