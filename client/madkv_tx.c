/* Transactions that run a function (madkv.h). client/transaction/tx.h decides, and this file carries
 * out its steps, or hands them to the program. */
#include "client/madkv_inside.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include "client/transaction/tx.h"
#include "client/transaction/tx_table.h"

static_assert((int)MADKV_TX_UNKNOWN == TX_UNKNOWN && MADKV_IF_NEW(0) == TX_IF_NEW, "both agree");

struct madkv_tx {
    struct tx *core;
    struct madkv *kv;                   /* makes its calls; NULL: the program does */
    bool is_in_function;                /* of madkv_transact */
    bool is_merged;                     /* its run has the writes of others */
    enum madkv_tx_status error;         /* the first one; without kv only the lack of memory */
    char problem[HANDLE_PROBLEM_BYTES]; /* with kv: of that error, as the handle had it ... */
    enum client_reason reason;          /* ... likewise */
    struct tx_table results;            /* with kv: the pairs of all reads of this run */
    struct madkv_tx_state state;        /* of the last call */
    struct wire_writer request;         /* of the state */
    struct madkv_bytes *keys;           /* likewise */
    void *arguments;                    /* scratch: keys or guards, as the core takes them */
};

static enum madkv_tx_status lack_memory(struct madkv_tx *tx)
{
    tx->state.problem = memcpy(tx->problem, HANDLE_NO_MEMORY, sizeof HANDLE_NO_MEMORY);
    tx->reason = CLIENT_REASON_NO_MEMORY;
    return tx->error = MADKV_TX_HUNG_UP;
}

/* As HANDLE_ENTER. */
#define TX_ENTER(tx)                                                                               \
    struct handle_rescue rescue __attribute__((cleanup(handle_leave)));                            \
    if (!handle_enter_thread(&rescue))                                                             \
        return lack_memory(tx);                                                                    \
    if (setjmp(rescue.to) != 0)                                                                    \
        return lack_memory(tx);                                                                    \
    if ((tx)->error != MADKV_TX_OK)                                                                \
    return (tx)->error

/* --- steps ------------------------------------------------------------------------------------ */

static void show_call(struct madkv_tx *tx, const struct tx_step *step)
{
    const struct wire_check *check = step->check;
    const size_t count = check == NULL ? 1 : check->guard_count + check->effect_count;
    struct span key = step->call.key;
    tx->keys = wire_realloc(tx->keys, count * sizeof *tx->keys);
    for (size_t i = 0; i < count && (check == NULL || wire_check_key(check, i, &key)); i++)
        tx->keys[i] = handle_bytes(key);
    wire_writer_clear(&tx->request);
    wire_write_uint(&tx->request, step->call.op);
    wire_write_uint(&tx->request, (uint64_t)step->call.timeout);
    wire_write_uint(&tx->request, step->call.may_wait);
    wire_write_uint(&tx->request, tx->is_merged && check != NULL && wire_check_needs(check) != 0);
    wire_write_bin(&tx->request, step->call.key);
    wire_write_bin(&tx->request, step->call.value);
    tx->state.request = handle_bytes(wire_writer_span(&tx->request));
    tx->state.keys = tx->keys;
    tx->state.key_count = count;
    tx->state.writes = !wire_kv_is_read(step->call.op);
    tx->state.may_wait = step->call.may_wait;
}

enum madkv_outcome madkv_start_request(struct madkv *kv, const void *request, size_t size,
                                       uint64_t *call)
{
    struct wire_reader in = wire_reader_of(span_of(request, size));
    struct client_call made = {.op = (enum wire_kv_op)wire_read_uint(&in, WIRE_KV_OPS - 1)};
    made.timeout = (wire_time)wire_read_uint(&in, UINT32_MAX);
    made.may_wait = wire_read_uint(&in, 1) != 0;
    made.is_optional = wire_read_uint(&in, 1) != 0;
    made.key = wire_read_bin(&in, WIRE_KEY_BYTES_MAX);
    made.value = wire_read_bin(&in, WIRE_LARGE_COMMAND_BYTES_MAX);
    made.is_advice = made.unordered = made.timeout != 0;
    if (wire_read_end(&in) != WIRE_OK || !wire_kv_key_ok(made.key) ||
        (!wire_kv_is_check(made.op) && made.op != WIRE_KV_TURN))
        return handle_invalid(kv, "given other bytes, expected the request of a transaction");
    return handle_start(kv, &made, call);
}

