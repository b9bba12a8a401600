#include "client/cli/call.h"

#include <assert.h>
#include <poll.h>

/* Input that comes sooner than this costs no work for the handle's descriptor. */
enum { BUSY_MS = 1000 };

bool call_await_input(struct madkv *kv, int descriptor)
{
    struct pollfd polls[] = {{.fd = descriptor, .events = POLLIN}, {.events = POLLIN}};
    struct madkv_result none;
    int ready = poll(polls, 1, BUSY_MS);
    while (ready >= 0 && polls[0].revents == 0) {
        polls[1].fd = madkv_descriptor(kv);
        madkv_wait(kv, 0, &none);
        ready = poll(polls, 2, -1);
    }
    return ready >= 0;
}

static void get(struct madkv *kv, struct span key, bool with_version, struct call_answer *answer)
{
    struct madkv_item item = {0};
    if (!with_version) {
        answer->outcome = madkv_get(kv, key.data, key.size, &answer->found, &answer->value);
        return;
    }
    answer->outcome = madkv_get_item(kv, key.data, key.size, &item);
    answer->found = item.found;
    answer->value = item.value;
    answer->version = item.version;
}

const char *call_end_text(enum madkv_end end)
{
    static const char *const texts[] = {
        [MADKV_HELD] = "done",
        [MADKV_NOT_HELD] = "the condition does not hold",
        [MADKV_NO_NUMBER] = "the value is no whole number of 64 bits",
        [MADKV_OUT_OF_RANGE] = "the sum is no number of 64 bits",
        [MADKV_TOO_LARGE] = "the values to read are too large for one answer"};
    return texts[end];
}

/* Runs a CHECK of one effect and an optional guard. */
static void check(struct madkv *kv, const struct madkv_guard *guard,
                  const struct madkv_effect *effect, struct call_answer *answer)
{
    struct madkv_checked checked = {0};
    struct madkv_item item = {0};
    answer->outcome = madkv_check(kv, guard, guard != NULL, effect, 1, &checked);
    if (answer->outcome != MADKV_OK)
        return;
    if (checked.end == MADKV_NO_NUMBER || checked.end == MADKV_OUT_OF_RANGE) {
        answer->outcome = MADKV_FAILED;
        answer->problem = call_end_text(checked.end);
        return;
    }
    madkv_next_item(kv, &item);
    answer->is_set = checked.end == MADKV_HELD;
    answer->found = item.found;
    answer->version = item.version;
    answer->value = item.value;
}

/* Also serves a PUT with a TTL, which has no condition. */
static void set_if(struct madkv *kv, const struct line_call *call, struct call_answer *answer)
{
    const struct madkv_guard guard = {.kind =
                                          call->verb == VERB_CAS ? MADKV_HAS_VALUE : MADKV_ABSENT,
                                      .key = call->key.data,
                                      .key_size = call->key.size,
                                      .value = call->old.data,
                                      .value_size = call->old.size};
    const struct madkv_effect put = {.kind = MADKV_DO_PUT,
                                     .key = call->key.data,
                                     .key_size = call->key.size,
                                     .value = call->value.data,
                                     .value_size = call->value.size,
                                     .life_ms = call->life_ms};
    check(kv, call->verb == VERB_PUT ? NULL : &guard, &put, answer);
}

static void add_to(struct madkv *kv, const struct line_call *call, struct call_answer *answer)
{
    const struct madkv_effect effect = {.kind = MADKV_DO_ADD,
                                        .key = call->key.data,
                                        .key_size = call->key.size,
                                        .amount = call->amount,
                                        .life_ms = MADKV_KEEP};
    check(kv, NULL, &effect, answer);
}

static void find_place(struct madkv *kv, const struct madkv_options *options, struct span key,
                       struct call_answer *answer)
{
    bool found;
    struct madkv_bytes value;
    answer->problem = where_find(kv, options->timeout_ms, key, &answer->place);
    answer->outcome = answer->problem == NULL ? MADKV_OK : MADKV_FAILED;
    answer->found = answer->place.leader[0] != '\0';
    if (answer->found &&
        options->server_addrs != NULL) /* they may be servers of another partition */
        answer->outcome = madkv_get(kv, key.data, key.size, &found, &value);
}

struct call_answer call_make(struct madkv *kv, const struct madkv_options *options,
                             const struct line_call *call, bool with_version)
{
    const struct span k = call->key;
    const struct span v = call->value;
    struct call_answer answer = {0};
    switch (call->verb) {
    case VERB_PUT:
        if (call->life_ms != MADKV_EVER)
            set_if(kv, call, &answer);
        else
            answer.outcome = madkv_put(kv, k.data, k.size, v.data, v.size, &answer.found);
        break;
    case VERB_SWAP:
        answer.outcome =
            madkv_swap(kv, k.data, k.size, v.data, v.size, &answer.found, &answer.value);
        break;
    case VERB_GET:
        get(kv, k, with_version, &answer);
        break;
    case VERB_DELETE:
        if (call->prefix.size > 0)
            answer.outcome =
                madkv_delete_prefix(kv, call->prefix.data, call->prefix.size, &answer.count);
        else
            answer.outcome = madkv_delete(kv, k.data, k.size, &answer.found);
        break;
    case VERB_CAS:
    case VERB_CREATE:
        set_if(kv, call, &answer);
        break;
    case VERB_INCR:
        add_to(kv, call, &answer);
        break;
    case VERB_WHERE:
        find_place(kv, options, k, &answer);
        break;
    default:
        assert(!"a scan, or no call");
    }
    if (answer.outcome != MADKV_OK && answer.problem == NULL)
        answer.problem = madkv_problem(kv);
    return answer;
}

struct madkv_range call_range(const struct line_call *call)
{
    return (struct madkv_range){.from = call->key.data,
                                .from_size = call->key.size,
                                .to = call->value.data,
                                .to_size = call->value.size,
                                .prefix = call->prefix.data,
                                .prefix_size = call->prefix.size,
                                .limit = call->limit,
                                .keys_only = call->keys_only,
                                .one_page = true};
}

struct call_answer call_scan(struct madkv *kv, const struct line_call *call, call_visit *visit,
                             void *context)
{
    struct madkv_range range = call_range(call);
    struct madkv_bytes key, value;
    do {
        enum madkv_outcome outcome =
            (call->reverse ? madkv_scan_reverse : madkv_scan_with)(kv, &range);
        if (outcome != MADKV_OK)
            return (struct call_answer){.outcome = outcome, .problem = madkv_problem(kv)};
        while (madkv_next(kv, &key, &value)) {
            if (!visit(context, key, value))
                return (struct call_answer){0};
            range.after = key.data;
            range.after_size = key.size;
            range.limit -= range.limit > 0;
        }
    } while (madkv_more(kv) && (call->limit == 0 || range.limit > 0));
    return (struct call_answer){0};
}

const char *call_answer_word(const struct line_call *call, const struct call_answer *answer)
{
    switch (call->verb) {
    case VERB_PUT:
    case VERB_DELETE:
        return answer->found ? "found" : "not_found";
    case VERB_CAS:
        return answer->is_set ? "swapped" : "not_swapped";
    case VERB_CREATE:
        return answer->is_set ? "created" : "not_created";
    case VERB_WHERE:
        return answer->place.text;
    default:
        return "null";
    }
}
