/* Watches of the client core: see core_watch.h.
 *
 * The progress of a part moves only with the events that the caller takes. So whatever becomes of
 * a page or a question, the next question begins just behind the last event taken. */
#include "client/core/core_watch_inside.h"

#include <stdlib.h>

#include "wire/kv/move.h"

struct watch *watch_find(const struct client_core *core, uint64_t id)
{
    for (uint32_t i = 0; i < core->watch_room; i++)
        if (core->watches[i] != NULL && core->watches[i]->id == id)
            return core->watches[i];
    return NULL;
}

/* --- parts ------------------------------------------------------------------------------------ */

void watch_set_progress(struct watch_part *part, const struct wire_progress *progress)
{
    part->place = progress->place;
    part->listed = progress->listed;
    wire_writer_clear(&part->cursor);
    if (progress->cursor.size > 0)
        wire_write_raw(&part->cursor, progress->cursor);
}

/* Replaces all parts with new ones. No old part may have a request or a page. */
void watch_make_parts(struct watch *watch, uint32_t count)
{
    struct watch_part *parts = count == 0 ? NULL : wire_calloc(count, sizeof *parts);
    for (uint32_t i = 0; i < watch->part_count; i++)
        wire_writer_free(&watch->parts[i].cursor);
    free(watch->parts);
    watch->parts = parts;
    watch->part_count = count;
    watch->reading = 0;
    for (uint32_t i = 0; i < count; i++)
        watch->parts[i] =
            (struct watch_part){.listed = watch->from_now, .replica = WIRE_NO_REPLICA};
}

static void drop_question(struct client_core *core, struct watch_part *part)
{
    if (part->request != NULL)
        request_free(core, &part->request);
}

static void stop_parts(struct client_core *core, struct watch *watch)
{
    for (uint32_t i = 0; i < watch->part_count; i++) {
        drop_question(core, &watch->parts[i]);
        buf_unref(&watch->parts[i].page);
    }
}

/* Resets the watch. All parts begin anew, since the caller cannot tell which keys a partition has.
 * Their progress stays until the caller has taken the RESET, so a place from before it leads to
 * RESET again. */
static void lose(struct client_core *core, struct watch *watch)
{
    stop_parts(core, watch);
    watch->is_lost = true;
}

/* --- questions -------------------------------------------------------------------------------- */

static void ask(struct client_core *core, struct watch *watch, uint32_t index)
{
    uint32_t group = watch->topic.is_prefix ? index : route_group_of_key(core, watch->topic.key);
    struct request *request = request_new(core, REQUEST_FOR_WATCH, WIRE_CALL_READ, group, NULL);
    request->watch = watch;
    request->part = index;
    request->number = watch->index;
    watch->parts[index].request = request;
    if (watch->parts[index].stalls_at == 0)
        watch->parts[index].stalls_at = core->now + WIRE_WATCH_WAIT_TIME + CLIENT_WATCH_PATIENCE;
    request_enqueue(core, request);
}

/* A repeated question does not wait for changes, so that its answer shows at once that the group
 * has recovered. */
static enum wire_watch_mode mode_of(const struct watch_part *part)
{
    if (!part->is_current)
        return WIRE_WATCH_SYNC;
    return part->request->sends.first == 0 ? WIRE_WATCH_WAIT : WIRE_WATCH_NOW;
}

/* Only a refusal tells a client without managers that its servers lack some hash slots. */
static uint64_t expected_share(const struct client_core *core, const struct group *group)
{
    bool expects_all = core->whole_share != 0 && core->coverage == COVERAGE_EXPECTED;
    return expects_all ? core->whole_share : group->share;
}

