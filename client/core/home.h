/* The cluster that a client belongs to, and what it does when another one answers.
 *
 * A client belongs to the cluster that its user named, or else to the first one that it reaches.
 * Addresses may lead to another cluster later: DNS is late, pods have exchanged addresses, or a new
 * cluster has replaced a lost one. The client never uses such a cluster, with one exception.
 *
 * It follows a cluster into which a backup of its own was restored (wire/cluster/origin.h), but
 * only if its own has served nothing since that restore ended. A cluster that served afterwards has
 * newer data, and the restored one is a mere copy, such as for staging. This rule compares the
 * client's date with that of the restoring host. Pure. */
#ifndef MADKV_CLIENT_HOME_H
#define MADKV_CLIENT_HOME_H

#include "wire/base/types.h"
#include "wire/cluster/origin.h"

/* Before a client follows a restore, its own cluster has this long to answer. */
#define CLIENT_FOLLOW_AFTER (1500 * WIRE_MS)
/* Calls fail once only other clusters have answered for this long. */
#define CLIENT_ASTRAY_AFTER (3 * WIRE_SECOND)

enum { CLIENT_HOME_IDS = 8, CLIENT_HOME_TEXT_BYTES = 192 };

/* A client's cluster, then those that it belonged to before, newest first. 0: none. */
struct client_lineage {
    uint64_t ids[CLIENT_HOME_IDS];
};

struct client_home {
    struct client_lineage lineage; /* ids[0] is the client's cluster */
    bool takes_any;                /* the user lets it join whichever cluster answers */
    wire_time epoch;               /* the date, in microseconds since 1970, at time 0 */
    wire_time served;              /* its cluster served a call that was sent then; -1: never */
    uint64_t other;                /* the other cluster that answered last; 0: none did */
    uint64_t copy;                 /* the last one that was a copy of the client's; 0: none */
    wire_time other_first;         /* when another one first answered after `served` */
    wire_time other_last;          /* when one last did */
    wire_time astray_since;        /* only others have answered since then; WIRE_NEVER: not so */
};

/* cluster: the one that the user expects; 0: the first one. */
void client_home_init(struct client_home *self, uint64_t cluster, bool takes_any);
/* Returns the only cluster that the client may use; 0: it may use any. */
uint64_t client_home_cluster(const struct client_home *self);
/* Returns true if the client may use that cluster. */
bool client_home_admits(const struct client_home *self, uint64_t cluster);
/* Returns true if the client belongs to that cluster, or did before. */
bool client_lineage_has(const struct client_lineage *self, uint64_t cluster);
/* The client belongs to that cluster from now on. */
void client_home_enter(struct client_home *self, uint64_t cluster);

/* A node of the client's cluster has answered anything. */
void client_home_hear(struct client_home *self);
/* Its cluster has served a call. sent: when the call left, since a program may read an answer long
 * after it arrived. */
void client_home_note_served(struct client_home *self, wire_time sent);
/* A node of a cluster that the client does not admit has answered. */
void client_home_meet(struct client_home *self, wire_time now, uint64_t cluster);
/* A manager of the cluster that it met last names that origin. Returns true if the client is to
 * enter that cluster. */
bool client_home_judge(struct client_home *self, wire_time now, struct wire_origin origin);

/* Returns the time since which only other clusters answer; WIRE_NEVER: that is not so. */
wire_time client_home_astray_since(const struct client_home *self, wire_time now);
/* Names the client's cluster and the one that it met last. */
void client_home_explain(const struct client_home *self, char text[CLIENT_HOME_TEXT_BYTES]);

#endif
