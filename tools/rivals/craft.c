/* craft: the least that a replicated store over Debian's Raft library (libraft, of dqlite) can be,
 * to measure MadKV against. It is no part of MadKV, which has its own consensus.
 *
 *     craft ID COUNT PEER_PORT CLIENT_PORT DIRECTORY        the ports of replica 1; the others
 * follow
 *
 * One thread. Speaks RESP: PING, GET and SET. What arrives in one turn of the loop becomes one
 * entry of the log, and GETs wait for it too, so that they are linearizable. Replica 1 stands for
 * election first, so it leads. */
#include <assert.h>
#include <bsd/sys/tree.h>
#include <raft.h>
#include <raft/uv.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "wire/base/pack.h"

enum {
    ARGUMENTS_MAX = 3,
    STRING_BYTES_MAX = 1 << 20,
    IN_BYTES = 16 * 1024,
    FIRST_ELECTION_MS = 300,
    OTHER_ELECTION_MS = 3000,
    HEARTBEAT_MS = 100,
    SNAPSHOT_ENTRIES = 20000, /* between two snapshots */
    TRAILING_ENTRIES = 2000,  /* kept behind one */
    BACKLOG = 512,
};

/* --- the state: keys and values, and how entries and snapshots spell them --------------------- */

struct record {
    RB_ENTRY(record) link;
    struct wire_writer key, value;
};

static int compare(const struct record *a, const struct record *b)
{
    return span_compare(wire_writer_span(&a->key), wire_writer_span(&b->key));
}

RB_HEAD(records, record);
RB_PROTOTYPE(records, record, link, compare)
RB_GENERATE(records, record, link, compare)

static struct records records = RB_INITIALIZER(&records);

static struct record *find(struct span key)
{
    const struct record wanted = {.key = {.data = (uint8_t *)key.data, .size = key.size}};
    return RB_FIND(records, &records, (struct record *)&wanted);
}

static void put(struct span key, struct span value)
{
    struct record *record = find(key);
    if (record == NULL) {
        record = wire_calloc(1, sizeof *record);
        wire_write_raw(&record->key, key);
        RB_INSERT(records, &records, record);
    }
    wire_writer_clear(&record->value);
    wire_write_raw(&record->value, value);
}

/* Two sizes, key, value. */
static void spell(struct wire_writer *out, struct span key, struct span value)
{
    const uint32_t sizes[] = {(uint32_t)key.size, (uint32_t)value.size};
    wire_write_raw(out, span_of(sizes, sizeof sizes));
    wire_write_raw(out, key);
    wire_write_raw(out, value);
}

/* Zeros are padding. */
static void read_all(const struct raft_buffer *buffer)
{
    const uint8_t *at = buffer->base, *end = at + buffer->len;
    uint32_t sizes[2];
    while ((size_t)(end - at) >= sizeof sizes) {
        memcpy(sizes, at, sizeof sizes);
        if (sizes[0] == 0)
            return;
        at += sizeof sizes;
        put(span_of(at, sizes[0]), span_of(at + sizes[0], sizes[1]));
        at += sizes[0] + sizes[1];
    }
}

/* For the library to free; its sizes are multiples of 8. */
static struct raft_buffer to_buffer(struct wire_writer *text)
{
    struct raft_buffer buffer = {.len = (text->size + 7) / 8 * 8};
    buffer.base = raft_calloc(1, buffer.len);
    assert(buffer.base != NULL);
    memcpy(buffer.base, text->data, text->size);
    wire_writer_free(text);
    return buffer;
}

static int machine_apply(struct raft_fsm *machine, const struct raft_buffer *entry, void **result)
{
    (void)machine;
    read_all(entry);
    *result = NULL;
    return 0;
}

static int machine_snapshot(struct raft_fsm *machine, struct raft_buffer **buffers, unsigned *count)
{
    struct wire_writer text = {0};
    struct record *record;
    (void)machine;
    RB_FOREACH(record, records, &records)
    spell(&text, wire_writer_span(&record->key), wire_writer_span(&record->value));
    spell(&text, span_of(NULL, 0), span_of(NULL, 0)); /* never empty */
    *buffers = raft_malloc(sizeof **buffers);
    assert(*buffers != NULL);
    **buffers = to_buffer(&text);
    *count = 1;
    return 0;
}

static int machine_restore(struct raft_fsm *machine, struct raft_buffer *buffer)
{
    (void)machine;
    read_all(buffer);
    raft_free(buffer->base);
    return 0;
}

