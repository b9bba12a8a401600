/* Backups: an operator's tool reads this replica's state through the API, piece by piece, as a peer
 * does which has lost its own (smr/snapshot/snapshot.h). One tool at a time. */
#include "smr/api/api_state.h"

/* A tool that is silent for this long is gone: a live one asks at least once a second. */
#define SILENCE (3 * WIRE_SECOND)

static bool is_served(const struct api *self, const struct wire_client *client)
{
    const struct wire_client *served = &self->reader.client;
    return served->size == client->size && memcmp(served->bytes, client->bytes, client->size) == 0;
}

void api_ask_snapshot(struct api *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out)
{
    bool ours = m->sender.group == self->self.group && m->sender.cluster == self->self.cluster;
    bool busy = now < self->reader.until && !is_served(self, &m->client);
    if (!ours || !wire_right_allows((enum wire_right)m->client.right, WIRE_RIGHT_ADMIN)) {
        self->counters.senseless_messages++;
        return;
    }
    if (busy) {
        struct wire_message *n = smr_out_send(out, SMR_SEND, &self->self,
                                              WIRE_MESSAGE_SNAPSHOT_DENIED, WIRE_ROLE_CLIENT, 0);
        n->client = m->client;
        n->snapshot_denied = (struct wire_snapshot_denied_body){
            .peer = self->self.replica, .snapshot = m->snapshot_ask.snapshot, .busy = true};
        return;
    }
    if (!is_served(self, &m->client) && m->snapshot_ask.snapshot != WIRE_SNAPSHOT_PROBE)
        smr_audit_order(&self->audit, now, &m->client, span_text("reads all data of this replica"),
                        out);
    self->reader = (struct reader){.client = m->client,
                                   .until = now + SILENCE,
                                   .is_backup = m->snapshot_ask.from == m->snapshot_ask.snapshot};
    struct wire_message *n =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_SNAPSHOT_ASK, WIRE_ROLE_STREAMER);
    n->snapshot_ask = m->snapshot_ask;
    n->payload = buf_ref(m->payload);
}

/* The tool recognises a stale piece by itself. */
void api_pass_snapshot(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_message *n = smr_out_send(out, SMR_SEND, &self->self, m->type, WIRE_ROLE_CLIENT, 0);
    n->client = self->reader.client;
    if (m->type == WIRE_MESSAGE_SNAPSHOT_DENIED) {
        n->snapshot_denied = m->snapshot_denied;
        if (m->snapshot_denied.snapshot == WIRE_SNAPSHOT_PROBE)
            self->reader.until =
                0; /* it reads nothing now, and another new disk may ask the same */
        return;
    }
    n->snapshot = m->snapshot;
    /* The image is a guest's last part, but a backup's first. The silence after a backup is the
     * peers' turn at the streamer. */
    if (m->snapshot.image && m->snapshot.last && !self->reader.is_backup)
        self->reader.until = 0;
    n->payload = buf_ref(m->payload);
}
