/* madkv-redis --engine NAME: a stock Redis executes the commands, and the cluster is its log
 * (tools/docs/engines.md). One thread runs all parts:
 *
 *     clients - front - uplink ==link== relay - engine (child, keeper)
 *                                         |        |
 *                                      outboxes  files
 *                                          \     /
 *                                           role - the store
 *
 * Each process has them all, but only the owner's relay and child are at work. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_ENGINE_H
#define MADKV_CLIENT_REDIS_ENGINE_ENGINE_H

#include "client/redis/engine/settings.h"
#include "client/redis/loop/loop.h"

struct engine;

/* Takes over the listeners. The settings outlive it. */
struct engine *engine_new(const struct loop_config *config, const struct engine_settings *settings);
/* Until engine_stop; then it ends its clients' commands and gives the lease back. If it cannot go
 * on, it ends the process with one line. */
void engine_run(struct engine *self);
/* From any thread. */
void engine_stop(struct engine *self);
void engine_free(struct engine **self);

#endif