/* --- clients ---------------------------------------------------------------------------------- */

struct client {
    uv_tcp_t socket;
    struct wire_writer in; /* what is no whole request yet */
    int users;             /* calls and writes under way, and the socket */
    bool closed;
};

struct call {
    struct client *client;
    struct wire_writer key; /* of a GET; of others empty */
};

/* What arrived in one turn. */
struct round {
    struct raft_apply apply;
    struct raft_barrier barrier; /* if it has GETs only */
    struct call *calls;
    size_t count, room;
    struct wire_writer entry;
};

static uv_loop_t loop;
static struct raft raft;
static struct round *collected; /* or NULL */

static void client_leave(struct client *client)
{
    if (--client->users > 0)
        return;
    wire_writer_free(&client->in);
    free(client);
}

static void on_closed(uv_handle_t *socket)
{
    client_leave(socket->data);
}

static void client_close(struct client *client)
{
    if (!client->closed)
        uv_close((uv_handle_t *)&client->socket, on_closed);
    client->closed = true;
}

/* What the socket did not take at once. */
struct rest {
    uv_write_t request;
    struct client *client;
    struct wire_writer text;
};

static void on_written(uv_write_t *request, int status)
{
    struct rest *rest = (struct rest *)request;
    if (status != 0)
        client_close(rest->client);
    client_leave(rest->client);
    wire_writer_free(&rest->text);
    free(rest);
}

static void answer(struct client *client, struct span text)
{
    if (client->closed)
        return;
    uv_buf_t buffer = uv_buf_init((char *)text.data, (unsigned)text.size);
    int sent = uv_try_write((uv_stream_t *)&client->socket, &buffer, 1);
    size_t done = sent < 0 ? 0 : (size_t)sent;
    if (done == text.size)
        return;
    struct rest *rest = wire_calloc(1, sizeof *rest);
    rest->client = client;
    client->users++;
    wire_write_raw(&rest->text, span_of(text.data + done, text.size - done));
    buffer = uv_buf_init((char *)rest->text.data, (unsigned)rest->text.size);
    int failed = uv_write(&rest->request, (uv_stream_t *)&client->socket, &buffer, 1, on_written);
    if (failed)
        on_written(&rest->request, failed);
}

static void answer_get(struct client *client, struct span key)
{
    const struct record *record = find(key);
    struct wire_writer text = {0};
    char size[32];
    if (record == NULL) {
        answer(client, span_text("$-1\r\n"));
        return;
    }
    snprintf(size, sizeof size, "$%zu\r\n", record->value.size);
    wire_write_raw(&text, span_text(size));
    wire_write_raw(&text, wire_writer_span(&record->value));
    wire_write_raw(&text, span_text("\r\n"));
    answer(client, wire_writer_span(&text));
    wire_writer_free(&text);
}

/* --- rounds ----------------------------------------------------------------------------------- */

static void round_end(struct round *round, int status)
{
    for (size_t i = 0; i < round->count; i++) {
        struct call *call = &round->calls[i];
        if (status != 0)
            answer(call->client, span_text("-ERR not committed\r\n"));
        else if (call->key.size > 0)
            answer_get(call->client, wire_writer_span(&call->key));
        else
            answer(call->client, span_text("+OK\r\n"));
        wire_writer_free(&call->key);
        client_leave(call->client);
    }
    free(round->calls);
    free(round);
}

static void on_applied(struct raft_apply *request, int status, void *result)
{
    (void)result;
    round_end(request->data, status);
}

static void on_barrier(struct raft_barrier *request, int status)
{
    round_end(request->data, status);
}

static void collect(struct client *client, struct span key, struct span value, bool reads)
{
    if (collected == NULL)
        collected = wire_calloc(1, sizeof *collected);
    struct round *round = collected;
    if (round->count == round->room) {
        round->room = round->room == 0 ? 64 : 2 * round->room;
        round->calls = wire_realloc(round->calls, round->room * sizeof *round->calls);
    }
    struct call *call = &round->calls[round->count++];
    *call = (struct call){.client = client};
    client->users++;
    if (reads)
        wire_write_raw(&call->key, key);
    else
        spell(&round->entry, key, value);
}

