#include "tests/unit/keys/talk.h"

struct wire_keys *talk_cluster_keys(size_t pairs)
{
    struct wire_keys *keys = wire_keys_new();
    keys->is_node = true;
    keys->count = pairs;
    for (size_t i = 0; i < pairs; i++) {
        wire_key_pair_make(&keys->ways[i].own);
        keys->ways[i].cluster = keys->ways[i].own.public;
    }
    return keys;
}

struct wire_keys *talk_client_keys(const struct wire_keys *cluster, size_t way)
{
    struct wire_keys *keys = wire_keys_new();
    keys->count = 1;
    wire_key_pair_make(&keys->ways[0].own);
    keys->ways[0].cluster = cluster->ways[way].cluster;
    return keys;
}

static bool admit(void *talk, const struct wire_key *client)
{
    return wire_key_equal(&((struct talk *)talk)->listed, client);
}

void talk_begin(struct talk *self, const struct wire_keys *cluster, const struct wire_keys *client)
{
    *self = (struct talk){.door.zmtp.side = ZMTP_ROUTER};
    zmtp_keys_accept(&self->door.zmtp, cluster, admit, self, &self->door.out);
    if (client == NULL) {
        zmtp_write_hello(ZMTP_DEALER, &self->client.out);
        return;
    }
    self->listed = client->ways[0].own.public;
    zmtp_keys_connect(&self->client.zmtp, client, 0, &self->client.out);
}

static void end_side(struct talk_side *side)
{
    zmtp_keys_end(&side->zmtp);
    wire_writer_free(&side->in);
    wire_writer_free(&side->out);
}

void talk_end(struct talk *self)
{
    end_side(&self->client);
    end_side(&self->door);
}

/* A door stops where its handshake ends, so it takes two NOTHINGs in a row to be through. */
void talk_hear(struct talk_side *side, struct span bytes)
{
    if (bytes.size == 0)
        return;
    wire_write_raw(&side->in, bytes);
    struct span rest = wire_writer_span(&side->in);
    for (int nothings = 0; nothings < 2 && !side->is_closed;) {
        struct wire_message message;
        enum zmtp_event event = zmtp_read(&side->zmtp, &rest, &side->out, &message);
        nothings = event == ZMTP_NOTHING ? nothings + 1 : 0;
        side->is_closed = event == ZMTP_BAD;
        side->malformed += event == ZMTP_MALFORMED;
        if (event != ZMTP_MESSAGE)
            continue;
        side->messages++;
        side->tag = message.request.tag;
        side->bytes = buf_span(message.payload).size;
        wire_message_clear(&message);
    }
    memmove(side->in.data, rest.data, rest.size);
    side->in.size = rest.size;
}

void talk_carry(struct talk_side *from, struct talk_side *to)
{
    talk_hear(to, wire_writer_span(&from->out));
    wire_writer_clear(&from->out);
}

bool talk_shake_hands(struct talk *self)
{
    while (self->client.out.size > 0 || self->door.out.size > 0) {
        talk_carry(&self->client, &self->door);
        talk_carry(&self->door, &self->client);
    }
    return self->client.zmtp.stage == ZMTP_OPEN && self->door.zmtp.stage == ZMTP_OPEN;
}

void talk_say(struct talk_side *side, uint64_t tag, struct span payload)
{
    struct wire_writer room = {0};
    struct wire_message message = {
        .type = WIRE_MESSAGE_REQUEST, .request.tag = tag, .payload = buf_copy(payload)};
    zmtp_send(&side->zmtp, &message, &room, &side->out);
    wire_message_clear(&message);
    wire_writer_free(&room);
}