void watch_aim(struct client_core *core, struct group *group, struct request *request)
{
    const struct watch *watch = request->watch;
    struct watch_part *part = &watch->parts[request->part];
    struct wire_question question = {.topic = watch->topic,
                                     .keys_only = watch->keys_only,
                                     .mode = mode_of(part),
                                     .progress = watch_progress(part)};
    struct wire_writer bytes = {0};
    if (watch->topic.is_prefix)
        question.share = expected_share(core, group);
    if (part->asks_goal)
        question.progress.place = (struct wire_place){0};
    wire_question_encode(&question, &bytes);
    request->share = question.share;
    buf_unref(&request->payload);
    request->payload = wire_writer_take(&bytes);
    wire_writer_free(&bytes);
    /* The replica that gave the place has it for certain; another one may be behind. */
    if (path_may_read(&group->path, part->replica)) {
        request->spread = true;
        request->to = part->replica;
    }
    part->replica = WIRE_NO_REPLICA;
    request->due = core->now + CLIENT_WATCH_PATIENCE +
                   (question.mode == WIRE_WATCH_WAIT ? WIRE_WATCH_WAIT_TIME : 0);
}

static bool is_current(const struct watch *watch)
{
    for (uint32_t i = 0; i < watch->part_count; i++)
        if (!watch->parts[i].is_current)
            return false;
    return watch->part_count > 0;
}

static bool has_events(const struct watch *watch)
{
    for (uint32_t i = 0; i < watch->part_count; i++)
        if (watch->parts[i].page != NULL)
            return true;
    return watch->is_lost || (watch->owes_current && is_current(watch));
}

static void tell(struct client_core *core, struct watch *watch, enum client_reason reason)
{
    core_effect(core, CLIENT_DONE)->done =
        (struct client_done){.call = watch->id,
                             .context = watch->context,
                             .op = WIRE_KV_WATCH,
                             .outcome = reason == CLIENT_REASON_NONE ? CLIENT_OK : CLIENT_FAILED,
                             .reason = reason};
    watch->is_told = true;
    watch->told_at = core->now;
}

/* Names the partitions that the watch's keys lie in; 0: as the cluster was founded. */
static uint64_t route_of(const struct client_core *core, const struct watch *watch)
{
    if (core->table_name == 0 || watch->topic.is_prefix)
        return core->table_name;
    uint32_t slot = wire_key_slot(watch->topic.key, core->shape.has_tags);
    uint32_t owner = core->shape.table.partitions[slot];
    return owner == wire_map_partition(slot, core->shape.founded_partitions) ? 0 : owner + 1;
}

/* Asks what may be asked, and tells the caller of events. */
static void advance(struct client_core *core, struct watch *watch)
{
    if (watch->has_failed || core->server_groups == 0)
        return;
    uint32_t count = watch->topic.is_prefix ? core->owner_reach : 1;
    if (watch->part_count == 0) {
        watch_make_parts(watch, count);
        watch->route = route_of(core, watch);
    }
    if (watch->part_count != count || watch->route != route_of(core, watch))
        lose(core, watch);
    for (uint32_t i = 0; i < count && !watch->is_lost && !watch->is_told; i++) {
        struct watch_part *part = &watch->parts[i];
        if (watch->topic.is_prefix && core->servers[i]->is_empty)
            part->is_current = part->has_answered = true;
        else if (part->request == NULL && part->page == NULL)
            ask(core, watch, i);
    }
    if (!watch->is_told && has_events(watch))
        tell(core, watch, CLIENT_REASON_NONE);
}

void watch_fail(struct client_core *core, struct watch *watch, enum client_reason reason)
{
    assert(!watch->has_failed && reason != CLIENT_REASON_NONE);
    stop_parts(core, watch);
    watch->has_failed = true;
    watch->deadline = WIRE_NEVER;
    core->watch_count--;
    core->counters.failed++;
    tell(core, watch, reason);
}

/* --- answers ---------------------------------------------------------------------------------- */