/* Meanwhile the handle works for its other calls. */
static enum madkv_outcome pause_for(struct madkv *kv, wire_time time)
{
    struct client_done done;
    const wire_time until = client_clock() + time;
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    while (client_clock() < until) {
        const enum handle_event event = handle_work(kv, until, &done);
        if (event == HANDLE_HUNG)
            return handle_hung_up(kv);
        if (event == HANDLE_RESULT)
            handle_keep(kv, &done);
    }
    handle_arm(kv);
    return MADKV_OK;
}

static enum madkv_tx_status fail(struct madkv_tx *tx, enum madkv_tx_status status,
                                 const char *problem, enum client_reason reason)
{
    tx->state.problem = problem;
    if (tx->kv == NULL)
        return status;
    if (tx_report(tx->core).has_conflict) /* the argument may come from a read that found nothing */
        return MADKV_TX_CONFLICT;
    snprintf(tx->problem, sizeof tx->problem, "%s", problem);
    tx->reason = reason;
    return tx->error = status;
}

/* Returns false if its call has failed. */
static bool carry_out(struct madkv_tx *tx, enum tx_status *status)
{
    struct madkv *kv = tx->kv;
    struct tx_step step = *tx_step(tx->core);
    struct client_done done = {0};
    const char *notice = tx_take_notice(tx->core);
    if (notice != NULL && kv->options.notice != NULL)
        kv->options.notice(kv->options.notice_argument, notice);
    const enum madkv_outcome outcome =
        step.has_call ? handle_run(kv, &step.call, &done) : pause_for(kv, step.pause);
    if (outcome == MADKV_OK)
        *status = tx_resume(tx->core, client_clock(), done.value);
    else
        fail(tx,
             outcome == MADKV_UNKNOWN   ? MADKV_TX_UNKNOWN
             : outcome == MADKV_HUNG_UP ? MADKV_TX_HUNG_UP
                                        : MADKV_TX_FAILED,
             kv->problem, kv->reason);
    return outcome == MADKV_OK;
}

/* Ends each function that has called the core. */
static enum madkv_tx_status conclude(struct madkv_tx *tx, enum tx_status status)
{
    while (status == TX_PENDING && tx->kv != NULL)
        if (!carry_out(tx, &status))
            return tx->error;
    const struct tx_report report = tx_report(tx->core);
    const struct tx_step *step = tx_step(tx->core);
    tx->state = (struct madkv_tx_state){.pairs.rest = handle_bytes(report.pairs),
                                        .problem = "",
                                        .which = report.which,
                                        .cause = handle_bytes(report.cause),
                                        .key = handle_bytes(report.key),
                                        .pause_us = step->pause};
    if (status == TX_PENDING && step->has_call)
        show_call(tx, step);
    if (status == TX_PENDING)
        tx->state.notice = tx_take_notice(tx->core);
    if (status <= TX_CONFLICT)
        return (enum madkv_tx_status)status;
    return fail(tx, (enum madkv_tx_status)status, report.problem,
                status == TX_TIMEOUT ? CLIENT_REASON_TIMEOUT : CLIENT_REASON_NONE);
}

enum madkv_tx_status madkv_tx_resume(struct madkv_tx *tx, const void *answer, size_t size)
{
    TX_ENTER(tx);
    return conclude(tx, tx_resume(tx->core, client_clock(), span_of(answer, size)));
}

const struct madkv_tx_state *madkv_tx_state(const struct madkv_tx *tx)
{
    return &tx->state;
}

/* --- reads ------------------------------------------------------------------------------------ */

static enum madkv_tx_status conclude_read(struct madkv_tx *tx, enum tx_status begun,
                                          struct madkv_page *pairs)
{
    const enum madkv_tx_status status = conclude(tx, begun);
    struct span bytes = tx_report(tx->core).pairs;
    if (status == MADKV_TX_OK && tx->kv != NULL)
        bytes = buf_span(tx_table_append(&tx->results, bytes, false)->name);
    if (status == MADKV_TX_OK)
        HANDLE_TELL(pairs, {.rest = handle_bytes(bytes)});
    return status;
}

