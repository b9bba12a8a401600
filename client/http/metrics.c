#include "client/http/metrics.h"

#include <inttypes.h>
#include <search.h>
#include <stdlib.h>

#include "client/http/hold.h"
#include "client/http/routes.h"
#include "wire/base/hash.h"
#include "wire/cli/words.h"

enum { HELD_MAX = 100000 }; /* further keys are not counted */

enum outcome { APPLIED, NOT_APPLIED, UNKNOWN, OUTCOMES };
static const char *const OUTCOME_NAMES[OUTCOMES] = {"applied", "not_applied", "unknown"};

struct replies {
    const struct route *route; /* NULL: the requests were refused before they had one */
    unsigned status;           /* of HTTP */
    uint64_t count;            /* how many */
};

struct held {
    uint64_t key_hash;     /* of a lock's or lease's key */
    int64_t until_ms;      /* its deadline */
    LIST_ENTRY(held) link; /* in metrics->held */
};

struct metrics {
    struct replies *replies;   /* each route and status that has occurred; owned */
    size_t reply_kinds;        /* how many */
    uint64_t writes[OUTCOMES]; /* replies of the routes that may write */
    LIST_HEAD(, held) held;    /* the keys that clients renew; owned */
    void *held_tree;           /* the same, as a tree of tsearch */
    size_t held_count;         /* how many */
};

struct metrics *metrics_new(void)
{
    return wire_calloc(1, sizeof(struct metrics));
}

void metrics_free(struct metrics **metrics)
{
    metrics_expire(*metrics, INT64_MAX);
    free((*metrics)->replies);
    free(*metrics);
    *metrics = NULL;
}

static enum outcome outcome_of(unsigned status)
{
    if (status == MHD_HTTP_OK || status == refusal_status(REFUSAL_RESULTS_LOST))
        return APPLIED;
    return status == refusal_status(REFUSAL_UNKNOWN) ? UNKNOWN : NOT_APPLIED;
}

void metrics_count_reply(const struct request *request)
{
    struct metrics *self = request->front->metrics;
    const struct route *route = request->route;
    size_t i = 0;
    while (i < self->reply_kinds &&
           (self->replies[i].route != route || self->replies[i].status != request->status))
        i++;
    if (i == self->reply_kinds) {
        self->replies = wire_realloc(self->replies, ++self->reply_kinds * sizeof *self->replies);
        self->replies[i] = (struct replies){route, request->status, 0};
    }
    self->replies[i].count++;
    if (route != NULL && request->stream == NULL && !request->is_consul &&
        strcmp(route->method, "GET") != 0 && strcmp(route->method, "HEAD") != 0)
        self->writes[outcome_of(request->status)]++;
}

/* --- keys that clients renew ------------------------------------------------------------------ */

static int compare(const void *first, const void *second)
{
    const struct held *a = first, *b = second;
    return (a->key_hash > b->key_hash) - (a->key_hash < b->key_hash);
}

static void forget(struct metrics *self, struct held *one)
{
    tdelete(one, &self->held_tree, compare);
    LIST_REMOVE(one, link);
    self->held_count--;
    free(one);
}

void metrics_note_held(const struct request *request, int64_t until_ms)
{
    struct metrics *self = request->front->metrics;
    const struct held given = {.key_hash = wire_hash(request->key), .until_ms = until_ms};
    struct held **found = tfind(&given, &self->held_tree, compare);
    if (found != NULL)
        forget(self, *found);
    if (until_ms == 0 || self->held_count == HELD_MAX)
        return;
    struct held *one = wire_alloc(sizeof *one);
    *one = given;
    wire_or_die(tsearch(one, &self->held_tree, compare), sizeof *one);
    LIST_INSERT_HEAD(&self->held, one, link);
    self->held_count++;
}

void metrics_expire(struct metrics *self, int64_t now_ms)
{
    for (struct held *one = LIST_FIRST(&self->held), *next; one != NULL; one = next) {
        next = LIST_NEXT(one, link);
        if (one->until_ms <= now_ms)
            forget(self, one);
    }
}

/* --- the text --------------------------------------------------------------------------------- */

static void write_head(struct wire_writer *out, const char *name, const char *type,
                       const char *help)
{
    wire_write_format(out, "# HELP madkv_http_%s %s\n", name, help);
    wire_write_format(out, "# TYPE madkv_http_%s %s\n", name, type);
}

static void write_gauge(struct wire_writer *out, const char *name, size_t value, const char *help)
{
    write_head(out, name, "gauge", help);
    wire_write_format(out, "madkv_http_%s %zu\n", name, value);
}

void metrics_reply(struct request *request)
{
    const struct front *front = request->front;
    const struct metrics *self = front->metrics;
    struct wire_writer out = {0};
    write_head(&out, "requests_total", "counter", "Requests that have got a status.");
    for (size_t i = 0; i < self->reply_kinds; i++) {
        const struct replies *row = &self->replies[i];
        wire_write_format(
            &out,
            "madkv_http_requests_total{method=\"%s\",route=\"%s\",status=\"%u\"} %" PRIu64 "\n",
            row->route == NULL ? "none" : row->route->method,
            row->route == NULL ? "none" : row->route->path, row->status, row->count);
    }
    write_head(&out, "outcomes_total", "counter", "Writes, transactions and steps of locks.");
    for (size_t i = 0; i < OUTCOMES; i++)
        wire_write_format(&out, "madkv_http_outcomes_total{outcome=\"%s\"} %" PRIu64 "\n",
                          OUTCOME_NAMES[i], self->writes[i]);
    write_head(&out, "held_keys", "gauge", "Locks and leases that clients hold.");
    wire_write_format(&out, "madkv_http_held_keys{by=\"renewal\"} %zu\n", self->held_count);
    wire_write_format(&out, "madkv_http_held_keys{by=\"stream\"} %zu\n", holds_count(front));
    write_gauge(&out, "streams", front->streams, "Open streams of watches, locks and leases.");
    write_gauge(&out, "connections", front->connections, "Connections within --connections.");
    write_gauge(&out, "buffered_bytes", front->buffered, "Bytes in use of --buffer_mb.");
    request_reply_bytes(request, MHD_HTTP_OK, &out, "text/plain; version=0.0.4", false);
}
