#include "tools/monitor/engines.h"

#include <stdlib.h>

#include "client/net/net.h"
#include "client/redis/engine/rules/calls.h"
#include "tools/monitor/outage.h"
#include "tools/monitor/trouble.h"

/* The client of one partition. */
struct reader {
    struct client_net *net; /* knows only that partition's replicas */
    wire_time deadline;     /* of all its calls */
};

static uint64_t submit(void *reader, const struct client_call *call)
{
    return client_net_submit(((struct reader *)reader)->net, client_clock(), call);
}

/* Returns false if the call in flight fails, or takes too long. Else done->result is the caller's. */
static bool wait_for(struct reader *reader, struct client_done *done)
{
    if (client_net_wait(reader->net, reader->deadline, done) != CLIENT_NET_DONE)
        return false;
    if (done->outcome != CLIENT_OK)
        buf_unref(&done->result); /* a refusal may carry its reason */
    return done->outcome == CLIENT_OK;
}

/* Finds the engine whose keys follow *from, and moves *from behind them. */
static bool find_next(struct reader *reader, struct engine_key *from, char name[ENGINE_NAME_BYTES])
{
    const struct client_call call = {.op = WIRE_KV_SCAN,
                                     .key = span_of(from->bytes, from->size),
                                     .value = span_text(ENGINE_MARK "|"), /* follows '{' */
                                     .keys_only = true,
                                     .limit = 1};
    struct client_done done;
    struct span key, value;
    submit(reader, &call);
    if (!wait_for(reader, &done))
        return false;
    struct wire_reader pairs = wire_reader_of(buf_span(done.result));
    bool is_found = wire_kv_page_next(&pairs, &key, &value) && engine_name_of(key, name);
    if (is_found) {
        from->size = strlen(ENGINE_MARK "{}") + strlen(name);
        memcpy(from->bytes, key.data, from->size);
        from->bytes[from->size++] = UINT8_MAX;
    }
    buf_unref(&done.result);
    return is_found;
}

/* Returns false if the engine has no manifest that this program can read. */
static bool take_pairs(struct calls_answer *answer, struct picture_engine *engine)
{
    struct engine_manifest manifest;
    struct engine_head head;
    struct engine_figures figures;
    struct engine_owner owner = {0};
    struct engine_state state;
    if (answer->outcome != CALLS_HELD || !engine_manifest_decode(calls_next(answer), &manifest) ||
        !engine_head_decode(calls_next(answer), &head))
        return false;
    engine->snapshot_bytes = manifest.snapshot_bytes;
    engine->log_bytes = head.bytes - manifest.skipped_bytes;
    engine->log_records = head.end - manifest.first_record;
    if (engine_figures_decode(calls_next(answer), &figures)) {
        engine->memory_bytes = figures.memory_bytes;
        engine->keys = figures.keys;
    }
    if (engine_owner_decode(calls_next(answer), &owner)) {
        memcpy(engine->owner, owner.address, sizeof engine->owner);
        engine->pid = owner.pid;
    }
    if (engine_state_decode(calls_next(answer), &state))
        outage_take_state(engine, &state, owner.token);
    return true;
}

static bool read_engine(struct reader *reader, struct picture_engine *engine)
{
    struct calls calls = {.keys = engine_keys_new(engine->name), .submit = submit, .store = reader};
    struct client_done done;
    calls_get(&calls, ENGINE_MANIFEST, 0);
    calls_get(&calls, ENGINE_HEAD, 0);
    calls_get(&calls, ENGINE_FIGURES, 0);
    calls_get(&calls, ENGINE_OWNER, 0);
    calls_get(&calls, ENGINE_STATE, 0);
    calls_send(&calls, 0);
    engine_keys_free(&calls.keys);
    calls_free(&calls);
    if (!wait_for(reader, &done))
        return false;
    struct calls_answer answer = calls_open(&done);
    bool is_read = take_pairs(&answer, engine);
    buf_unref(&done.result);
    return is_read;
}

/* Keeps the order of names. While hash slots move, two partitions may show the same engine. */
static void add_engine(struct picture *picture, const struct picture_engine *engine)
{
    size_t at = 0;
    while (at < picture->engine_count && strcmp(picture->engines[at].name, engine->name) < 0)
        at++;
    if (at < picture->engine_count && strcmp(picture->engines[at].name, engine->name) == 0)
        return;
    picture->engines = wire_realloc(picture->engines, (picture->engine_count + 1) * sizeof *engine);
    memmove(picture->engines + at + 1, picture->engines + at,
            (picture->engine_count++ - at) * sizeof *engine);
    picture->engines[at] = *engine;
}

static void read_partition(struct picture *picture, const struct picture_group *group,
                           wire_time deadline)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX];
    struct client_net_config config = {.core = {.servers = addresses, .partition = group->id}};
    struct engine_key from = {.bytes = ENGINE_MARK "{", .size = strlen(ENGINE_MARK "{")};
    struct picture_engine engine = {.group = group->id};
    for (wire_replica r = 0; r < group->replica_count; r++)
        if (group->replicas[r].state == PICTURE_UP)
            addresses[config.core.server_count++] = group->replicas[r].address;
    struct reader reader = {.net = client_net_new(&config), .deadline = deadline};
    while (find_next(&reader, &from, engine.name)) {
        if (read_engine(&reader, &engine))
            add_engine(picture, &engine);
        engine = (struct picture_engine){.group = group->id};
    }
    client_net_destroy(&reader.net);
}

/* Any replica counts: a busy one leaves the figure out. */
static bool has_ttls(const struct picture_group *group)
{
    for (wire_replica r = 0; r < group->replica_count; r++)
        if (picture_figure(&group->replicas[r], "kv.expiring_records").value > 0)
            return true;
    return false;
}

void engines_gather(struct picture *picture)
{
    const wire_time deadline = client_clock() + ENGINES_MS * WIRE_MS;
    for (size_t g = 0; g < picture->group_count && client_clock() < deadline; g++) {
        const struct picture_group *group = &picture->groups[g];
        if (group->id != WIRE_GROUP_MANAGERS && group->has_leader && !group->majority_lost &&
            has_ttls(group))
            read_partition(picture, group, deadline);
    }
    if (picture->engine_count > 0)
        trouble_find(picture);
}