enum madkv_tx_status madkv_tx_get_many(struct madkv_tx *tx, const struct madkv_bytes *keys,
                                       size_t count, struct madkv_page *pairs)
{
    HANDLE_TELL(pairs, {0});
    TX_ENTER(tx);
    struct span *spans = tx->arguments = wire_realloc(tx->arguments, (count + 1) * sizeof *spans);
    for (size_t i = 0; i < count; i++)
        spans[i] = span_of(keys[i].data, keys[i].size);
    tx_note_time(tx->core, client_clock());
    return conclude_read(tx, tx_get(tx->core, spans, count), pairs);
}

enum madkv_tx_status madkv_tx_get(struct madkv_tx *tx, const void *key, size_t key_size,
                                  bool *found, struct madkv_bytes *value)
{
    struct madkv_bytes name = {key, key_size};
    struct madkv_page pairs;
    const enum madkv_tx_status status = madkv_tx_get_many(tx, &name, 1, &pairs);
    HANDLE_TELL(value, {0});
    HANDLE_TELL(found, madkv_page_next(&pairs, NULL, value));
    return status;
}

enum madkv_tx_status madkv_tx_scan(struct madkv_tx *tx, const struct madkv_range *range,
                                   bool reverse, struct madkv_page *pairs)
{
    struct madkv_range_room room;
    const struct madkv_effect scan = madkv_range_effect(range, reverse, &room);
    HANDLE_TELL(pairs, {0});
    TX_ENTER(tx);
    if (scan.value_size == 0)
        return fail(tx, MADKV_TX_INVALID, "a key is 1 to 511 bytes", CLIENT_REASON_NONE);
    const struct wire_range wanted = wire_range_of(span_of(scan.value, scan.value_size));
    tx_note_time(tx->core, client_clock());
    return conclude_read(tx, tx_scan(tx->core, &wanted), pairs);
}

/* --- writes ----------------------------------------------------------------------------------- */

/* A success leaves the state as it is: a read may be pending. */
static enum madkv_tx_status conclude_write(struct madkv_tx *tx, enum tx_status status)
{
    return status == TX_OK ? MADKV_TX_OK : conclude(tx, status);
}

static enum madkv_tx_status write_key(struct madkv_tx *tx, const struct wire_effect *effect)
{
    TX_ENTER(tx);
    return conclude_write(tx, tx_write(tx->core, effect));
}

enum madkv_tx_status madkv_tx_put(struct madkv_tx *tx, const void *key, size_t key_size,
                                  const void *value, size_t value_size, uint64_t life_ms)
{
    return write_key(tx, &(struct wire_effect){WIRE_EFFECT_PUT, span_of(key, key_size),
                                               span_of(value, value_size), .life = life_ms});
}

enum madkv_tx_status madkv_tx_delete(struct madkv_tx *tx, const void *key, size_t key_size)
{
    return write_key(
        tx, &(struct wire_effect){.kind = WIRE_EFFECT_DELETE, .key = span_of(key, key_size)});
}

enum madkv_tx_status madkv_tx_add(struct madkv_tx *tx, const void *key, size_t key_size,
                                  int64_t amount, uint64_t life_ms)
{
    return write_key(tx, &(struct wire_effect){WIRE_EFFECT_ADD, span_of(key, key_size),
                                               .amount = amount, .life = life_ms});
}

enum madkv_tx_status madkv_tx_require(struct madkv_tx *tx, const struct madkv_guard *guards,
                                      size_t count)
{
    TX_ENTER(tx);
    struct wire_guard *all = tx->arguments = wire_realloc(tx->arguments, (count + 1) * sizeof *all);
    for (size_t i = 0; i < count; i++)
        all[i] = handle_guard(&guards[i]);
    return conclude_write(tx, tx_require(tx->core, all, count));
}

/* --- runs ------------------------------------------------------------------------------------- */

