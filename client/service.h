/* Where a service is, as a program was told: its managers, or the servers of one that has none. */
#ifndef MADKV_CLIENT_SERVICE_H
#define MADKV_CLIENT_SERVICE_H

#include "client/core.h"
#include "wire/flags.h"

/* It points into itself, so it must stay where it was filled. */
struct client_service {
    size_t count;                                          /* of the addresses */
    struct wire_address addresses[WIRE_REPLICA_COUNT_MAX]; /* by replica */
    const char *texts[WIRE_REPLICA_COUNT_MAX];             /* the same */
    struct client_core_config core;                        /* likewise, as managers or servers */
    char bad_part[WIRE_ADDRESS_TEXT_MAX];                  /* of a list that was refused */
};

/* Takes the list `managers`, or `servers` if that is NULL; it may be empty. Returns NULL, or what
 * was expected in place of bad_part. */
const char *client_service_parse(struct client_service *self, const char *managers,
                                 const char *servers);

/* Likewise of the flags --manager_addrs and --server_addrs. Ends the program unless exactly one of
 * them is given, with at least one address. noun: the program's word for an address. */
void client_service_take(struct client_service *self, const struct wire_program *program,
                         const char *managers, const char *servers, const char *noun);

/* Those two, for a program's table of flags. */
#define CLIENT_SERVICE_FLAGS(managers, servers)                                                    \
    {.name = "manager_addrs",                                                                      \
     .variable = "MADKV_MANAGER_ADDRS",                                                            \
     .choice = 1,                                                                                  \
     .argument = "ADDRESSES",                                                                      \
     .help = "host:port of every manager, comma-separated, in the order of their replica ids",     \
     .text = (managers)},                                                                          \
    {                                                                                              \
        .name = "server_addrs", .choice = 1, .argument = "ADDRESSES",                              \
        .help = "instead: the servers of a service that has no managers", .text = (servers)        \
    }

#endif
