/* Where a service is, as a program was told: its managers, or the servers of one that has none. */
#ifndef MADKV_CLIENT_SERVICE_H
#define MADKV_CLIENT_SERVICE_H

#include "client/core/core.h"
#include "client/core/sender.h"
#include "wire/cli/flags.h"

/* It points into itself, so it must not be copied or moved. */
struct client_service {
    size_t count;                                          /* how many addresses */
    struct wire_address addresses[WIRE_REPLICA_COUNT_MAX]; /* as given */
    const char *texts[WIRE_REPLICA_COUNT_MAX];             /* the same, as strings */
    struct client_core_config core;                        /* the same, as managers or servers */
    char bad_part[WIRE_ADDRESS_TEXT_MAX]; /* the bad address, if the list was refused */
};

/* Parses the list `managers`, or `servers` if `managers` is NULL. The list may be empty. Returns
 * NULL, or what was expected in place of bad_part. */
const char *client_service_parse(struct client_service *self, const char *managers,
                                 const char *servers);

/* Likewise of the flags --manager_addrs and --server_addrs. Ends the program unless exactly one of
 * them is given, with at least one address. noun: the program's word for an address. */
void client_service_take(struct client_service *self, const struct wire_program *program,
                         const char *managers, const char *servers, const char *noun);

/* Parses the cluster that a user expects into `core`: an id as `status` shows it, "any", or "" for
 * the first one that answers. Returns false if the text is none of these. */
bool client_service_parse_cluster(struct client_core_config *core, const char *text);
#define CLIENT_CLUSTER_EXPECTED "the 16 hex digits that `madkv-admin status` shows, or any"

/* What --cluster said; NULL: nothing. client_service_take passes it on in MADKV_CLUSTER. */
extern const char *client_service_cluster;

/* Opens a tool's handle (cluster.h) that shares the cluster and the topology of a library's handle. */
struct madkv;
struct client_cluster *client_service_open_cluster(const struct madkv *kv);
/* Returns the addresses that a handle was given. */
const struct client_service *client_service_of(const struct madkv *kv);
/* Fills in the servers of a service without managers, which may be of any partition. */
void client_service_nodes(const struct client_core_config *service, uint64_t cluster,
                          struct client_node *nodes);

/* Makes a handle without managers call that partition instead of partition 0, and lets its scans
 * return that partition's keys alone. No call may be in flight. */
void client_service_call_partition(struct madkv *kv, uint32_t partition);

/* For the message of a program that got no addresses. */
#define CLIENT_MANAGERS_EXPECTED "the managers' addresses, here or in MADKV_MANAGER_ADDRS"

/* Those two and --cluster, for a program's table of flags. */
#define CLIENT_SERVICE_FLAGS(managers, servers)                                                    \
    {.name = "manager_addrs",                                                                      \
     .variable = "MADKV_MANAGER_ADDRS",                                                            \
     .choice = 1,                                                                                  \
     .argument = "ADDRESSES",                                                                      \
     .help = "host:port of the managers, comma-separated; one that is up leads to the rest",       \
     .text = (managers)},                                                                          \
        {.name = "server_addrs",                                                                   \
         .choice = 1,                                                                              \
         .argument = "ADDRESSES",                                                                  \
         .help = "instead: the servers of a service that has no managers; if they are one "        \
                 "partition of several, scans that need another one fail",                         \
         .text = (servers)},                                                                       \
        CLIENT_CLUSTER_FLAG

#define CLIENT_CLUSTER_FLAG                                                                        \
    {.name = "cluster",                                                                            \
     .variable = "MADKV_CLUSTER",                                                                  \
     .argument = "ID|any",                                                                         \
     .help = "use only the cluster with this id, or any; by default the first that answers",       \
     .text = &client_service_cluster}

#endif
