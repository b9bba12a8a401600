/* --prometheus: metrics over HTTP/1.1, answers to GET /metrics and nothing else.
 *
 * Pictures come from a poller at intervals; a scrape gets the newest one at once, so that a dead
 * node never holds a scrape up. */
#include "tools/monitor/live.h"

#include "client/net/link.h"
#include "tools/monitor/poller.h"
#include "tools/monitor/trouble.h"
#include "tools/monitor/view/render.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"
#include "wire/net/http.h"

enum { WAIT_MS = 200 }; /* between looks at whether it is ended and whether a picture came */

static const char *get(void *newest, const char *path, struct wire_writer *body)
{
    struct picture *const *picture = newest;
    if (strcmp(path, "/metrics") != 0) {
        wire_write_text(body, "only /metrics\n");
        return WIRE_HTTP_NOT_FOUND;
    }
    if (*picture == NULL) {
        wire_write_text(body, "no answer from the cluster yet; try again\n");
        return WIRE_HTTP_UNAVAILABLE;
    }
    render_metrics(*picture, body);
    return WIRE_HTTP_OK;
}

/* Returns what keeps the monitor from seeing the cluster, or "". */
static const char *obstacle_of(const struct picture *picture)
{
    bool has_one = picture != NULL && !picture->healthy && picture->troubles[0].kind <= TROUBLE_OTHER_CLUSTER;
    return has_one ? picture->reason : "";
}

/* Such a problem is the monitor's own, so its log has it, too. */
static void log_obstacle(const struct picture *before, const struct picture *now)
{
    if (strcmp(obstacle_of(before), obstacle_of(now)) == 0)
        return;
    if (obstacle_of(now)[0] == '\0')
        wire_say("sees the cluster now");
    else
        wire_warn("%s; %s", now->reason, trouble_remedy(now->troubles[0].kind));
}

int live_prometheus(const struct live_settings *settings, const char *address)
{
    struct picture *picture = NULL;
    struct wire_http http = {.get = get, .context = &picture, .clock = client_clock};
    wire_http_open(&http, "--prometheus", address);
    zactor_t *poller = poller_new(&settings->targets, settings->interval_ms);
    wire_say("metrics at http://%s/metrics", address);
    while (!live_is_ended()) {
        struct poller_news news;
        while (poller_take(poller, &news)) {
            log_obstacle(picture, news.picture);
            picture_free(&picture);
            picture = news.picture;
        }
        wire_http_serve(&http, WAIT_MS);
    }
    poller_destroy(&poller);
    wire_http_close(&http);
    picture_free(&picture);
    return WIRE_EXIT_OK;
}
