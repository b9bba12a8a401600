/* The flags of madkv-redis that concern an engine, and what they come to. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_SETTINGS_H
#define MADKV_CLIENT_REDIS_ENGINE_SETTINGS_H

#include "client/net/service.h"
#include "client/redis/engine/child/program.h"

/* As the command line has them; NULL or 0: not given. */
struct engine_flags {
    const char *name, *listen, *program, *folder, *lease, *import_path, *export_path;
    bool only_forwards;
    uint64_t memory_mb;
    const char *events; /* --notify_keyspace_events */
    bool has_timeout;   /* --timeout */
    bool keeps_all;     /* --no_flush */
};

/* For the program's table of flags. */
#define ENGINE_FLAGS(flags)                                                                        \
    {.name = "engine",                                                                             \
     .argument = "NAME",                                                                           \
     .help = "serve all of Redis: one madkv-redis of this name runs a redis-server, with the "     \
             "cluster as its log, and the others forward to it",                                   \
     .text = &(flags).name},                                                                       \
        {.name = "engine_listen",                                                                  \
         .argument = "ADDRESS",                                                                    \
         .help = "where the others reach this one; without it a free port at the address that "    \
                 "leads to the cluster",                                                           \
         .text = &(flags).listen},                                                                 \
        {.name = "engine_program",                                                                 \
         .argument = "PATH",                                                                       \
         .help = "Redis 7 or later, or Valkey; without it the one on PATH",                        \
         .text = &(flags).program},                                                                \
        {.name = "engine_dir",                                                                     \
         .argument = "PATH",                                                                       \
         .help = "a folder in memory for the engine's temporary files; without it /dev/shm",       \
         .text = &(flags).folder},                                                                 \
        {.name = "engine_memory_mb",                                                               \
         .argument = "MIB",                                                                        \
         .help = "the engine refuses writes beyond it; 0: what fits this host, its cgroup and "    \
                 "--engine_dir",                                                                   \
         .number = &(flags).memory_mb,                                                             \
         .max = 1 << 30},                                                                          \
        {.name = "engine_forward_only",                                                            \
         .help = "never become the owner; this host then needs no Redis",                          \
         .on = &(flags).only_forwards},                                                            \
        {.name = "engine_import",                                                                  \
         .argument = "PATH",                                                                       \
         .help = "fill an engine that has had no write from this export, RDB file, or "            \
                 "append-only file or folder, and end",                                            \
         .text = &(flags).import_path},                                                            \
        {.name = "engine_export",                                                                  \
         .argument = "FOLDER",                                                                     \
         .help = "write the engine's data there, as files that Redis loads, and end",              \
         .text = &(flags).export_path},                                                            \
    {                                                                                              \
        .name = "engine_lease", .argument = "SECONDS",                                             \
        .help = "another madkv-redis takes over so long after the owner died; without it 2",       \
        .text = &(flags).lease                                                                     \
    }

#define ENGINE_TESTING                                                                             \
    "MADKV_ENGINE_SNAPSHOT_BYTES: a longer log gets a snapshot (32 MiB)\n"                         \
    "MADKV_ENGINE_KEEP_MS: records stay so long after a snapshot has replaced them (60000)"

struct engine_settings {
    const char *name;                      /* of the engine; NULL: the plain mode */
    const char *import_path, *export_path; /* with one of them the process does not serve */
    bool only_forwards;                    /* it needs no program and no folder */
    struct program program;                /* that an owner starts */
    char folder[PATH_MAX];                 /* absolute */
    uint64_t memory_bytes;                 /* limit of the engine */
    uint64_t memory_bytes_max;             /* see struct child_config */
    size_t string_bytes;                   /* likewise */
    size_t buffer_bytes;                   /* for clients, in this process and again in Redis */
    size_t command_bytes;                  /* see struct relay_config */
    const char *events;                    /* notify-keyspace-events */
    bool waits_for_store;                  /* see front_new */
    wire_time lease;                       /* see struct role_config */
    uint64_t snapshot_bytes;               /* likewise */
    uint64_t folder_bytes;                 /* likewise */
    wire_time keep_time;                   /* likewise */
    int listener;                          /* for links */
    char address[WIRE_ADDRESS_TEXT_MAX];   /* where others reach it */
};

/* Checks the flags, and finds the program. Ends the process with one line if anything is wrong. */
void engine_settings_take(struct engine_settings *self, const struct engine_flags *flags,
                          const struct wire_program *program);
/* Opens the listener; likewise. */
void engine_settings_listen(struct engine_settings *self, const struct engine_flags *flags,
                            const struct client_service *service);

#endif
