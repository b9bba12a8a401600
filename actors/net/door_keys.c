#include "actors/net/door_keys.h"

#include "actors/net/socket.h"
#include "actors/net/warden.h"
#include "actors/os/random.h"
#include "wire/base/figures.h"
#include "wire/net/zmtp_keys.h"

static bool find_right(const struct door_keys *self, const struct wire_key *key,
                       struct wire_listed *listed)
{
    if (!wire_keys_are_own(self->own, key))
        return self->key_list != NULL && key_list_find(self->key_list, key, listed);
    *listed = (struct wire_listed){.right = WIRE_RIGHT_NODE};
    return true;
}

static bool admit(void *self, const struct wire_key *key)
{
    struct wire_listed listed;
    return find_right(self, key, &listed);
}

void door_keys_greet(struct door_keys *self, struct door_client *client)
{
    if (self->own == NULL)
        zmtp_write_hello(ZMTP_ROUTER, &client->tcp.stream.out);
    else
        zmtp_keys_accept(&client->zmtp, self->own, admit, self, &client->tcp.stream.out);
}

bool door_keys_judge(struct door_keys *self, struct door_client *client)
{
    struct wire_listed listed;
    if (client->zmtp.keys == NULL || client->zmtp.stage != ZMTP_OPEN)
        return true;
    bool is_new = client->right == WIRE_RIGHT_KEYLESS;
    if (!find_right(self, zmtp_keys_client(&client->zmtp), &listed) ||
        (!is_new && strcmp(listed.prefix, client->prefix) != 0)) {
        self->revoked++;
        return false;
    }
    client->right = listed.right;
    memcpy(client->prefix, listed.prefix, sizeof client->prefix);
    if (is_new)
        client->salt = random_u64();
    return true;
}

bool door_keys_have_changed(struct door_keys *self, wire_time now)
{
    if (self->own == NULL || self->key_list == NULL)
        return false;
    uint64_t before = self->version;
    self->version = key_list_version(self->key_list);
    self->look_at = now + DOOR_KEYS_LOOK;
    return self->version != before;
}

void door_keys_note_refusal(struct door_keys *self, const struct door_client *client, wire_time now)
{
    static const char *const reasons[] = {
        [ZMTP_PEER_HAS_KEYS] = "it has a key, and this node was started without --keys",
        [ZMTP_PEER_IS_PLAIN] = "it has no key",
        [ZMTP_OTHER_CLUSTER] = "its key file is of another cluster, or from before a rotation",
        [ZMTP_UNLISTED] = "its key is not in the list of clients",
    };
    char host[WIRE_NUMBER_BYTES];
    self->refused++;
    socket_far_number(client->tcp.stream.descriptor, host);
    if (!self->is_for_peers)
        wire_say_gated(&self->gate, now, "refused a client at %s: %s", host,
                       reasons[client->zmtp.refusal]);
    else if (client->zmtp.refusal ==
             ZMTP_UNLISTED) /* peers cause the others while keys are changed */
        warden_say_refused(&self->gate, host);
}

void door_keys_figures(const struct door_keys *self, struct door_client *const *clients,
                       size_t count, struct wire_writer *out)
{
    char text[WIRE_KEYS_TEXT_BYTES];
    uint64_t plain = 0, old = 0;
    if (self->own == NULL)
        return;
    for (size_t i = 0; i < count; i++) {
        if (clients[i] == NULL || clients[i]->zmtp.stage != ZMTP_OPEN)
            continue;
        plain += clients[i]->zmtp.keys == NULL;
        old += clients[i]->zmtp.keys != NULL && zmtp_keys_are_old(&clients[i]->zmtp);
    }
    wire_figure_text(out, "keys.cluster", wire_key_text(&self->own->ways[0].cluster, text));
    if (self->own->count > 1)
        wire_figure_text(out, "keys.old_cluster", wire_key_text(&self->own->ways[1].cluster, text));
    wire_figure_number(out, "keys.pairs", self->own->count);
    wire_figure_number(out, "keys.optional", self->own->is_optional);
    key_list_figures(self->key_list, out);
    wire_figure_number(out, "clients.without_key", plain);
    wire_figure_number(out, "clients.with_old_key", old);
    wire_figure_number(out, "clients.refused_for_keys", self->refused);
    wire_figure_number(out, "clients.closed_as_revoked", self->revoked);
}
