/* Backups: an operator's tool reads this replica's state through the API, piece by piece, as a peer
 * does which has lost its own (smr/snapshot/snapshot.h). One tool at a time.
 * Any number of them may follow the log. */
#include "smr/api/api_state.h"

#include <inttypes.h>

#include "wire/cli/words.h"

/* A tool that is silent for this long is gone: a live one asks at least once a second. */
#define SILENCE (3 * WIRE_SECOND)

static bool is_served(const struct api *self, const struct wire_client *client)
{
    const struct wire_client *served = &self->reader.client;
    return served->size == client->size && memcmp(served->bytes, client->bytes, client->size) == 0;
}

/* Returns true if the message is meant for this group, and its sender has that right. */
static bool admits(struct api *self, const struct wire_message *m, enum wire_right right)
{
    bool ours = m->sender.group == self->self.group && m->sender.cluster == self->self.cluster;
    bool is_admitted = ours && wire_right_allows((enum wire_right)m->client.right, right);
    self->counters.senseless_messages += !is_admitted;
    return is_admitted;
}

void api_ask_snapshot(struct api *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out)
{
    bool busy = now < self->reader.until && !is_served(self, &m->client);
    if (!admits(self, m, WIRE_RIGHT_ADMIN))
        return;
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
                                   .is_backup = m->snapshot_ask.reader == WIRE_READER_BACKUP};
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

/* The log holds the values of all prefixes, so it takes the right that a snapshot takes. */
void api_ask_log(struct api *self, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    if (!admits(self, m, WIRE_RIGHT_ADMIN) || m->sender.incarnation != self->self.incarnation)
        return;
    if (m->log_ask.from != 0 && self->follower != api_connection_of(&m->client)) {
        self->follower = api_connection_of(&m->client);
        smr_audit_notice(&self->audit, now, &m->client, span_text("follows this replica's log"),
                         out);
    }
    struct wire_message *n =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_LOG_ASK, WIRE_ROLE_ACCEPTOR);
    n->log_ask = m->log_ask;
    n->log_ask.caller = m->client;
}

void api_pass_log(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_message *n = smr_out_send(out, SMR_SEND, &self->self, m->type, WIRE_ROLE_CLIENT, 0);
    n->client = m->log.caller;
    n->log = m->log;
    n->log.caller = (struct wire_client){0};
    n->payload = buf_ref(m->payload);
}

void api_note_restore(struct api *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out)
{
    if (!admits(self, m, WIRE_RIGHT_WRITE))
        return;
    wire_writer_clear(&self->scratch);
    wire_write_key(&self->scratch, "restores the prefix ", buf_span(m->payload));
    wire_write_format(
        &self->scratch, "%s from a backup of cluster %016" PRIx64 ", made at @%" PRIu64,
        m->restoring.replaces ? " with --replace" : "", m->restoring.cluster, m->restoring.time_s);
    smr_audit_notice(&self->audit, now, &m->client, wire_writer_span(&self->scratch), out);
    struct wire_message *n =
        smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_ADMIN_DONE, WIRE_ROLE_CLIENT, 0);
    n->client = m->client;
    n->admin_done.outcome = WIRE_ADMIN_DONE;
}
