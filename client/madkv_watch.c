/* Watches of the library (madkv.h), over those of the core (core_watch.h). */
#include "client/madkv_inside.h"

#include <stdio.h>

static_assert(MADKV_WATCHES_MAX == WIRE_CLIENT_WATCHES_MAX, "the header names the core's limit");
static_assert((int)MADKV_EVENT_PAIR == CLIENT_EVENT_PAIR &&
                  (int)MADKV_EVENT_PUT == CLIENT_EVENT_PUT &&
                  (int)MADKV_EVENT_REMOVED == CLIENT_EVENT_REMOVED &&
                  (int)MADKV_EVENT_EXPIRED == CLIENT_EVENT_EXPIRED &&
                  (int)MADKV_EVENT_CURRENT == CLIENT_EVENT_CURRENT &&
                  (int)MADKV_EVENT_RESET == CLIENT_EVENT_RESET,
              "events keep their kind");

static const char *fault_of(const struct madkv_watching *what,
                            const struct client_watching *watching)
{
    if (what->key != NULL && what->prefix_size > 0)
        return "watch a key or a prefix, one of the two";
    if (!wire_topic_ok(watching->topic))
        return watching->topic.is_prefix ? "a prefix is at most 511 bytes"
                                         : "a key is 1 to 511 bytes";
    return what->place == NULL ? NULL : client_place_fault(watching->topic, what->place);
}

enum madkv_outcome madkv_watch(struct madkv *kv, const struct madkv_watching *what, uint64_t *watch)
{
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    struct client_watching watching = {.topic = {span_of(what->key, what->key_size), false},
                                       .keys_only = what->keys_only,
                                       .from_now = what->from_now,
                                       .place = what->place,
                                       .timeout = kv->timeout};
    if (what->key == NULL)
        watching.topic = (struct wire_topic){span_of(what->prefix, what->prefix_size), true};
    const char *fault = fault_of(what, &watching);
    if (fault != NULL)
        return handle_invalid(kv, fault);
    uint64_t id = client_net_watch(kv->net, &watching);
    if (id == 0) {
        kv->reason = CLIENT_REASON_NONE;
        snprintf(kv->problem, sizeof kv->problem, "%d watches are open", MADKV_WATCHES_MAX);
        return MADKV_FULL;
    }
    kv->open_watches++;
    handle_arm(kv);
    HANDLE_TELL(watch, id);
    return MADKV_OK;
}

/* Drops the results of that watch that wait. Returns whether one was its failure. */
static bool drop_results(struct madkv *kv, uint64_t watch)
{
    size_t kept = 0;
    bool failed = false;
    for (size_t i = 0; i < kv->ended.count; i++) {
        struct client_done *ended = &kv->ended.all[kv->ended.first];
        if (ended[i].call != watch) {
            ended[kept++] = ended[i];
            continue;
        }
        failed = failed || ended[i].outcome != CLIENT_OK;
        buf_unref(&ended[i].result);
    }
    kv->ended.count = kept;
    return failed;
}

void madkv_unwatch(struct madkv *kv, uint64_t watch)
{
    HANDLE_ENTER(kv, );
    struct client_core *core = client_net_watches(kv->net);
    size_t before = client_core_watching(core);
    handle_gather(kv); /* its failure may be among them */
    if (!client_core_unwatch(core, watch))
        return;
    if (drop_results(kv, watch) || client_core_watching(core) < before)
        kv->open_watches--;
    handle_arm(kv);
}

static bool next_event(struct madkv *kv, uint64_t watch, struct madkv_event *event)
{
    struct client_event taken;
    if (!client_core_next_event(client_net_watches(kv->net), watch, &taken))
        return false;
    HANDLE_TELL(event, {.kind = (enum madkv_event_kind)taken.kind,
                        .key = handle_bytes(taken.told.key),
                        .value = handle_bytes(taken.told.value),
                        .version = taken.told.version,
                        .life_ms = taken.told.life,
                        .continues = taken.told.continues});
    return true;
}

bool madkv_next_event(struct madkv *kv, struct madkv_event *event)
{
    HANDLE_ENTER(kv, false);
    return next_event(kv, kv->watch, event);
}

void madkv_defer_events(struct madkv *kv)
{
    kv->watch = 0;
}

bool madkv_take_event(struct madkv *kv, uint64_t watch, struct madkv_event *event)
{
    HANDLE_ENTER(kv, false);
    if (next_event(kv, watch, event))
        return true;
    client_net_resume(kv->net, watch);
    handle_arm(kv);
    return false;
}

enum madkv_outcome madkv_sync(struct madkv *kv, uint64_t watch)
{
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    if (!client_core_has_watch(client_net_core(kv->net), watch))
        return handle_invalid(kv, "there is no such watch");
    client_net_sync(kv->net, watch);
    handle_arm(kv);
    return MADKV_OK;
}

bool madkv_watch_is_stalled(struct madkv *kv, uint64_t watch)
{
    HANDLE_ENTER(kv, false);
    return client_core_is_stalled(client_net_core(kv->net), client_clock(), watch);
}

const char *madkv_place(struct madkv *kv, uint64_t watch)
{
    HANDLE_ENTER(kv, NULL);
    wire_writer_clear(&kv->place);
    bool is_there = client_core_place(client_net_core(kv->net), watch, &kv->place);
    return is_there ? (const char *)kv->place.data : NULL;
}
