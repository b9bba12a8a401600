/* The route of watches. Each event of madkv_watch becomes a server-sent event, whose id is the
 * resume token behind it.
 *
 * The status waits until the watch stands, so that it misses no later write. But a browser's
 * EventSource gives up for good on any status but 200, also on a proxy's time-out. So a valid watch
 * always gets its stream in the end, and if it cannot begin, that stream fails at once.
 *
 * Programs may take any unknown event for a change. So an outage, and the place of a quiet watch,
 * stand in comments, unless the request asks for events. */
#ifndef MADKV_HTTP_WATCH_H
#define MADKV_HTTP_WATCH_H

#include "client/http/request.h"

void watch_begin(struct request *request);

#endif