/* Once a turn, after all sockets were read. */
static void on_turn(uv_check_t *check)
{
    struct round *round = collected;
    int failed;
    (void)check;
    if (round == NULL)
        return;
    collected = NULL;
    if (round->entry.size == 0) {
        round->barrier.data = round;
        failed = raft_barrier(&raft, &round->barrier, on_barrier);
    } else {
        struct raft_buffer entry = to_buffer(&round->entry);
        round->apply.data = round;
        failed = raft_apply(&raft, &round->apply, &entry, 1, on_applied);
        if (failed)
            raft_free(entry.base);
    }
    if (failed)
        round_end(round, failed);
}

/* --- requests --------------------------------------------------------------------------------- */

/* A number behind `mark`, up to the line's end. False: not all of it is there; *number -1: it is
 * none. */
static bool take_number(struct span *in, char mark, long *number)
{
    const uint8_t *end = in->size == 0 ? NULL : memchr(in->data, '\n', in->size);
    if (end == NULL)
        return false;
    *number = in->data[0] == mark ? strtol((const char *)in->data + 1, NULL, 10) : -1;
    *in = span_of(end + 1, in->size - (size_t)(end + 1 - in->data));
    return true;
}

enum taken { TAKEN_NOTHING, TAKEN_REQUEST, TAKEN_BAD };

/* An array of strings: *count of them. */
static enum taken take_request(struct span *in, struct span strings[ARGUMENTS_MAX], long *count)
{
    struct span rest = *in;
    long size;
    if (!take_number(&rest, '*', count))
        return TAKEN_NOTHING;
    if (*count < 1 || *count > ARGUMENTS_MAX)
        return TAKEN_BAD;
    for (long i = 0; i < *count; i++) {
        if (!take_number(&rest, '$', &size))
            return TAKEN_NOTHING;
        if (size < 0 || size > STRING_BYTES_MAX)
            return TAKEN_BAD;
        if (rest.size < (size_t)size + 2)
            return TAKEN_NOTHING;
        strings[i] = span_of(rest.data, (size_t)size);
        rest = span_of(rest.data + size + 2, rest.size - (size_t)size - 2);
    }
    *in = rest;
    return TAKEN_REQUEST;
}

/* False: there is no such request. */
static bool serve(struct client *client, const struct span *strings, long count)
{
    bool reads = count == 2 && span_equal(strings[0], span_text("GET"));
    if (count == 1 && span_equal(strings[0], span_text("PING")))
        answer(client, span_text("+PONG\r\n"));
    else if (reads || (count == 3 && span_equal(strings[0], span_text("SET"))))
        collect(client, strings[1], reads ? span_of(NULL, 0) : strings[2], reads);
    else
        return false;
    return true;
}

static void on_room(uv_handle_t *socket, size_t suggested, uv_buf_t *buffer)
{
    struct wire_writer *in = &((struct client *)socket->data)->in;
    (void)suggested;
    if (in->capacity - in->size < IN_BYTES / 2) {
        in->capacity = in->capacity == 0 ? IN_BYTES : 2 * in->capacity;
        in->data = wire_realloc(in->data, in->capacity);
    }
    *buffer = uv_buf_init((char *)in->data + in->size, (unsigned)(in->capacity - in->size));
}

static void on_read(uv_stream_t *socket, ssize_t size, const uv_buf_t *buffer)
{
    struct client *client = socket->data;
    struct span strings[ARGUMENTS_MAX];
    enum taken taken;
    long count;
    (void)buffer;
    if (size < 0) {
        client_close(client);
        return;
    }
    client->in.size += (size_t)size;
    struct span rest = wire_writer_span(&client->in);
    while ((taken = take_request(&rest, strings, &count)) == TAKEN_REQUEST) {
        if (!serve(client, strings, count))
            taken = TAKEN_BAD;
        if (taken == TAKEN_BAD)
            break;
    }
    if (taken == TAKEN_BAD)
        client_close(client);
    memmove(client->in.data, rest.data, rest.size);
    client->in.size = rest.size;
}

static void on_client(uv_stream_t *listener, int status)
{
    if (raft_state(&raft) == RAFT_LEADER) /* else it steps down while the others write a snapshot */
        raft_set_election_timeout(&raft, OTHER_ELECTION_MS);
    if (status != 0)
        return;
    struct client *client = wire_calloc(1, sizeof *client);
    client->users = 1;
    client->socket.data = client;
    uv_tcp_init(&loop, &client->socket);
    if (uv_accept(listener, (uv_stream_t *)&client->socket) != 0) {
        client_close(client);
        return;
    }
    uv_tcp_nodelay(&client->socket, 1);
    uv_read_start((uv_stream_t *)&client->socket, on_room, on_read);
}

