/* A cluster in this process: a manager and the replicas of one partition, in memory, with the roles
 * that also serve. Programs reach it through bad weather only. */
#ifndef MADKV_TESTS_ADMIN_WORLD_H
#define MADKV_TESTS_ADMIN_WORLD_H

#include "tests/unit/admin/weather.h"
#include "wire/base/limits.h"

#define WORLD_CLUSTER 99

struct world;

/* rf: replicas of the partition. */
struct world *world_start(uint8_t rf);
void world_stop(struct world **self_p);

/* The first server goes on as a new process would, with what is in its log and checkpoint. */
void world_restart_server(struct world *self);
/* The last server is gone for good. */
void world_lose_server(struct world *self);

struct weather *world_weather(struct world *self);
/* For --manager_addrs. */
const char *world_managers(const struct world *self);
/* A figure of a server's STATUS, past the weather; 0: it has none of that name. */
uint64_t world_figure(const struct world *self, int replica, const char *name);
/* Whether that server says that it leads the partition. */
bool world_leads(const struct world *self, int replica);

#endif
