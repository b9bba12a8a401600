#include "smr/plan.h"

void smr_plan_take(struct wire_plan *plan, const struct wire_plan_body *told, wire_replica own,
                   struct smr_out *out)
{
    bool was_needed = plan->seats == 0 || own < plan->seats;
    if (was_needed && own >= told->seats)
        smr_out_say(out, false,
                    "the group needs this replica no longer: this process can be stopped");
    *plan = (struct wire_plan){.electorate = told->newest,
                               .wish = told->wish,
                               .seats = told->seats,
                               .founders = told->founders};
}

void smr_plan_tell(const struct wire_sender *self, const struct wire_plan *plan,
                   struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, self, WIRE_MESSAGE_PLAN, WIRE_ROLE_PROPOSER);
    m->plan = (struct wire_plan_body){.newest = plan->electorate,
                                      .wish = plan->wish,
                                      .seats = plan->seats,
                                      .founders = plan->founders};
}
