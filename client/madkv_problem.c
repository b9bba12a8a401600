/* Why the last call on a handle did not end well, in words and as a number. */
#include "client/madkv_inside.h"

#include <stdio.h>

enum madkv_outcome handle_invalid(struct madkv *kv, const char *what)
{
    kv->reason = CLIENT_REASON_NONE; /* madkv_start resets nothing */
    snprintf(kv->problem, sizeof kv->problem, "%s", what);
    return MADKV_INVALID;
}

enum madkv_outcome handle_explain(struct madkv *kv, const struct client_done *done,
                                  const char *refusal)
{
    const char *outcome = wire_kv_is_read(done->op) ? "nothing was read or changed"
                                                    : client_outcome_text(done->outcome);
    kv->reason = done->reason;
    const struct wire_keys *keys = kv->keys != NULL ? kv->keys : wire_keys_default();
    const char *why = done->reason == CLIENT_REASON_KEY
                          ? refusal
                          : client_reason_explain(done->reason, done->result);
    if (done->reason == CLIENT_REASON_DENIED && keys != NULL)
        snprintf(kv->problem, sizeof kv->problem, "the key in '%s' may only read: %s", keys->path,
                 outcome);
    else
        snprintf(kv->problem, sizeof kv->problem, "%s: %s", why, outcome);
    return done->outcome == CLIENT_UNKNOWN ? MADKV_UNKNOWN : MADKV_FAILED;
}

const char *madkv_problem(const struct madkv *kv)
{
    return kv->problem;
}

bool madkv_timed_out(const struct madkv *kv)
{
    return kv->reason == CLIENT_REASON_TIMEOUT || kv->reason == CLIENT_REASON_NO_ROOM;
}

enum madkv_reason madkv_reason(const struct madkv *kv)
{
#define X(name, number, text) MADKV_REASON_##number,
    return (const enum madkv_reason[]){CLIENT_REASONS(X)}[kv->reason];
#undef X
}
