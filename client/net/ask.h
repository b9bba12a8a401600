/* Questions and orders to single nodes, by address. They block the calling thread. Calls that a whole group answers go
 * through cluster.h. */
#ifndef MADKV_CLIENT_ASK_H
#define MADKV_CLIENT_ASK_H

#include "client/core/managers.h"
#include "client/core/sender.h"
#include "wire/base/address.h"
#include "wire/base/error.h"
#include "wire/log/message.h"
#include "wire/cluster/shape.h"

#define CLIENT_ASKED_AT_ONCE 256 /* more nodes are asked in lots, each with its own timeout and new connections */

/* What one asked for its status said. */
struct client_status {
    enum wire_error error;      /* WIRE_OK, or WIRE_FAILED: no answer in time */
    struct wire_sender sender;  /* of OK: who it is */
    struct wire_writer figures; /* of OK: wire/base/figures.h; the caller frees it */
    const char *refusal;        /* of FAILED: why the node turned the key down; NULL: it was silent */
};

/* The cluster of the node that answered. 0: none did, or it is a manager that named none. */
uint64_t client_status_cluster(const struct client_status *status);
/* Returns true if that very node has answered, at its port for clients. */
bool client_status_is_of(const struct client_status *status, struct client_node node);
/* These read its figures. They also take NULL, or the status of a silent node. */
bool status_has(const struct client_status *status, const char *name);
uint64_t status_number(const struct client_status *status, const char *name, uint64_t otherwise);
/* Returns an empty span if the node has no text of that name. */
struct span status_text(const struct client_status *status, const char *name);
/* Returns the last slot that the node has applied, or 0. */
uint64_t status_applied(const struct client_status *status);
bool status_leads(const struct client_status *status);

/* An operator's order to one replica (ADMIN). */
struct client_order {
    const char *address; /* of that replica's clients */
    uint64_t cluster;    /* whom it is meant for, so that nobody else obeys; 0: any cluster */
    uint32_t group;      /* likewise the group */
    enum wire_admin_action action; /* what */
    wire_replica replica;          /* of MOVE_LEADER: to whom */
};
/* WIRE_OK: it answered, and *outcome says what. WIRE_FAILED: no answer within timeout_ms; the order
 * may have been carried out or may yet be. */
enum wire_error client_give_order(const struct client_order *order, int64_t timeout_ms,
                                  enum wire_admin_outcome *outcome);

/* Asks the same addresses again and again over connections that it keeps. */
struct client_asker;
struct client_asker *client_asker_new(const char *const *addresses, size_t count);
void client_asker_free(struct client_asker **asker);
/* From now on its questions have these bits: WIRE_STATUS_PROVE, WIRE_STATUS_ACTIVITY. */
void client_asker_want(struct client_asker *self, uint64_t bits);
/* The wrong node has answered at that address: the next round connects afresh. */
void client_asker_hang_up(struct client_asker *self, const char *address);
/* One round: asks everybody and waits until all have answered or timeout_ms are over. Who could not
 * be connected to in an earlier round is not waited for. results: as below. */
void client_asker_round(struct client_asker *self, int64_t timeout_ms,
                        struct client_status *results);

/* The same once: asks every address at once and waits until all have answered or timeout_ms are
 * over. results: one for each address, zero or with writers to be used again. */
void client_status_many(const char *const *addresses, size_t count, int64_t timeout_ms,
                        struct client_status *results);
/* Likewise, but a node counts as silent if another one answers at its address. */
void client_status_of(const struct client_node *nodes, size_t count, int64_t timeout_ms, struct client_status *results);
/* What managers say of the way back. An older program names no release, also while the cluster goes back. */
struct client_way_back {
    const char *release;    /* the oldest to which one of them keeps it open, or NULL */
    size_t answered, alike; /* how many have answered, and how many of those run this program */
};
struct client_way_back client_ask_way_back(const struct client_node *managers, size_t count, int64_t timeout_ms);
/* Asks all places of the list for their status, and notes the answers in it. */
void client_find_managers(struct client_managers *list, int64_t timeout_ms);
/* Who answers at that address within timeout_ms. False: no node does; at once if nothing listens there. */
bool client_who_is(const char *address, int64_t timeout_ms, struct wire_sender *found);
/* Asks one: WIRE_OK and the figures appended, or WIRE_FAILED. */
enum wire_error client_status(const char *address, int64_t timeout_ms, struct wire_writer *figures);

#endif
