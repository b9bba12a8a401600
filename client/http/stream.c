#include "client/http/stream.h"

#include <stdlib.h>
#include <sys/socket.h>

#include "client/http/loop.h"

enum {
    BATCH_BYTES = 4096,
    SILENCE_MS = 10000,
    SOCKET_BYTES = 128 * 1024, /* the kernel would let a slow reader's buffer grow to megabytes */
};

struct stream {
    void (*fill)(void *owner); /* NULL: the stream has ended */
    struct wire_writer batch;  /* events for the socket */
    size_t taken;              /* bytes of the batch that libmicrohttpd has */
    int64_t spoke_ms;          /* when it last took any */
};

static ssize_t read_events(void *argument, uint64_t position, char *buffer, size_t room)
{
    struct request *request = argument;
    struct stream *self = request->stream;
    (void)position;
    if (self->batch.size == 0 && self->fill != NULL)
        self->fill(request->owner);
    if (self->batch.size == 0 && self->fill == NULL)
        return MHD_CONTENT_READER_END_OF_STREAM;
    if (self->batch.size == 0) {
        request_sleep(request);
        return 0;
    }
    const size_t left = self->batch.size - self->taken, size = left < room ? left : room;
    memcpy(buffer, self->batch.data + self->taken, size);
    self->taken += size;
    self->spoke_ms = loop_now_ms();
    if (size == left) {
        wire_writer_free(&self->batch);
        self->taken = 0;
        request_charge(request, 0);
    }
    return (ssize_t)size;
}

static void add_text(struct stream *self, const char *text)
{
    wire_write_raw(&self->batch, span_text(text));
}

void stream_new(struct request *request, void (*fill)(void *owner))
{
    request->stream = wire_alloc(sizeof *request->stream);
    *request->stream = (struct stream){.fill = fill};
    request->front->streams++;
    /* Some clients show the status only once the body has begun. */
    add_text(request->stream, "retry: 1000\n\n");
}

void stream_open(struct request *request)
{
    if (request->reply != NULL)
        return;
    setsockopt(request->descriptor, SOL_SOCKET, SO_SNDBUF, &(int){SOCKET_BYTES}, sizeof(int));
    struct MHD_Response *reply =
        MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, 1024, read_events, request, NULL);
    request_reply(request, MHD_HTTP_OK, reply, "text/event-stream");
    MHD_add_response_header(reply, "Connection", "close");
    MHD_add_response_header(reply, "X-Accel-Buffering",
                            "no"); /* else nginx holds the events back */
}

static void end_block(struct stream *self, const char *id)
{
    if (id != NULL) {
        add_text(self, "\nid: ");
        add_text(self, id);
    }
    add_text(self, "\n\n");
}

void stream_note(struct request *request, const char *comment, const char *id)
{
    add_text(request->stream, comment[0] == '\0' ? ":" : ": ");
    add_text(request->stream, comment);
    end_block(request->stream, id);
    request_wake(request);
}

static void add_event(struct stream *self, const char *name, const char *id, json_t *data)
{
    add_text(self, "event: ");
    add_text(self, name);
    add_text(self, "\ndata: ");
    json_write(data, &self->batch);
    end_block(self, id);
}

bool stream_add(struct request *request, const char *name, const char *id, json_t *data)
{
    struct stream *self = request->stream;
    struct wire_writer kept = {0};
    const size_t before = self->batch.size;
    add_event(self, name, id, data);
    request_wake(request);
    if (request_charge(request, self->batch.size))
        return self->batch.size < BATCH_BYTES;
    wire_write_raw(&kept, span_of(self->batch.data, before));
    wire_writer_free(&self->batch);
    self->batch = kept;
    stream_fail(request, REFUSAL_BUSY, "other requests leave no room in --buffer_mb for an event");
    return false;
}

void stream_fail(struct request *request, enum refusal why, const char *message)
{
    if (request->stream == NULL) {
        request_refuse(request, why, "%s", message);
    } else if (request->stream->fill != NULL) {
        add_event(request->stream, "failed", NULL, refusal_json(why, message));
        stream_end(request);
    }
}

void stream_end(struct request *request)
{
    request->stream->fill = NULL;
    stream_open(request);
    request_wake(request);
}

bool stream_has_ended(const struct request *request)
{
    return request->stream->fill == NULL;
}

void stream_keep_alive(struct request *request, int64_t now_ms)
{
    struct stream *self = request->stream;
    if (self != NULL && request->reply != NULL && request->is_asleep &&
        now_ms - self->spoke_ms >= SILENCE_MS)
        stream_note(request, "", NULL);
}

void stream_free(struct request *request)
{
    if (request->stream == NULL)
        return;
    request->front->streams--;
    wire_writer_free(&request->stream->batch);
    free(request->stream);
    request->stream = NULL;
}
