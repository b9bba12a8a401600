/* The engine as a child process of its owner: its files, its settings, and a control connection
 * that pings it and asks for its state. It carries out what the role (role.h) asks for, and tells
 * the role what happens. One thread.
 *
 * Functions that return a text return NULL, or a line that says what failed and how to mend it. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_CHILD_H
#define MADKV_CLIENT_REDIS_ENGINE_CHILD_H

#include "client/redis/engine/child/info.h"
#include "client/redis/engine/child/program.h"
#include "client/redis/engine/rules/role.h"

struct child_config {
    const char *name;          /* of the engine, for lines */
    struct program program;    /* that is started */
    const char *parent;        /* of its folder: an absolute path; "" if it never runs */
    uint64_t memory_bytes;     /* beyond these it refuses writes; 0: no limit */
    uint64_t memory_bytes_max; /* changes that take the data beyond these are undone; 0: no limit */
    size_t reply_bytes;        /* that it keeps for one connection */
    size_t clients_bytes; /* of all connections; beyond these it closes the largest; 0: no limit */
    size_t string_bytes;  /* of the longest string that it takes; 0: Redis' own limit */
    const char *events;   /* notify-keyspace-events */
};

struct child;

/* The config outlives it. No process runs yet. */
struct child *child_new(const struct child_config *config);
void child_free(struct child **self);
/* Is readable when child_work has work. */
int child_descriptor(const struct child *self);
/* Tells the role what has happened. */
void child_work(struct child *self, struct role *role, wire_time now, bool is_readable);
/* Returns when child_work is due in any case. */
wire_time child_deadline(const struct child *self);

/* These do what struct role_host says. */
const char *child_prepare(struct child *self);
const char *child_append(struct child *self, enum role_file file, struct span bytes);
const char *child_start(struct child *self);
void child_stop(struct child *self);
uint64_t child_log_size(const struct child *self);
const char *child_read(struct child *self, enum role_file file, uint64_t offset, uint8_t *to,
                       size_t size);
void child_ping(struct child *self, bool rewrites);

/* An import has no role. It calls these after child_prepare, in this order. */
/* Returns a new descriptor of an empty folder, or -1 with errno. The caller puts the files for the
 * engine there, and their manifest as FOLDER_LIST. */
int child_begin_import(struct child *self);
/* Starts the engine, and waits until it has loaded its files, or its data exceed memory_bytes_max. */
const char *child_load(struct child *self, struct info *info);
/* Waits for a snapshot and its trial, and ends the engine. child_read can read the snapshot. */
const char *child_save(struct child *self, uint64_t *size);

/* Opens a connection to the engine. Returns a descriptor that never blocks, or -1 with errno. */
int child_connect(const struct child *self);

#endif
