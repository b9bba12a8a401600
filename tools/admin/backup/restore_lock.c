#include "tools/admin/backup/restore_lock.h"

#include "wire/cli/say.h"

/* Returns NULL, or what went wrong. */
static const char *ask(const struct admin *admin, const struct wire_restore_call *call,
                       wire_time retry_time, struct wire_restore_answer *answer)
{
    struct wire_writer body = {0}, bytes = {0};
    enum wire_call_kind kind = call->op == WIRE_RESTORE_ASK ? WIRE_CALL_READ : WIRE_CALL_PLAIN;
    wire_restore_call_encode(call, &body);
    const char *problem = admin_ask(admin, kind, wire_writer_span(&body), retry_time, &bytes);
    if (problem == NULL && wire_restore_answer_decode(wire_writer_span(&bytes), answer) != WIRE_OK)
        problem = "the managers' answer about restores is malformed";
    wire_writer_free(&body);
    wire_writer_free(&bytes);
    return problem;
}

static bool call_managers(const struct admin *admin, const struct wire_restore_call *call,
                          struct wire_restore_answer *answer)
{
    const char *problem = ask(admin, call, ADMIN_QUEST_TIME, answer);
    if (problem != NULL)
        wire_say("%s", problem);
    return problem == NULL;
}

const char *restore_lock_find_obstacle(const struct admin *admin, uint64_t *turn)
{
    struct wire_restore_answer answer = {0};
    const char *problem =
        ask(admin, &(struct wire_restore_call){.op = WIRE_RESTORE_ASK}, 0, &answer);
    if (problem == admin_unknown_call) /* managers of an older version have no such lock */
        return NULL;
    if (problem == NULL && answer.lock.backup != 0)
        problem = "a restore has not ended, so keys may be missing: let it end, repeat it, or give "
                  "it up with restore --cancel";
    else if (problem == NULL && *turn != RESTORE_ANY_TURN && *turn != answer.lock.turn)
        problem = "a restore ran meanwhile: repeat the command";
    *turn = answer.lock.turn;
    return problem;
}

bool restore_lock_stays_free(const struct admin *admin, uint64_t *turn)
{
    const char *problem = restore_lock_find_obstacle(admin, turn);
    if (problem != NULL)
        wire_say("%s", problem);
    return problem == NULL;
}

bool restore_lock_read(const struct admin *admin, struct wire_restore_lock *lock)
{
    struct wire_restore_answer answer;
    if (!call_managers(admin, &(struct wire_restore_call){.op = WIRE_RESTORE_ASK}, &answer))
        return false;
    *lock = answer.lock;
    return true;
}

bool restore_lock_take(const struct admin *admin, uint64_t backup, struct wire_restore_lock *lock)
{
    static const char *const refusals[WIRE_RESTORE_VERDICTS] = {
        [WIRE_RESTORE_MOVING] = "the number of partitions is changing: restore once that is done",
        [WIRE_RESTORE_OTHER] = ("the restore of another backup is under way, or was interrupted: "
                                "let it end, repeat it, or give it up with --cancel"),
        [WIRE_RESTORE_STALE] = "another restore came meanwhile: repeat the command",
    };
    const struct wire_restore_call call = {
        .op = WIRE_RESTORE_BEGIN, .turn = lock->turn, .backup = backup};
    struct wire_restore_answer answer;
    if (!call_managers(admin, &call, &answer))
        return false;
    if (answer.verdict != WIRE_RESTORE_OK) {
        wire_say("%s", refusals[answer.verdict]);
        return false;
    }
    *lock = answer.lock;
    return true;
}

bool restore_lock_free(const struct admin *admin, const struct wire_restore_lock *lock)
{
    const struct wire_restore_call call = {.op = WIRE_RESTORE_END, .turn = lock->turn};
    struct wire_restore_answer answer;
    return call_managers(admin, &call, &answer);
}