static enum madkv_tx_status make_core(struct madkv_tx *tx, int64_t timeout_ms)
{
    struct tx_config config = {.deadline = WIRE_NEVER};
    TX_ENTER(tx);
    if (timeout_ms > 0 && timeout_ms <= INT64_MAX / WIRE_MS / 2)
        config.deadline = client_clock() + timeout_ms * WIRE_MS;
    const ssize_t size = getrandom(&config.seed, sizeof config.seed, 0);
    assert(size == sizeof config.seed);
    tx->core = tx_new(&config);
    return MADKV_TX_OK;
}

struct madkv_tx *madkv_tx_open(int64_t timeout_ms)
{
    struct madkv_tx *tx = calloc(1, sizeof *tx);
    if (tx != NULL && make_core(tx, timeout_ms) != MADKV_TX_OK)
        madkv_tx_close(&tx);
    return tx;
}

void madkv_tx_close(struct madkv_tx **tx_p)
{
    struct madkv_tx *tx = *tx_p;
    *tx_p = NULL;
    if (tx == NULL)
        return;
    tx_free(tx->core);
    tx_table_free(&tx->results);
    wire_writer_free(&tx->request);
    free(tx->keys);
    free(tx->arguments);
    free(tx);
}

static enum madkv_tx_status refuse_in_function(struct madkv_tx *tx)
{
    return fail(tx, MADKV_TX_INVALID, "the function of madkv_transact may only read and write",
                CLIENT_REASON_NONE);
}

enum madkv_tx_status madkv_tx_begin(struct madkv_tx *tx)
{
    TX_ENTER(tx);
    if (tx->is_in_function)
        return refuse_in_function(tx);
    tx_table_cut(&tx->results, 0);
    tx->is_merged = false;
    return conclude(tx, tx_begin(tx->core, client_clock()));
}

enum madkv_tx_status madkv_tx_merge(struct madkv_tx *tx, const struct madkv_tx *other)
{
    TX_ENTER(tx);
    if (tx->is_in_function || other->is_in_function)
        return refuse_in_function(tx);
    if (other->error != MADKV_TX_OK) /* it may lack a write */
        return fail(tx, MADKV_TX_INVALID, "the other transaction has failed", CLIENT_REASON_NONE);
    const enum tx_status status = tx_merge(tx->core, other->core);
    tx->is_merged |= status == TX_OK;
    return conclude_write(tx, status);
}

enum madkv_tx_status madkv_tx_commit(struct madkv_tx *tx)
{
    TX_ENTER(tx);
    return tx->is_in_function ? refuse_in_function(tx)
                              : conclude(tx, tx_commit(tx->core, client_clock()));
}

enum madkv_tx_status madkv_tx_end(struct madkv_tx *tx)
{
    TX_ENTER(tx);
    return tx->is_in_function ? refuse_in_function(tx) : conclude(tx, tx_end(tx->core));
}

/* A function that has met a conflict or an error may have decided by reads that it never got. */
static enum madkv_tx_status run(struct madkv_tx *tx, madkv_tx_function *function, void *argument)
{
    if (madkv_tx_begin(tx) != MADKV_TX_OK)
        return tx->error;
    tx->is_in_function = true;
    const bool commits = function(tx, argument);
    tx->is_in_function = false;
    if (commits || tx->error != MADKV_TX_OK || tx_report(tx->core).has_conflict)
        return madkv_tx_commit(tx);
    return fail(tx, MADKV_TX_CANCELLED, "the function has cancelled the transaction",
                CLIENT_REASON_NONE);
}

enum madkv_tx_status madkv_transact(struct madkv *kv, madkv_tx_function *function, void *argument)
{
    struct madkv_tx *tx = madkv_tx_open(kv->timeout / WIRE_MS);
    enum madkv_tx_status status = MADKV_TX_CONFLICT;
    if (tx == NULL) {
        handle_invalid(kv, HANDLE_NO_MEMORY);
        kv->reason = CLIENT_REASON_NO_MEMORY;
        return MADKV_TX_HUNG_UP;
    }
    tx->kv = kv;
    while (status == MADKV_TX_CONFLICT)
        status = run(tx, function, argument);
    if (status != MADKV_TX_HUNG_UP)
        tx->error = MADKV_TX_OK;
    madkv_tx_end(tx);
    memcpy(kv->problem, tx->problem, sizeof kv->problem);
    kv->reason = tx->reason;
    madkv_tx_close(&tx);
    return status;
}