/* --- the replicas ----------------------------------------------------------------------------- */

/* The library leaves small packets waiting for others (Nagle), which costs 40 ms at a time: its
 * transport is wrapped, so that its sockets do not. */
static struct raft_uv_transport transport, plain;
static raft_uv_connect_cb connected;
static raft_uv_accept_cb accepted;

static void on_connected(struct raft_uv_connect *request, struct uv_stream_s *stream, int status)
{
    if (status == 0)
        uv_tcp_nodelay((uv_tcp_t *)stream, 1);
    connected(request, stream, status);
}

static void on_accepted(struct raft_uv_transport *self, raft_id id, const char *address,
                        struct uv_stream_s *stream)
{
    uv_tcp_nodelay((uv_tcp_t *)stream, 1);
    accepted(self, id, address, stream);
}

static int connect_quick(struct raft_uv_transport *self, struct raft_uv_connect *request,
                         raft_id id, const char *address, raft_uv_connect_cb callback)
{
    connected = callback;
    return plain.connect(self, request, id, address, on_connected);
}

static int listen_quick(struct raft_uv_transport *self, raft_uv_accept_cb callback)
{
    accepted = callback;
    return plain.listen(self, on_accepted);
}

static void need(int failed, const char *what)
{
    if (failed) {
        fprintf(stderr, "craft: %s: error %d, %s\n", what, failed, raft_errmsg(&raft));
        exit(1);
    }
}

/* The ports are those of all replicas. */
static void start_raft(unsigned id, const char *directory, char *const *ports, unsigned count)
{
    static struct raft_io io;
    static struct raft_fsm machine = {.version = 1,
                                      .apply = machine_apply,
                                      .snapshot = machine_snapshot,
                                      .restore = machine_restore};
    struct raft_configuration members;
    char address[32];
    need(raft_uv_tcp_init(&transport, &loop), "transport");
    plain = transport;
    transport.connect = connect_quick;
    transport.listen = listen_quick;
    need(raft_uv_init(&io, &loop, directory, &transport), "disk");
    snprintf(address, sizeof address, "127.0.0.1:%s", ports[id - 1]);
    need(raft_init(&raft, &io, &machine, id, address), "start");
    raft_set_election_timeout(&raft, id == 1 ? FIRST_ELECTION_MS : OTHER_ELECTION_MS);
    raft_set_heartbeat_timeout(&raft, HEARTBEAT_MS);
    raft_set_snapshot_threshold(&raft, SNAPSHOT_ENTRIES);
    raft_set_snapshot_trailing(&raft, TRAILING_ENTRIES);
    raft_configuration_init(&members);
    for (unsigned i = 1; i <= count; i++) {
        snprintf(address, sizeof address, "127.0.0.1:%s", ports[i - 1]);
        need(raft_configuration_add(&members, i, address, RAFT_VOTER), "members");
    }
    need(raft_bootstrap(&raft, &members), "a fresh directory");
    raft_configuration_close(&members);
    need(raft_start(&raft), "start");
}

static void on_term(uv_signal_t *signal, int number)
{
    (void)signal, (void)number;
    exit(0);
}

int main(int argc, char **argv)
{
    static uv_tcp_t listener;
    static uv_check_t turn;
    static uv_signal_t term;
    struct sockaddr_in address;
    int id = argc < 5 ? 0 : atoi(argv[1]), peers = argc - 4;
    if (id < 1 || id > peers) {
        fprintf(stderr, "craft: expected ID CLIENT_PORT DIRECTORY PEER_PORT...\n");
        return 2;
    }
    uv_loop_init(&loop);
    start_raft((unsigned)id, argv[3], argv + 4, (unsigned)peers);
    uv_ip4_addr("127.0.0.1", atoi(argv[2]), &address);
    uv_tcp_init(&loop, &listener);
    need(uv_tcp_bind(&listener, (const struct sockaddr *)&address, 0), "the clients' port");
    need(uv_listen((uv_stream_t *)&listener, BACKLOG, on_client), "the clients' port");
    uv_check_init(&loop, &turn);
    uv_check_start(&turn, on_turn);
    uv_signal_init(&loop, &term);
    uv_signal_start(&term, on_term, SIGTERM);
    return uv_run(&loop, UV_RUN_DEFAULT);
}
