/* Blocking questions of other programs: a server's to the managers, a monitor's to anybody. The
 * thread that calls does all the work and is blocked meanwhile. */
#ifndef MADKV_CLIENT_ASK_H
#define MADKV_CLIENT_ASK_H

#include "client/core/managers.h"
#include "wire/base/address.h"
#include "wire/base/error.h"
#include "wire/log/message.h"
#include "wire/cluster/shape.h"

/* Asks the managers, wherever their leader is, again and again until there is an answer or
 * timeout_ms are over (below 0: for ever). kind: WIRE_CALL_READ, or WIRE_CALL_PLAIN for a command
 * that may be applied more than once. `count` addresses, of some managers or all, in any order.
 * WIRE_OK: the answer was appended. WIRE_MALFORMED: they do not know this call. WIRE_FAILED: no
 * answer in time; a PLAIN command may have been applied, or may yet be. Says once on stderr that it
 * has to wait, and once when that is over. */
enum wire_error client_ask(const char *const *addresses, size_t count, enum wire_call_kind kind,
                           struct span body, int64_t timeout_ms, struct wire_writer *answer);

/* After this thread's last question to the managers ended with WIRE_FAILED: a line that says why they refused its key.
 * NULL: they were silent. A question without a time-out waits until they take the key. */
const char *client_ask_refusal(void);

/* Asks the managers for the cluster's present map, likewise; without a word on stderr unless `aloud`. WIRE_OK: *verdict and
 * *map are set, and wire_map_free *map. WIRE_FAILED: no answer in time. WIRE_MALFORMED: they know no such question, so they
 * are no managers. WIRE_DAMAGED: their answer does not decode. */
enum wire_error client_read_map(const char *const *addresses, size_t count, bool aloud, int64_t timeout_ms,
                                enum wire_map_verdict *verdict, struct wire_map *map);
/* Likewise for the whole shape; wire_shape_free it. Of managers that know no SHAPE it is the founded one, without seats. */
enum wire_error client_read_shape(const char *const *addresses, size_t count, bool aloud, int64_t timeout_ms,
                                  enum wire_map_verdict *verdict, struct wire_shape *shape);

/* Likewise for their plan for a partition of that cluster. WIRE_MALFORMED: they are of a version that has none.
 * WIRE_NOT_FOUND: they know no such partition. WIRE_DAMAGED: as above. *plan is set only with WIRE_OK. */
enum wire_error client_read_plan(const char *const *addresses, size_t count, uint64_t cluster, uint32_t partition,
                                 int64_t timeout_ms, struct wire_plan *plan);

/* Likewise for the founded replicas that were moved to other machines; wire_seats_free them. Managers of a version that
 * moves none answer WIRE_OK and none. */
enum wire_error client_read_moves(const char *const *addresses, size_t count, int64_t timeout_ms, struct wire_seats *seats);

/* What one asked for its status said. */
struct client_status {
    enum wire_error error;      /* WIRE_OK, or WIRE_FAILED: no answer in time */
    struct wire_sender sender;  /* of OK: who it is */
    struct wire_writer figures; /* of OK: wire/base/figures.h; the caller frees it */
    const char *refusal;        /* of FAILED: why the node turned the key down; NULL: it was silent */
};

/* The cluster of the node that answered. 0: none did, or it is a manager that named none. */
uint64_t client_status_cluster(const struct client_status *status);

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
/* From now on its questions also make each leader order an empty command (smr/api/api_health.c). */
void client_asker_want_proof(struct client_asker *self);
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
/* Completes a list of *count managers and puts it in the order of their replicas, by what they have answered. True: it has
 * changed. It stays as it is if they are of several clusters, or leave a manager without an address. */
bool client_order_managers(struct wire_address managers[WIRE_REPLICA_COUNT_MAX], size_t *count,
                           const struct client_status *answers);
/* Asks all places of the list for their status, and notes the answers in it. */
void client_find_managers(struct client_managers *list, int64_t timeout_ms);
/* Who answers at that address within timeout_ms. False: no node does; at once if nothing listens there. */
bool client_who_is(const char *address, int64_t timeout_ms, struct wire_sender *found);
/* Asks one: WIRE_OK and the figures appended, or WIRE_FAILED. */
enum wire_error client_status(const char *address, int64_t timeout_ms, struct wire_writer *figures);

#endif