/* Whether the events are of the topic, and in order: changes by the log, then pairs by key. */
static bool news_ok(const struct watch *watch, const struct watch_part *part, struct wire_news news)
{
    struct wire_progress before = watch_progress(part);
    struct wire_event event;
    bool lists = false;
    while (wire_event_next(&news.events, &event)) {
        bool is_pair = event.kind == WIRE_EVENT_PAIR;
        bool follows = is_pair ? !before.listed && span_compare(event.key, before.cursor) > 0
                               : !lists && wire_place_less(before.place, event.behind);
        if (!follows || !wire_topic_has(watch->topic, event.key))
            return false;
        lists = is_pair;
        if (is_pair)
            before.cursor = event.key;
        else
            before.place = event.behind;
    }
    return news.outcome == WIRE_WATCH_CUT || news.progress.listed ||
           (!before.listed && span_equal(news.progress.cursor, before.cursor));
}

/* Asks another replica, which may still have the place, if all replicas answer reads. Returns false
 * if none is left. */
static bool ask_another(struct client_core *core, struct watch_part *part, wire_replica from)
{
    const struct group *group = group_find(core, part->request->group);
    part->tried |= 1u << from;
    for (wire_replica i = 0; i < group->path.replica_count; i++) {
        if ((part->tried >> i & 1) != 0 || !path_may_read(&group->path, i))
            continue;
        part->tried |= 1u << i;
        part->replica = i;
        request_enqueue(core, part->request);
        return true;
    }
    return false;
}

/* Beside steady writers, a watcher that is a page behind may never get an answer CURRENT. So it asks
 * for the present place, as a watch from now on does, and needs to get only that far. */
static void end_page(struct watch_part *part)
{
    watch_set_progress(part, &part->news.progress);
    bool has_goal = part->goal.position != 0;
    part->is_current |=
        part->is_page_current || (has_goal && !wire_place_less(part->place, part->goal));
    part->asks_goal =
        !part->is_current && !has_goal && part->listed && part->news.outcome == WIRE_WATCH_MORE;
    buf_unref(&part->page);
}

static void note_answer(struct watch *watch, struct watch_part *part)
{
    part->has_answered = true;
    part->stalls_at = 0;
    for (uint32_t i = 0; i < watch->part_count; i++)
        if (!watch->parts[i].has_answered)
            return;
    watch->deadline = WIRE_NEVER;
}

void watch_answered(struct client_core *core, struct request *request, wire_replica from,
                    struct buf *payload)
{
    struct watch *watch = request->watch;
    struct watch_part *part = &watch->parts[request->part];
    assert(part->request == request && part->page == NULL);
    if (wire_news_decode(buf_span(payload), &part->news) != WIRE_OK ||
        !news_ok(watch, part, part->news)) {
        core->counters.malformed++;
        watch_fail(core, watch, CLIENT_REASON_BAD_ANSWER);
        return;
    }
    note_answer(watch, part);
    if (watch->topic.is_prefix && core->coverage == COVERAGE_REFUSED)
        core->coverage = COVERAGE_PARTIAL;
    if (part->asks_goal) {
        drop_question(core, part);
        part->goal = part->news.progress.place;
        part->asks_goal = false;
        part->replica = from;
    } else if (part->news.outcome != WIRE_WATCH_CUT) {
        drop_question(core, part);
        part->page = buf_ref(payload);
        part->is_page_current = part->news.outcome == WIRE_WATCH_CURRENT;
        part->replica = from;
        part->tried = 0;
        if (!wire_read_more(&part->news.events))
            end_page(part);
    } else if (!ask_another(core, part, from)) {
        watch->deadline = WIRE_NEVER; /* the caller may take long over the RESET */
        lose(core, watch);
    }
    advance(core, watch);
}

bool watch_ask_plainly(struct client_core *core, struct request *request)
{
    if (core->whole_share == 0 || request->share != core->whole_share)
        return false;
    if (core->coverage == COVERAGE_EXPECTED)
        core->coverage = COVERAGE_REFUSED;
    request_enqueue(core, request);
    return true;
}

/* With managers, the next shape either repeats the question or causes a RESET. Without them no
 * shape comes, so a watch of a prefix accepts whatever slots its servers own. */
