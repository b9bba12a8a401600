#include "manager/restores.h"

static enum wire_restore_verdict begin(struct wire_restore_lock *lock,
                                       const struct wire_shape *shape,
                                       const struct wire_restore_call *call)
{
    if (lock->backup != 0)
        return lock->backup == call->backup ? WIRE_RESTORE_OK : WIRE_RESTORE_OTHER;
    if (call->turn != lock->turn)
        return WIRE_RESTORE_STALE;
    if (wire_shape_is_moving(shape))
        return WIRE_RESTORE_MOVING;
    *lock = (struct wire_restore_lock){.turn = lock->turn + 1, .backup = call->backup};
    return WIRE_RESTORE_OK;
}

static enum wire_restore_verdict end(struct wire_restore_lock *lock, uint64_t turn)
{
    if (turn != lock->turn)
        return WIRE_RESTORE_STALE;
    lock->backup = 0;
    return WIRE_RESTORE_OK;
}

struct wire_restore_answer restores_run(struct wire_restore_lock *lock,
                                        const struct wire_shape *shape,
                                        const struct wire_restore_call *call)
{
    enum wire_restore_verdict verdict = WIRE_RESTORE_OK;
    if (call->op == WIRE_RESTORE_BEGIN)
        verdict = begin(lock, shape, call);
    else if (call->op == WIRE_RESTORE_END)
        verdict = end(lock, call->turn);
    return (struct wire_restore_answer){.verdict = verdict, .lock = *lock};
}

bool restores_exclude(const struct wire_restore_lock *lock, const struct wire_shape *shape,
                      const struct wire_shape_call *order)
{
    return lock->backup != 0 && order->partitions != 0 &&
           order->partitions != shape->wished_partitions;
}

void restores_note_origin(struct wire_origin *origin, const struct wire_origin *told)
{
    if (origin->cluster != told->cluster)
        *origin = *told;
}

void restores_encode(const struct wire_restore_lock *lock, const struct wire_origin *origin,
                     struct wire_writer *out)
{
    if (origin->cluster != 0)
        wire_origin_encode(origin, out);
    if (lock->turn == 0)
        return;
    wire_write_nil(out);
    wire_write_uint(out, lock->turn);
    wire_write_uint(out, lock->backup);
}

struct wire_restore_lock restores_read(struct wire_reader *in, struct wire_origin *origin)
{
    struct wire_restore_lock lock = {0};
    *origin = wire_origin_read(in);
    if (wire_read_nil(in)) {
        lock.turn = wire_read_uint(in, UINT64_MAX);
        lock.backup = wire_read_uint(in, UINT64_MAX);
    }
    return lock;
}
