/* Where a service is, as a program was told: its managers, or the servers of one that has none. */
#ifndef MADKV_CLIENT_SERVICE_H
#define MADKV_CLIENT_SERVICE_H

#include "client/core/core.h"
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

/* Makes a handle without managers call that partition instead of partition 0. No call may be in
 * flight. */
struct madkv;
void client_service_call_partition(struct madkv *kv, uint32_t partition);

/* Those two, for a program's table of flags. */
#define CLIENT_SERVICE_FLAGS(managers, servers)                                                    \
    {.name = "manager_addrs",                                                                      \
     .variable = "MADKV_MANAGER_ADDRS",                                                            \
     .choice = 1,                                                                                  \
     .argument = "ADDRESSES",                                                                      \
     .help = "host:port of the managers, comma-separated; any one that lives is enough",           \
     .text = (managers)},                                                                          \
    {                                                                                              \
        .name = "server_addrs", .choice = 1, .argument = "ADDRESSES",                              \
        .help = "instead: the servers of a service that has no managers; if they are one "         \
                "partition of several, scans lack the other partitions' keys",                     \
        .text = (servers)                                                                          \
    }

#endif
