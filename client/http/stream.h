/* A reply of server-sent events (the HTML standard, section 9.2).
 *
 * The stream asks its owner for events only when the socket has taken all earlier ones. So a slow
 * reader holds one batch here, and the owner's news wait in the library. */
#ifndef MADKV_HTTP_STREAM_H
#define MADKV_HTTP_STREAM_H

#include "client/http/request.h"

/* Makes the request's stream. `fill` gets request->owner, and adds the events that it has now. An
 * owner with news calls request_wake. */
void stream_new(struct request *request, void (*fill)(void *owner));
/* Replies with the stream, unless it has done so. Events wait until then. */
void stream_open(struct request *request);
/* Frees the data. id: NULL for none. Returns true while the batch has room for more. If the event
 * finds no room in the buffers, the stream fails instead. */
bool stream_add(struct request *request, const char *name, const char *id, json_t *data);
/* Adds a comment, which is no event. id: NULL, or where the client is to resume. */
void stream_note(struct request *request, const char *comment, const char *id);
/* Adds a last event, "failed". If the request has no stream, it refuses the request. */
void stream_fail(struct request *request, enum refusal why, const char *message);
/* Ends the stream behind its events, and calls `fill` no more. */
void stream_end(struct request *request);
bool stream_has_ended(const struct request *request);
/* Sends a comment if the stream has long been silent, so that both ends notice a dead connection.
 */
void stream_keep_alive(struct request *request, int64_t now_ms);
void stream_free(struct request *request);

#endif
