/* Counts what madkv-http does, and serves that in the text format of Prometheus. */
#ifndef MADKV_HTTP_METRICS_H
#define MADKV_HTTP_METRICS_H

#include "client/http/request.h"

struct metrics *metrics_new(void);
void metrics_free(struct metrics **metrics);

/* The request's reply leaves. */
void metrics_count_reply(const struct request *request);
/* A client that renews the request's key holds it until that time of loop_now_ms; 0: no more. */
void metrics_note_held(const struct request *request, int64_t until_ms);
/* Forgets the keys whose time is over. */
void metrics_expire(struct metrics *self, int64_t now_ms);

/* The route. */
void metrics_reply(struct request *request);

#endif
