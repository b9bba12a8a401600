/* etcd, version 3: gRPC, which is HTTP/2 (by libnghttp2) with a message of protobuf in each
 * direction.
 *
 *     message    compressed(1)=0 size(4) protobuf
 *     Put        1: key, 2: value, 3: lease
 *     LeaseGrant 1: seconds                     answered: 2: lease
 *     Range      1: key, 2: end                 answered: 1: header with 3: revision, 2: each record found
 *     Txn        1: compare, 2: operation       answered: 2: it succeeded, 3: each operation's answer
 *                3: operation if it fails */
#include <assert.h>
#include <endian.h>
#include <inttypes.h>
#include <nghttp2/nghttp2.h>

#include "tools/rivals/rival.h"
#include "wire/kv/check.h"

enum {
    WINDOW_BYTES = 16 * 1024 * 1024, /* the server never waits for room to answer */
    PREFIX_BYTES = 5,
    FIELD_BYTES = 2, /* a protobuf type: bytes */
    FIELD_RECORD = 2,
    RESULT_LESS = 2,
    TARGET_MOD = 2,
};

/* One side of a transfer. */
struct account {
    struct wire_writer key;
    int64_t amount, balance;
    uint64_t revision; /* of that balance; 0: the key is absent */
};

struct etcd {
    enum { NO_TRANSFER, TRANSFER_READS, TRANSFER_COMMITS } transfer;
    struct account accounts[2];
    nghttp2_session *session; /* the connection */
    struct wire_writer ask;   /* the request's message */
    size_t asked;             /* bytes of it that were sent */
    struct wire_writer reply; /* the answer's, so far */
    struct wire_writer compare; /* the range that was read last, as a Txn names it */
    struct wire_writer put;   /* a Put that waits for its lease; empty: none */
    uint64_t revision; /* of the last answer */
    bool puts; /* what was asked */
    bool greeted;             /* READY was reported */
    bool ended;               /* the answer is complete */
    bool good;                /* and no error */
};

/* --- what libnghttp2 calls -------------------------------------------------------------------- */

static ssize_t read_ask(nghttp2_session *session, int32_t stream, uint8_t *to, size_t room,
                        uint32_t *flags, nghttp2_data_source *source, void *context)
{
    struct etcd *self = context;
    size_t left = self->ask.size - self->asked, size = left < room ? left : room;
    (void)session, (void)stream, (void)source;
    memcpy(to, self->ask.data + self->asked, size);
    self->asked += size;
    if (self->asked == self->ask.size)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)size;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t size, void *context)
{
    struct etcd *self = context;
    (void)session, (void)flags, (void)stream;
    wire_write_raw(&self->reply, span_of(data, size));
    return 0;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                     void *context)
{
    struct etcd *self = context;
    (void)session, (void)frame, (void)flags;
    if (span_equal(span_of(name, name_size), span_text("grpc-status")))
        self->good = span_equal(span_of(value, value_size), span_text("0"));
    return 0;
}

static int on_close(nghttp2_session *session, int32_t stream, uint32_t error, void *context)
{
    struct etcd *self = context;
    (void)session, (void)stream;
    self->ended = true;
    self->good &= error == 0;
    return 0;
}

/* --- protobuf --------------------------------------------------------------------------------- */

static void say_varint(struct wire_writer *out, uint64_t number)
{
    for (; number >= 0x80; number >>= 7)
        wire_write_raw(out, span_of(&(uint8_t){(uint8_t)(number | 0x80)}, 1));
    wire_write_raw(out, span_of(&(uint8_t){(uint8_t)number}, 1));
}

static void say_field(struct wire_writer *out, unsigned field, struct span bytes)
{
    say_varint(out, field << 3 | FIELD_BYTES);
    say_varint(out, bytes.size);
    wire_write_raw(out, bytes);
}

static uint64_t take_varint(struct span *in)
{
    uint64_t number = 0;
    for (unsigned shift = 0; in->size > 0 && shift < 64; shift += 7) {
        uint8_t byte = in->data[0];
        *in = span_of(in->data + 1, in->size - 1);
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            break;
    }
    return number;
}

static void say_number(struct wire_writer *out, unsigned field, uint64_t number)
{
    say_varint(out, field << 3);
    say_varint(out, number);
}

/* Appends a message as a field, and frees it. */
static void say_message(struct wire_writer *out, unsigned field, struct wire_writer *message)
{
    say_field(out, field, wire_writer_span(message));
    wire_writer_free(message);
}

/* Returns the number in that field, or its size, and leaves *message at its bytes. 0: it is absent. */
static uint64_t find_field(struct span *message, unsigned wanted)
{
    while (message->size > 0) {
        uint64_t field = take_varint(message), value = take_varint(message);
        if (field >> 3 == wanted)
            return value;
        if ((field & 7) == FIELD_BYTES && value <= message->size)
            *message = span_of(message->data + value, message->size - value);
    }
    return 0;
}

/* Returns the bytes of that field, and leaves *message behind them. */
static struct span take_field(struct span *message, unsigned wanted)
{
    uint64_t size = find_field(message, wanted);
    struct span bytes = span_of(message->data, size <= message->size ? size : 0);
    *message = span_of(bytes.data + bytes.size, message->size - bytes.size);
    return bytes;
}