void watch_moved(struct client_core *core, struct request *request)
{
    struct watch *watch = request->watch;
    if (!core->fixed) {
        drop_question(core, &watch->parts[request->part]);
        shape_refused(core);
    } else if (watch->topic.is_prefix && request->share == 0) {
        core->servers[0]->share = WIRE_SHARE_ANY;
        request_enqueue(core, request);
    } else {
        watch_fail(core, watch, CLIENT_REASON_WRONG_GROUP);
    }
}

/* --- events ----------------------------------------------------------------------------------- */

static void take_event(struct watch *watch, struct watch_part *part, struct client_event *event)
{
    wire_event_next(&part->news.events, &event->told);
    event->kind = (enum client_event_kind)event->told.kind;
    watch->lent = buf_ref(part->page);
    if (!wire_read_more(&part->news.events))
        end_page(part);
    else if (event->kind == CLIENT_EVENT_PAIR)
        watch_set_progress(part, &(struct wire_progress){.place = part->news.progress.place,
                                                         .cursor = event->told.key});
    else
        part->place = event->told.behind;
}

bool client_core_next_event(struct client_core *core, uint64_t id, struct client_event *event)
{
    struct watch *watch = watch_find(core, id);
    if (watch == NULL || watch->has_failed || !watch->is_told)
        return false;
    buf_unref(&watch->lent);
    *event = (struct client_event){.kind = CLIENT_EVENT_RESET};
    if (watch->is_lost) {
        watch_make_parts(watch, 0);
        watch->is_lost = false;
        watch->owes_current = true;
        return true;
    }
    for (uint32_t i = 0; i < watch->part_count; i++) {
        struct watch_part *part = &watch->parts[watch->reading];
        if (part->page != NULL) {
            take_event(watch, part, event);
            event->partition = watch->topic.is_prefix ? watch->reading
                                                      : route_group_of_key(core, watch->topic.key);
            return true;
        }
        watch->reading = (watch->reading + 1) % watch->part_count;
    }
    if (!watch->owes_current || !is_current(watch))
        return false;
    watch->owes_current = false;
    event->kind = CLIENT_EVENT_CURRENT;
    return true;
}

static void heed_deadline(struct client_core *core, const struct watch *watch)
{
    if (watch->deadline < core->next_timeout)
        core->next_timeout = watch->deadline;
}

void client_core_resume(struct client_core *core, wire_time now, uint64_t id,
                        struct client_out *out)
{
    struct watch *watch = watch_find(core, id);
    if (watch == NULL)
        return;
    core_begin(core, now, out);
    buf_unref(&watch->lent);
    if (watch->is_told && watch->deadline != WIRE_NEVER) {
        watch->deadline += core->now - watch->told_at;
        heed_deadline(core, watch);
    }
    watch->is_told = false;
    advance(core, watch);
    core_finish(core);
}

void client_core_sync(struct client_core *core, wire_time now, uint64_t id, struct client_out *out)
{
    struct watch *watch = watch_find(core, id);
    if (watch == NULL)
        return;
    core_begin(core, now, out);
    watch->owes_current = true;
    for (uint32_t i = 0; i < watch->part_count; i++) { /* answers to earlier questions are older */
        struct watch_part *part = &watch->parts[i];
        if (part->request != NULL && part->request->state == REQUEST_FLIGHT)
            part->replica = part->request->to; /* the next question replaces it at that replica */
        drop_question(core, part);
        part->is_current = part->is_page_current = false;
        part->goal = (struct wire_place){0};
    }
    advance(core, watch);
    core_finish(core);
}

/* --- watches come and go ---------------------------------------------------------------------- */

