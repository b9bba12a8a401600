/* Deletes garbage while the store's disks are full.
 *
 * Full disks refuse the owner's upkeep, which writes the manifest, and they refuse a claim. They
 * take a call that only deletes. So any process deletes what the stored manifest does not need,
 * with that manifest as its guard. The owner notes the deletions later, when it repeats them. */
#include "client/redis/engine/rules/role_inside.h"

#define READ_PAUSE (1 * WIRE_SECOND) /* the pause between two readings of the manifest */

static bool has_garbage(const struct engine_manifest *left)
{
    return left->kept_piece < left->first_piece || left->kept_record < left->first_record;
}

void role_work_on_relief(struct role *self)
{
    struct role_relief *relief = &self->relief;
    struct engine_manifest *left = &relief->left;
    struct calls *calls = self->config.calls;
    if (!self->news.is_full || relief->call != 0 || self->is_ending)
        return;
    relief->deletes = has_garbage(left);
    if (relief->deletes) {
        calls_require(calls, ENGINE_MANIFEST, 0, engine_value_span(&relief->guard));
        for (size_t count = 0; count < WIRE_SMALL_CHECK_KEYS_MAX && has_garbage(left); count++) {
            if (left->kept_piece < left->first_piece)
                calls_delete(calls, ENGINE_PIECE, left->kept_piece++);
            else
                calls_delete(calls, ENGINE_RECORD, left->kept_record++);
        }
    } else if (role_is_due(self, relief->at)) {
        calls_get(calls, ENGINE_MANIFEST, 0);
    } else {
        return;
    }
    relief->call = calls_send(calls, 0);
}

/* A manifest that was read before has no garbage left, unless a call has failed. */
void role_take_relief(struct role *self, struct calls_answer *answer)
{
    struct role_relief *relief = &self->relief;
    struct engine_manifest stored;
    relief->at = self->now + READ_PAUSE;
    if (answer->outcome != CALLS_HELD) {
        *relief = (struct role_relief){.at = relief->at};
        return;
    }
    const struct span value = calls_next(answer);
    if (relief->deletes || span_equal(value, engine_value_span(&relief->guard)) ||
        !engine_manifest_decode(value, &stored))
        return;
    relief->guard = engine_manifest_encode(&stored);
    relief->left = stored;
}