/* --- transactions (tools/bench/ranges.h, transfer.h) ------------------------------------------ */

static void say_range(struct etcd *self, struct wire_bounds bounds)
{
    struct wire_writer end = {0};
    wire_write_raw(&end, bounds.to);
    wire_write_raw(&end, span_of("", 1)); /* etcd leaves the end out */
    say_field(&self->ask, 1, bounds.from);
    say_field(&self->ask, 2, wire_writer_span(&end));
    say_field(&self->compare, 3, bounds.from);
    say_message(&self->compare, 64, &end);
}

static void say_put(struct etcd *self, struct span key, struct span value)
{
    struct wire_writer put = {0}, operation = {0};
    say_field(&put, 1, key);
    say_field(&put, 2, value);
    say_message(&operation, 2, &put);
    say_message(&self->ask, 2, &operation);
}

/* Puts the key if no key of the range is newer than the read. That does not notice a delete. */
static void say_commit(struct etcd *self, const struct wire_effect *effect)
{
    say_number(&self->compare, 1, RESULT_LESS);
    say_number(&self->compare, 2, TARGET_MOD);
    say_number(&self->compare, 6, self->revision + 1);
    say_message(&self->ask, 1, &self->compare);
    say_put(self, effect->key, effect->value);
}

/* etcd cannot add. So a transfer reads both balances, and writes them if they are unchanged. A commit
 * that fails reads them again, which saves the next attempt a round trip. */
static void say_transfer(struct etcd *self)
{
    for (const struct account *at = self->accounts; at < self->accounts + 2; at++) {
        struct wire_writer message = {0}, operation = {0};
        say_field(&message, 1, wire_writer_span(&at->key));
        say_message(&operation, 1, &message);
        say_message(&self->ask, self->transfer == TRANSFER_READS ? 2 : 3, &operation);
        if (self->transfer == TRANSFER_READS)
            continue;
        say_number(&message, 2, TARGET_MOD);
        say_field(&message, 3, wire_writer_span(&at->key));
        say_number(&message, 6, at->revision);
        say_message(&self->ask, 1, &message);
        wire_write_format(&message, "%" PRId64, at->balance + at->amount);
        say_put(self, wire_writer_span(&at->key), wire_writer_span(&message));
        wire_writer_free(&message);
    }
}

static void begin_transfer(struct etcd *self, const struct wire_check *check)
{
    for (int i = 0; i < 2; i++) {
        wire_writer_clear(&self->accounts[i].key);
        wire_write_raw(&self->accounts[i].key, check->effects[i].key);
        self->accounts[i].amount = check->effects[i].amount;
    }
    self->transfer = TRANSFER_READS;
    say_transfer(self);
}

static void take_balances(struct etcd *self, struct span answers)
{
    for (struct account *at = self->accounts; at < self->accounts + 2; at++) {
        struct span answer = take_field(&answers, 3), range = take_field(&answer, 1);
        struct span record = take_field(&range, FIELD_RECORD);
        at->revision = find_field(&record, 3);
        if (!wire_number_parse(take_field(&record, 5), &at->balance))
            at->balance = 0;
    }
    self->transfer = TRANSFER_COMMITS;
}

static void say_call(struct etcd *self, const struct client_call *call)
{
    struct wire_check check;
    if (self->transfer == TRANSFER_COMMITS) {
        say_transfer(self);
        return;
    }
    if (call->op == WIRE_KV_SCAN) {
        uint8_t end[WIRE_KEY_BYTES_MAX + 1] = {0}; /* etcd leaves the end out */
        say_field(&self->ask, 1, call->key);
        say_field(&self->ask, 2, span_of(memcpy(end, call->value.data, call->value.size), call->value.size + 1));
        return;
    }
    if (!wire_kv_is_check(call->op)) {
        say_field(&self->ask, 1, call->key);
        if (call->op != WIRE_KV_GET)
            say_field(&self->ask, 2, call->value);
        return;
    }
    wire_check_decode(call->value, &check);
    if (call->op == WIRE_KV_LOOK)
        say_range(self, wire_range_of(check.effects[0].value).bounds);
    else if (check.effects[0].kind == WIRE_EFFECT_ADD)
        begin_transfer(self, &check);
    else
        say_commit(self, &check.effects[0]);
}

/* --- the protocol ----------------------------------------------------------------------------- */

static void say_pending(struct etcd *self, struct wire_writer *out)
{
    const uint8_t *data;
    ssize_t size;
    while ((size = nghttp2_session_mem_send(self->session, &data)) > 0)
        wire_write_raw(out, span_of(data, (size_t)size));
}

