/* The route of watches. Each event of madkv_watch becomes a server-sent event, whose id is the
 * resume token behind it.
 *
 * A browser's EventSource gives up for good on any status but 200. So a valid watch gets its stream
 * at once, and an outage ends the stream, after which the browser comes again. */
#ifndef MADKV_HTTP_WATCH_H
#define MADKV_HTTP_WATCH_H

#include "client/http/request.h"

void watch_begin(struct request *request);

#endif