/* Returns WIRE_CLIENT_WATCHES_MAX if no index is free. */
static uint32_t free_index(struct client_core *core)
{
    uint32_t index = 0;
    while (index < core->watch_room && core->watches[index] != NULL)
        index++;
    if (index == core->watch_room && index < WIRE_CLIENT_WATCHES_MAX) {
        core->watches = wire_realloc(core->watches, (index + 1) * sizeof(struct watch *));
        core->watches[core->watch_room++] = NULL;
    }
    return index;
}

uint64_t client_core_watch(struct client_core *core, wire_time now,
                           const struct client_watching *watching, struct client_out *out)
{
    struct span key = watching->topic.key;
    assert(wire_topic_ok(watching->topic) && watching->timeout >= 0);
    uint32_t index = free_index(core);
    if (core->closed || index == WIRE_CLIENT_WATCHES_MAX)
        return 0;
    core_begin(core, now, out);
    struct watch *watch = wire_calloc(1, sizeof *watch + key.size);
    *watch =
        (struct watch){.id = ++core->last_call,
                       .index = index,
                       .topic = {span_of(watch->key, key.size), watching->topic.is_prefix},
                       .keys_only = watching->keys_only,
                       .from_now = watching->from_now,
                       .context = watching->context,
                       .deadline = watching->timeout == 0 ? WIRE_NEVER : now + watching->timeout,
                       .owes_current = true};
    if (key.size > 0)
        memcpy(watch->key, key.data, key.size);
    if (watching->place != NULL)
        place_restore(watch, watching->place);
    heed_deadline(core, watch);
    core->watches[index] = watch;
    core->watch_count++;
    advance(core, watch);
    core_finish(core);
    return watch->id;
}

static void free_watch(struct client_core *core, struct watch *watch)
{
    stop_parts(core, watch);
    watch_make_parts(watch, 0);
    buf_unref(&watch->lent);
    core->watch_count -= !watch->has_failed;
    core->watches[watch->index] = NULL;
    free(watch);
}

bool client_core_unwatch(struct client_core *core, uint64_t id)
{
    struct watch *watch = watch_find(core, id);
    if (watch == NULL)
        return false;
    free_watch(core, watch);
    return true;
}

bool client_core_has_watch(const struct client_core *core, uint64_t id)
{
    return watch_find(core, id) != NULL;
}

bool client_core_is_stalled(const struct client_core *core, wire_time now, uint64_t id)
{
    const struct watch *watch = watch_find(core, id);
    for (uint32_t i = 0; watch != NULL && i < watch->part_count; i++)
        if (watch->parts[i].stalls_at != 0 && now >= watch->parts[i].stalls_at)
            return true;
    return watch != NULL && core->server_groups == 0;
}

size_t client_core_watching(const struct client_core *core)
{
    return core->watch_count;
}

bool client_core_watches_part(const struct client_core *core)
{
    return core->coverage == COVERAGE_PARTIAL;
}

/* --- all of them ------------------------------------------------------------------------------ */

void watches_evict(struct client_core *core)
{
    for (uint32_t i = 0; i < core->watch_room; i++)
        if (core->watches[i] != NULL)
            stop_parts(core, core->watches[i]);
}

void watches_house(struct client_core *core)
{
    for (uint32_t i = 0; i < core->watch_room; i++)
        if (core->watches[i] != NULL)
            advance(core, core->watches[i]);
}

wire_time watches_time_out(struct client_core *core)
{
    wire_time next = WIRE_NEVER;
    for (uint32_t i = 0; i < core->watch_room; i++) {
        struct watch *watch = core->watches[i];
        if (watch == NULL || watch->is_told)
            continue;
        if (watch->deadline <= core->now)
            watch_fail(core, watch, CLIENT_REASON_TIMEOUT);
        else if (watch->deadline < next)
            next = watch->deadline;
    }
    return next;
}

void watches_free(struct client_core *core)
{
    for (uint32_t i = 0; i < core->watch_room; i++)
        if (core->watches[i] != NULL)
            free_watch(core, core->watches[i]);
    free(core->watches);
    core->watches = NULL;
    core->watch_room = 0;
}
