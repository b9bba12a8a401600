/* Makes up for commands whose replay may not give the state that they gave at first. Pure.
 *
 *   - SORT ... BY ... ALPHA ... STORE orders equal members of a set by a random hash.
 *   - In a replay, Redis 8 takes a field of a hash for absent if its TTL of that time is over by
 *     now. So HPERSIST, HINCRBY and HSETEX FXX fail, although the field lives on.
 *
 * This reads the append-only file, so it sees the commands of scripts, too. For such commands it
 * builds one script, which writes their keys and fields again with the values that they have. The
 * owner runs it before the cut ends. The file then has those values in a form that replays well. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_AMENDS_H
#define MADKV_CLIENT_REDIS_ENGINE_AMENDS_H

#include "client/redis/engine/rules/scanner.h"
#include "wire/base/pack.h"

/* Zero-initialised, it stands at the beginning of a file. */
struct amends {
    struct scanner scanner;       /* finds the file's commands */
    struct wire_writer command;   /* the current command so far, if it matters */
    unsigned long database;       /* the database that the file has selected */
    bool has_field_ttls;          /* a field may have a TTL; the caller sets it for loaded data */
    struct wire_writer arguments; /* the script's arguments, in Redis' protocol */
    size_t count;                 /* number of those arguments */
};

void amends_free(struct amends *self);
/* Takes the next bytes of the file. */
void amends_take(struct amends *self, struct span bytes);
/* Appends the EVAL for the commands since the last call. Returns false if none needs it. */
bool amends_write(struct amends *self, struct wire_writer *out);

#endif
