/* Keeps the data within the memory that a takeover has.
 *
 * Redis checks maxmemory only before a command, so one COPY or one script can take any amount.
 * The owner therefore weighs the data before it commits their changes. INFO would slow each round
 * down, so the owner asks only if the engine has mapped more memory than the data may take. */
#include "client/redis/engine/child/child_inside.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { STATM_DATA_FIELD = 5 }; /* counted from 0: the pages of all private, writable mappings */

void child_watch_memory(struct child *self)
{
    struct ucred engine = {0};
    socklen_t size = sizeof engine;
    char path[32];
    getsockopt(self->run.control.descriptor, SOL_SOCKET, SO_PEERCRED, &engine, &size);
    snprintf(path, sizeof path, "/proc/%d/statm", (int)engine.pid);
    self->run.statm = open(path, O_RDONLY | O_CLOEXEC);
    self->run.loaded_bytes = self->run.info.data_bytes;
}

/* Returns UINT64_MAX if the system does not tell. */
static uint64_t mapped_bytes(const struct child_run *run)
{
    char text[160] = "", *at = text;
    uint64_t pages = 0;
    if (pread(run->statm, text, sizeof text - 1, 0) > 0)
        for (int field = 0; field <= STATM_DATA_FIELD; field++)
            pages = strtoull(at, &at, 10);
    return pages == 0 ? UINT64_MAX : pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* Data that a larger host has written must still be able to shrink here. */
static uint64_t data_bytes_max(const struct child *self)
{
    const uint64_t loaded = self->run.loaded_bytes + self->run.loaded_bytes / 8;
    return loaded > self->config->memory_bytes_max ? loaded : self->config->memory_bytes_max;
}

bool child_must_weigh(struct child *self)
{
    const uint64_t before = self->run.weighed_at;
    self->run.weighed_at = self->run.log.offset + self->run.log.scanned;
    return self->config->memory_bytes_max != 0 && self->run.weighed_at != before &&
           mapped_bytes(&self->run) > data_bytes_max(self);
}

const char *child_check_weight(struct child *self, uint64_t data_bytes)
{
    if (data_bytes <= data_bytes_max(self))
        return NULL;
    return child_fail(self,
                      "the last commands are undone, because they took the data to %" PRIu64
                      " MiB, and a takeover has memory for %" PRIu64
                      "; write less at once, or give madkv-redis more memory",
                      data_bytes >> 20, data_bytes_max(self) >> 20);
}
