/* The order to prefer a leader (smr/proposer/prefer.c). Unlike other orders it must outlive this
 * leader, so it becomes a command of the log. */
#include "smr/api/api_state.h"

#include "wire/log/feature.h"

enum wire_admin_outcome api_judge_preference(struct api *self, wire_time now, wire_replica replica,
                                             struct smr_out *out)
{
    if (self->protocol == WIRE_PROTOCOL_CHAIN ||
        (replica >= self->quest.replica_count && replica != WIRE_NO_REPLICA))
        return WIRE_ADMIN_UNFIT;
    switch (smr_quest_judge_order(&self->quest, now, WIRE_FEATURE_PREFER, out)) {
    case WIRE_STATUS_OK:
        return WIRE_ADMIN_DONE;
    case WIRE_STATUS_BUSY:
        return WIRE_ADMIN_BUSY;
    default:
        return WIRE_ADMIN_UNKNOWN;
    }
}

void api_order_preference(struct api *self, wire_time now, wire_replica replica,
                          struct smr_out *out)
{
    struct wire_command command = {.kind = WIRE_CALL_PREFER,
                                   .tag =
                                       api_tag(API_OWNER_PREFERENCE, (uint32_t)self->order.tag, 0),
                                   .number = replica == WIRE_NO_REPLICA ? 0 : replica + 1u};
    api_submit(self, now, &command, out);
}

void api_finish_preference(struct api *self, const struct api_result *result, struct smr_out *out)
{
    enum wire_status status = result->body.status;
    if (self->order.open && (uint32_t)self->order.tag == result->body.tag >> 32)
        api_end_order(self,
                      status == WIRE_STATUS_OK           ? WIRE_ADMIN_DONE
                      : status == WIRE_STATUS_NOT_LEADER ? WIRE_ADMIN_NOT_LEADER
                                                         : WIRE_ADMIN_FAILED,
                      out);
    else
        self->counters.results_unclaimed++;
}