static void etcd_greet(void *state, struct wire_writer *out)
{
    struct etcd *self = state;
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES}};
    nghttp2_session_callbacks *callbacks;
    int failed = nghttp2_session_callbacks_new(&callbacks);
    assert(!failed);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    failed = nghttp2_session_client_new(&self->session, callbacks, self);
    assert(!failed);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(self->session, NGHTTP2_FLAG_NONE, settings, 1);
    nghttp2_session_set_local_window_size(self->session, NGHTTP2_FLAG_NONE, 0, WINDOW_BYTES);
    say_pending(self, out);
}

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)name,
                        .value = (uint8_t *)value,
                        .namelen = strlen(name),
                        .valuelen = strlen(value)};
}

static void begin_request(struct etcd *self)
{
    wire_writer_clear(&self->ask);
    wire_write_raw(&self->ask, span_of("\0\0\0\0\0", PREFIX_BYTES));
}

static void send_request(struct etcd *self, const char *path, struct wire_writer *out)
{
    const nghttp2_nv headers[] = {
        header(":method", "POST"),
        header(":scheme", "http"),
        header(":path", path),
        header(":authority", "etcd"),
        header("content-type", "application/grpc"),
        header("te", "trailers"),
    };
    const nghttp2_data_provider body = {.read_callback = read_ask};
    uint32_t size = htobe32((uint32_t)(self->ask.size - PREFIX_BYTES));
    memcpy(self->ask.data + 1, &size, sizeof size);
    self->asked = 0;
    wire_writer_clear(&self->reply);
    self->ended = self->good = false;
    nghttp2_submit_request(self->session, NULL, headers, sizeof headers / sizeof headers[0], &body,
                           NULL);
    say_pending(self, out);
}

/* A TTL in etcd belongs to a lease. Each key gets its own, so that it could be renewed alone. */
static void ask_for_lease(struct etcd *self, const struct wire_effect *put, struct wire_writer *out)
{
    say_field(&self->put, 1, put->key);
    say_field(&self->put, 2, put->value);
    begin_request(self);
    say_number(&self->ask, 1, (put->life + 999) / 1000);
    send_request(self, "/etcdserverpb.Lease/LeaseGrant", out);
}

static void put_with_lease(struct etcd *self, uint64_t lease, struct wire_writer *out)
{
    assert(lease != 0); /* that would mean no TTL */
    self->puts = true;
    begin_request(self);
    wire_write_raw(&self->ask, wire_writer_span(&self->put));
    wire_writer_clear(&self->put);
    say_number(&self->ask, 3, lease);
    send_request(self, "/etcdserverpb.KV/Put", out);
}

static void etcd_ask(void *state, const struct client_call *call, struct wire_writer *out)
{
    struct etcd *self = state;
    struct wire_effect put;
    if (self->transfer == NO_TRANSFER && rival_find_ttl_put(call, &put)) {
        ask_for_lease(self, &put, out);
        return;
    }
    self->puts = call->op == WIRE_KV_PUT || call->op == WIRE_KV_SWAP;
    const char *path = self->puts ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range";
    begin_request(self);
    say_call(self, call);
    send_request(self, call->op == WIRE_KV_CHECK ? "/etcdserverpb.KV/Txn" : path, out);
}

static enum rival_event etcd_hear(void *state, struct span *in, struct wire_writer *out)
{
    struct etcd *self = state;
    if (in->size == 0)
        return RIVAL_NOTHING;
    if (nghttp2_session_mem_recv(self->session, in->data, in->size) != (ssize_t)in->size)
        return RIVAL_REFUSED;
    *in = span_of(in->data + in->size, 0);
    say_pending(self, out);
    if (!self->greeted) {
        self->greeted = true;
        return RIVAL_READY;
    }
    if (!self->ended)
        return RIVAL_NOTHING;
    self->ended = false;
    if (!self->good || self->reply.size < PREFIX_BYTES)
        return RIVAL_REFUSED;
    struct span message = span_of(self->reply.data + PREFIX_BYTES, self->reply.size - PREFIX_BYTES);
    if (self->put.size > 0) {
        put_with_lease(self, find_field(&message, 2), out);
        return RIVAL_NOTHING;
    }
    struct span head = message;
    find_field(&head, 1);
    self->revision = find_field(&head, 3);
    struct span rest = message;
    bool is_found = self->puts || find_field(&rest, FIELD_RECORD) != 0;
    if (self->transfer == TRANSFER_READS || (self->transfer == TRANSFER_COMMITS && !is_found)) {
        take_balances(self, message);
        etcd_ask(self, &(struct client_call){.op = WIRE_KV_CHECK}, out);
        return RIVAL_NOTHING;
    }
    self->transfer = NO_TRANSFER;
    return is_found ? RIVAL_FOUND : RIVAL_MISSING;
}

static void etcd_end(void *state)
{
    struct etcd *self = state;
    nghttp2_session_del(self->session);
    wire_writer_free(&self->ask);
    wire_writer_free(&self->reply);
    wire_writer_free(&self->compare);
    wire_writer_free(&self->put);
    wire_writer_free(&self->accounts[0].key);
    wire_writer_free(&self->accounts[1].key);
}

const struct rival_protocol rival_etcd = {.name = "etcd",
                                          .state_bytes = sizeof(struct etcd),
                                          .greet = etcd_greet,
                                          .ask = etcd_ask,
                                          .hear = etcd_hear,
                                          .end = etcd_end};
