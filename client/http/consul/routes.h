/* The routes of --consul_listen: Consul's keys, sessions and transactions of keys.
 *
 *     routes.c       admits a request, or refuses a route that MadKV lacks
 *     parse.c        makes a task of it
 *     query.c        runs the task, blocks, and replies; changes.c wakes it
 *     lanes.c        carries out tasks as transactions
 *     rules.c        decides them, with operations.c and entries.c, on a view.c of record.c's keys
 *
 * Consul's clients retry only the status 500. So each failure of the cluster has that status, and
 * the header MadKV-Outcome says what became of a write. */
#ifndef MADKV_CONSUL_ROUTES_H
#define MADKV_CONSUL_ROUTES_H

#include "client/http/request.h"

/* As routes_admit. */
void consul_admit(struct request *request, const char *method, const char *path);

#endif
