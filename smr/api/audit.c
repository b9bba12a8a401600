#include "smr/api/audit.h"

#include <inttypes.h>

#include "wire/auth/caller.h"
#include "wire/cli/words.h"

#define MINUTE (60 * WIRE_SECOND)

static bool may_say(struct smr_audit_rate *rate, wire_time now, const char *what,
                    struct smr_out *out)
{
    if (now >= rate->until)
        *rate = (struct smr_audit_rate){.until = now + MINUTE};
    if (rate->lines == SMR_AUDIT_LINES)
        smr_out_say(out, false,
                    "audit: too many %s; those of the next %" PRId64 " s are not logged", what,
                    (rate->until - now) / WIRE_SECOND);
    return rate->lines++ < SMR_AUDIT_LINES;
}

static void say(const struct smr_audit *self, const struct wire_client *client, struct span deed,
                struct smr_out *out)
{
    const struct wire_caller caller = wire_caller_of(client);
    struct wire_activity doer = {.kind = WIRE_ACTIVITY_CONNECTION};
    wire_caller_describe(&caller, self->admission, &doer);
    const char *name = caller.has_key ? doer.name : "a client";
    smr_out_say(out, false, "audit: %s at %s %.*s", name, doer.address, (int)deed.size,
                (const char *)deed.data);
}

void smr_audit_order(struct smr_audit *self, wire_time now, const struct wire_client *client,
                     struct span deed, struct smr_out *out)
{
    if (may_say(&self->orders, now, "orders", out))
        say(self, client, deed, out);
}

void smr_audit_notice(struct smr_audit *self, wire_time now, const struct wire_client *client,
                      struct span deed, struct smr_out *out)
{
    if (may_say(&self->notices, now, "uses of backups", out))
        say(self, client, deed, out);
}

bool smr_deletes_add(struct smr_deletes *self, wire_time now, const struct smr_review *review)
{
    if (self->count == 0 || now - self->since >= MINUTE)
        *self = (struct smr_deletes){.since = now, .next_line = SMR_BULK_DELETES};
    self->count += review->deletes;
    self->key = review->deleted_key;
    if (self->count < self->next_line)
        return false;
    self->next_line *= 10;
    return true;
}

void smr_audit_deletes(struct smr_audit *self, wire_time now, const struct wire_client *client,
                       const struct smr_deletes *deletes, struct smr_out *out)
{
    const struct wire_activity_key key = wire_activity_key_of(deletes->key);
    struct wire_writer deed = {0};
    if (!may_say(&self->deletes, now, "deletes in bulk", out))
        return;
    wire_write_format(&deed, "has deleted %" PRIu64 " keys within %" PRId64 " s; the latest is ",
                      deletes->count, (now - deletes->since) / WIRE_SECOND + 1);
    wire_activity_key_write(&key, &deed);
    say(self, client, wire_writer_span(&deed), out);
    wire_writer_free(&deed);
}
