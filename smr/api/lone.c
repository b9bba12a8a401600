#include "smr/api/lone.h"

void smr_lone_hear(struct smr_lone *self, wire_time now, const struct wire_client *client,
                   size_t others)
{
    if (now >= self->ends) {
        bool is_recent = now < self->ends + SMR_LONE_PERIOD;
        bool is_lone = is_recent && self->calls >= SMR_LONE_CALLS && !self->is_shared;
        *self =
            (struct smr_lone){.ends = now + SMR_LONE_PERIOD, .client = *client, .is_lone = is_lone};
    }
    struct span first = span_of(self->client.bytes, self->client.size);
    self->calls++;
    self->is_shared |= others > 0 || !span_equal(first, span_of(client->bytes, client->size));
}
