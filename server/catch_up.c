#include "server/catch_up.h"

#include <poll.h>

#include "actors/runtime/actor.h"
#include "client/net/link.h"

enum {
    STATUS_TURNS = 6, /* rounds of STATUS, at most */
    LOOK_MS = 20,     /* between two polls, so that new connections are noticed */
};

/* Asks the peers for their STATUS, and again while one is silent, since a busy machine may answer
 * late. A peer that is down is not waited for again. Skips the own address: nothing listens there
 * yet, so asking it would cost a timeout. */
static void ask_peers(struct joiner *joiner)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX] = {NULL};
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    size_t count = 0;
    size_t answered = 0;
    for (wire_replica i = 0; i < joiner->seats; i++) {
        if (i != joiner->flags.replica)
            addresses[count++] = joiner_peer_address(joiner, i);
    }
    struct client_asker *asker = client_asker_new(addresses, count);
    for (int turn = 0; turn < STATUS_TURNS && answered < count; turn++) {
        client_asker_round(asker, JOIN_STATUS_MS, answers);
        answered = 0;
        for (size_t i = 0; i < count; i++)
            answered += answers[i].error == WIRE_OK;
    }
    client_asker_free(&asker);
    for (size_t i = 0; i < count; i++) {
        struct client_status *peer = &joiner->result.peers[i + (i >= joiner->flags.replica)];
        wire_writer_free(&peer->figures);
        *peer = answers[i];
    }
}

/* One round of events and their effects. links: by replica, or NULL. */
static void work(struct guest *guest, struct client_link *const *links)
{
    struct pollfd polls[WIRE_REPLICA_COUNT_MAX];
    struct smr_out out = {0};
    struct wire_message m;
    nfds_t count = 0;
    if (guest_deadline(guest) <= client_clock())
        guest_wake(guest, client_clock(), &out);
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        while (links[i] != NULL && guest_deadline(guest) != WIRE_NEVER &&
               client_link_next(links[i], &m)) {
            guest_receive(guest, client_clock(), &m, &out);
            wire_message_clear(&m);
        }
    }
    for (size_t i = 0; i < out.count; i++) {
        const struct smr_effect *effect = &out.effects[i];
        if (effect->kind == SMR_SAY)
            actor_say(effect);
        else if (links[effect->to_replica] != NULL) /* the guest repeats a send that is lost */
            client_link_send(links[effect->to_replica], &effect->message);
    }
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        if (links[i] != NULL)
            polls[count++] = client_link_poll(links[i]);
    }
    if (out.count == 0 && guest_deadline(guest) > client_clock())
        poll(polls, count, LOOK_MS);
    smr_out_free(&out);
}

bool server_catch_up(struct joiner *joiner, const struct smr_base *base)
{
    const struct smr_config config = {.timing = smr_timing_default(),
                                      .checkpointing = smr_checkpointing_default()};
    struct client_link *links[WIRE_REPLICA_COUNT_MAX] = {NULL};
    ask_peers(joiner);
    struct guest *guest = guest_new(joiner, base, &config);
    if (guest == NULL)
        return false;
    for (wire_replica i = 0; i < joiner->seats; i++) {
        if (i != joiner->flags.replica)
            links[i] = client_link_open(joiner_peer_address(joiner, i));
    }
    while (guest_deadline(guest) != WIRE_NEVER)
        work(guest, links);
    for (wire_replica i = 0; i < joiner->seats; i++)
        client_link_close(&links[i], 0);
    guest_free(guest);
    return true;
}
