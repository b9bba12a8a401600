#include "client/cli/loader.h"

#include <signal.h>
#include <stdio.h>

#include "client/cli/dump_text.h"

enum {
    PATIENCE_MS = 200, /* between two looks for a signal */
    SLACK_MS = 60000,  /* by which the clocks of two hosts may differ */
};

static volatile sig_atomic_t interrupted;

static void interrupt(int signal_number)
{
    (void)signal_number;
    interrupted = 1;
}

void loader_catch_signals(void)
{
    const struct sigaction action = {.sa_handler = interrupt, .sa_flags = (int)SA_RESETHAND};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

bool loader_goes_on(const struct loader *self)
{
    return self->bad_number == 0 && !interrupted;
}

void loader_fail(struct loader *self, uint64_t number, const char *problem)
{
    if (self->bad_number != 0 && self->bad_number <= number)
        return;
    self->bad_number = number;
    snprintf(self->problem, sizeof self->problem, "%s", problem);
}

/* --- calls ------------------------------------------------------------------------------------ */

static void keep(struct loader *self, struct loader_call *call, enum madkv_outcome outcome)
{
    if (outcome == MADKV_OK) {
        self->calls[self->call_count++] = *call;
        return;
    }
    loader_fail(self, call->pair.number, madkv_problem(self->kv));
    buf_unref(&call->bytes);
}

/* seen: what the key must still be; NULL: anything. */
static void start_write(struct loader *self, const struct loader_pair *pair,
                        const struct madkv_item *seen, enum loader_fate fate)
{
    const bool replaces = seen != NULL && seen->found;
    struct loader_call call = {.pair = *pair, .fate = fate};
    const struct madkv_guard same = {.kind = replaces ? MADKV_HAS_VERSION : MADKV_ABSENT,
                                     .key = pair->key.data,
                                     .key_size = pair->key.size,
                                     .version = replaces ? seen->version : 0};
    const struct madkv_effect put = {.kind = MADKV_DO_PUT,
                                     .key = pair->key.data,
                                     .key_size = pair->key.size,
                                     .value = pair->value.data,
                                     .value_size = pair->value.size,
                                     .life_ms = pair->life_ms};
    keep(self, &call,
         seen == NULL && pair->life_ms == MADKV_EVER
             ? madkv_start(self->kv, MADKV_PUT, put.key, put.key_size, put.value, put.value_size,
                           &call.call)
             : madkv_start_check(self->kv, &same, seen != NULL, &put, 1, &call.call));
}

/* A check makes an upgraded partition use versions, as the write's guard needs. A dry run must not. */
static void start_read(struct loader *self, const struct loader_pair *pair)
{
    const struct madkv_effect get = {
        .kind = MADKV_DO_GET, .key = pair->key.data, .key_size = pair->key.size};
    uint8_t *bytes;
    struct loader_call call = {.pair = *pair,
                               .bytes = buf_new(get.key_size + pair->value.size, &bytes)};
    call.pair.key.data = memcpy(bytes, get.key, get.key_size);
    if (pair->value.size > 0)
        call.pair.value.data = memcpy(bytes + get.key_size, pair->value.data, pair->value.size);
    keep(self, &call,
         self->is_dry
             ? madkv_start(self->kv, MADKV_ITEM, get.key, get.key_size, NULL, 0, &call.call)
             : madkv_start_check(self->kv, NULL, 0, &get, 1, &call.call));
}

static bool is_written(const struct loader *self, enum loader_fate fate)
{
    return fate == LOADER_STORED ||
           (self->mode == LOADER_REPLACE && (fate == LOADER_DIFFERENT || fate == LOADER_OTHER_TTL));
}

static void count(struct loader *self, const struct loader_pair *pair, enum loader_fate fate)
{
    self->fates[fate]++;
    self->pairs++;
    self->expiring += fate == LOADER_STORED && pair->life_ms != MADKV_EVER;
    self->revived +=
        is_written(self, fate) && pair->life_ms != MADKV_EVER && pair->life_ms <= self->age_ms;
}

/* A TTL that ends later than the pair's was renewed, or restored before. */
static bool has_other_ttl(const struct loader *self, const struct loader_pair *pair,
                          const struct madkv_item *item)
{
    if (pair->life_ms == MADKV_EVER || item->life_ms == MADKV_EVER)
        return pair->life_ms != item->life_ms;
    return item->life_ms + self->age_ms + SLACK_MS < pair->life_ms;
}

static enum loader_fate compare(const struct loader *self, const struct loader_pair *pair,
                                const struct madkv_item *item)
{
    if (!item->found)
        return LOADER_STORED;
    if (span_equal(pair->value, span_of(item->value.data, item->value.size)))
        return has_other_ttl(self, pair, item) ? LOADER_OTHER_TTL : LOADER_EQUAL;
    return item->life_ms == MADKV_EVER || self->replaces_held ? LOADER_DIFFERENT : LOADER_HELD;
}

static void take_item(struct loader *self, const struct loader_pair *pair)
{
    struct madkv_item item;
    if (!madkv_next_item(self->kv, &item)) {
        loader_fail(self, pair->number, "the answer to a read lacks its key");
        return;
    }
    const enum loader_fate fate = compare(self, pair, &item);
    if (!self->is_dry && is_written(self, fate))
        start_write(self, pair, &item, fate);
    else
        count(self, pair, fate);
}

static void take_result(struct loader *self, const struct madkv_result *result)
{
    size_t i = 0;
    while (self->calls[i].call != result->call)
        i++;
    struct loader_call call = self->calls[i];
    self->calls[i] = self->calls[--self->call_count];
    if (result->outcome != MADKV_OK)
        loader_fail(self, call.pair.number, madkv_problem(self->kv));
    else if (call.bytes != NULL)
        take_item(self, &call.pair);
    else if (result->op == MADKV_CHECK && result->checked.end != MADKV_HELD)
        count(self, &call.pair, LOADER_OVERTAKEN);
    else
        count(self, &call.pair, call.fate);
    buf_unref(&call.bytes);
}

/* Waits until no more than so many calls are in flight. */
static void wait_for(struct loader *self, size_t most)
{
    struct madkv_result result;
    while (self->call_count > most && !interrupted) {
        const enum madkv_outcome outcome = madkv_wait(self->kv, PATIENCE_MS, &result);
        if (outcome == MADKV_OK)
            take_result(self, &result);
        else if (outcome == MADKV_HUNG_UP)
            interrupted = 1;
    }
    dump_say_progress(&self->said, self->pairs);
}

void loader_push(struct loader *self)
{
    struct madkv_result result;
    while (self->call_count > 0 && madkv_wait(self->kv, 0, &result) == MADKV_OK)
        take_result(self, &result);
}

void loader_add(struct loader *self, const struct loader_pair *pair)
{
    if (self->mode == LOADER_PUT_ALL)
        start_write(self, pair, NULL, LOADER_STORED);
    else
        start_read(self, pair);
    if (self->call_count == MADKV_CALLS_MAX) {
        wait_for(self, MADKV_CALLS_MAX - 1);
        loader_push(self); /* the next ones travel together */
    }
}

void loader_finish(struct loader *self, uint64_t next_number)
{
    wait_for(self, 0);
    for (size_t i = 0; i < self->call_count; i++) {
        loader_fail(self, self->calls[i].pair.number, "interrupted");
        buf_unref(&self->calls[i].bytes);
    }
    if (interrupted)
        loader_fail(self, next_number, "interrupted");
}
