#include "client/http/consul/parse.h"

#include <strings.h>

/* The arguments of a %.*s that shows the beginning of a span. */
#define SHOWN(bytes)                                                                               \
    (int)((bytes).size < 60 ? (bytes).size : 60), (bytes).size ? (const char *)(bytes).data : ""
#define SECOND_NS UINT64_C(1000000000)

enum {
    WAIT_MS = 5 * 60 * 1000,
    WAIT_MS_MAX = 10 * 60 * 1000,
    TTL_S_MIN = 10,
    TTL_S_MAX = 24 * 3600,
    DELAY_S = 15,
    DELAY_NS_MIN = 1000, /* a smaller number counts seconds */
};

const char *const OPTION_NAMES[OPTIONS] = {
    [OPTION_ACQUIRE] = "acquire",
    [OPTION_CAS] = "cas",
    [OPTION_CONSISTENT] = "consistent",
    [OPTION_DC] = "dc",
    [OPTION_FLAGS] = "flags",
    [OPTION_INDEX] = "index",
    [OPTION_KEYS] = "keys",
    [OPTION_NS] = "ns",
    [OPTION_PARTITION] = "partition",
    [OPTION_RAW] = "raw",
    [OPTION_RECURSE] = "recurse",
    [OPTION_RELEASE] = "release",
    [OPTION_SEPARATOR] = "separator",
    [OPTION_SEPERATOR] = "seperator",
    [OPTION_STALE] = "stale",
    [OPTION_TOKEN] = "token",
    [OPTION_WAIT] = "wait",
};

static const char *const VERB_NAMES[VERBS] = {
    [VERB_GET] = "get",
    [VERB_GET_OR_EMPTY] = "get-or-empty",
    [VERB_GET_TREE] = "get-tree",
    [VERB_CHECK_INDEX] = "check-index",
    [VERB_CHECK_SESSION] = "check-session",
    [VERB_CHECK_NOT_EXISTS] = "check-not-exists",
    [VERB_SET] = "set",
    [VERB_CAS] = "cas",
    [VERB_LOCK] = "lock",
    [VERB_UNLOCK] = "unlock",
    [VERB_DELETE] = "delete",
    [VERB_DELETE_CAS] = "delete-cas",
    [VERB_DELETE_TREE] = "delete-tree",
};

static bool says(struct span text, const char *word)
{
    return span_equal(text, span_text(word));
}

/* Takes a decimal number, which may have a fraction, from the front of *text. */
static bool take_decimal(struct span *text, double *number)
{
    double scale = 1;
    size_t at = 0, digit_count = 0;
    *number = 0;
    for (bool has_point = false; at < text->size; at++) {
        const uint8_t byte = text->data[at];
        if (byte == '.' && !has_point) {
            has_point = true;
            continue;
        }
        if (byte < '0' || byte > '9')
            break;
        *number = *number * 10 + (byte - '0');
        scale *= has_point ? 10 : 1;
        digit_count++;
    }
    *number /= scale;
    *text = span_of(text->data + at, text->size - at);
    return digit_count > 0;
}

bool parse_duration(struct span text, uint64_t *ns)
{
    static const struct {
        const char *name; /* "ms" comes before "m" */
        double ns;        /* of one */
    } UNITS[] = {{"ns", 1},  {"us", 1e3}, {"\xc2\xb5s", 1e3}, {"ms", 1e6},
                 {"s", 1e9}, {"m", 60e9}, {"h", 3600e9},      {NULL, 0}};
    double sum = 0, number;
    if (text.size == 0)
        return false;
    for (text.size *= !says(text, "0"); text.size > 0;) {
        size_t unit = 0;
        if (!take_decimal(&text, &number))
            return false;
        while (UNITS[unit].name != NULL && !span_begins(text, span_text(UNITS[unit].name)))
            unit++;
        sum += number * UNITS[unit].ns;
        if (UNITS[unit].name == NULL || !(sum < 9e18))
            return false;
        text = span_of(text.data + strlen(UNITS[unit].name), text.size - strlen(UNITS[unit].name));
    }
    *ns = (uint64_t)(sum + 0.25); /* a decimal fraction may fall a little short */
    return true;
}

/* --- paths and parameters. Each function that returns false has refused the task. ------------- */

static bool has(const struct input *input, enum option which)
{
    return input->options[which].data != NULL;
}

static bool exclude(const struct input *input, enum option one, enum option other,
                    struct task *task)
{
    return !has(input, one) || !has(input, other) ||
           task_refuse(task, 400, "given %s and %s, expected one of the two", OPTION_NAMES[one],
                       OPTION_NAMES[other]);
}

static bool read_number(const struct input *input, enum option which, uint64_t *number,
                        struct task *task)
{
    return !has(input, which) || digits_read(input->options[which], number) ||
           task_refuse(task, 400, "%s: given '%.*s', expected a whole number of 64 bits",
                       OPTION_NAMES[which], SHOWN(input->options[which]));
}

static bool check_default(const char *name, struct span given, const char *only, struct task *task)
{
    return given.size == 0 || says(given, only) ||
           task_refuse(task, 400, "%s: given '%.*s', expected none or %s, since MadKV has no other",
                       name, SHOWN(given), only);
}

static bool begin(const struct input *input, enum task_kind kind, struct task *task)
{
    task->kind = kind;
    return check_default("dc", input->options[OPTION_DC], PARSE_DATACENTER, task) &&
           check_default("ns", input->options[OPTION_NS], "default", task) &&
           check_default("partition", input->options[OPTION_PARTITION], "default", task) &&
           exclude(input, OPTION_STALE, OPTION_CONSISTENT, task);
}

static bool read_blocking(const struct input *input, struct task *task)
{
    const struct span wait = input->options[OPTION_WAIT];
    uint64_t ns = 0;
    if (wait.size > 0 && !parse_duration(wait, &ns))
        return task_refuse(task, 400, "wait: given '%.*s', expected a duration such as 10s or 5m",
                           SHOWN(wait));
    task->wait_ms = ns == 0 ? WAIT_MS : (int64_t)((ns + 999999) / 1000000);
    task->wait_ms = task->wait_ms < WAIT_MS_MAX ? task->wait_ms : WAIT_MS_MAX;
    return input->options[OPTION_INDEX].size == 0 ||
           read_number(input, OPTION_INDEX, &task->seen_index, task);
}

static bool keep_text(const char *name, struct span given, struct span *kept, struct task *task)
{
    if (given.size > RECORD_KEY_BYTES_MAX)
        return task_refuse(task, 400, "%s: given %zu bytes, expected at most %d", name, given.size,
                           RECORD_KEY_BYTES_MAX);
    *kept = task_keep(task, given);
    return record_is_text(given) ||
           task_refuse(task, 400, "%s: given '%.*s', expected UTF-8 without control characters",
                       name, SHOWN(given));
}

/* Consul redirects such a path to a cleaned one. To take it as it is would hide that key. */
static bool is_clean(struct span path)
{
    for (size_t from = 0, to = 0; from < path.size; from = ++to) {
        while (to < path.size && path.data[to] != '/')
            to++;
        if (span_begins(span_text(".."), span_of(path.data + from, to - from)))
            return false;
    }
    return true;
}

static bool read_key(const struct input *input, bool is_prefix, struct task *task)
{
    if (input->rest.size == 0 && !is_prefix)
        return task_refuse(task, 400, "given no key, expected one behind /v1/kv/");
    return keep_text("key", input->rest, &task->subject, task) &&
           (is_clean(input->rest) ||
            task_refuse(task, 400, "key: given '%.*s', expected no part that is empty, . or ..",
                        SHOWN(input->rest)));
}

static struct operation *add_operations(struct task *task, size_t count)
{
    task->operation_count = count;
    task->operations = wire_calloc(count + 1, sizeof *task->operations);
    return task->operations;
}

bool parse_get(const struct input *input, struct task *task)
{
    const enum task_kind kind = has(input, OPTION_RECURSE) ? TASK_LIST : TASK_GET;
    const enum option separator =
        has(input, OPTION_SEPARATOR) ? OPTION_SEPARATOR : OPTION_SEPERATOR;
    task->is_raw = has(input, OPTION_RAW) && kind == TASK_GET && !has(input, OPTION_KEYS);
    return begin(input, has(input, OPTION_KEYS) ? TASK_KEYS : kind, task) &&
           read_key(input, task->kind != TASK_GET, task) && read_blocking(input, task) &&
           (!has(input, separator) ||
            keep_text("separator", input->options[separator], &task->separator, task));
}

bool parse_put(const struct input *input, struct task *task)
{
    if (!begin(input, TASK_WRITE, task) || !read_key(input, false, task) ||
        !exclude(input, OPTION_ACQUIRE, OPTION_CAS, task) ||
        !exclude(input, OPTION_RELEASE, OPTION_CAS, task) ||
        !exclude(input, OPTION_ACQUIRE, OPTION_RELEASE, task))
        return false;
    struct operation *put = add_operations(task, 1);
    *put = (struct operation){.verb = has(input, OPTION_CAS) ? VERB_CAS : VERB_SET,
                              .key = task->subject,
                              .value = task_keep(task, input->body)};
    if (has(input, OPTION_ACQUIRE) || has(input, OPTION_RELEASE)) {
        const enum option which = has(input, OPTION_ACQUIRE) ? OPTION_ACQUIRE : OPTION_RELEASE;
        put->verb = which == OPTION_ACQUIRE ? VERB_LOCK : VERB_UNLOCK;
        if (!keep_text(OPTION_NAMES[which], input->options[which], &put->session, task))
            return false;
    }
    return read_number(input, OPTION_CAS, &put->index, task) &&
           read_number(input, OPTION_FLAGS, &put->flags, task);
}

bool parse_delete(const struct input *input, struct task *task)
{
    const bool is_prefix = has(input, OPTION_RECURSE);
    if (!begin(input, is_prefix ? TASK_PRUNE : TASK_WRITE, task) ||
        !read_key(input, is_prefix, task) || !exclude(input, OPTION_CAS, OPTION_RECURSE, task))
        return false;
    if (is_prefix)
        return true;
    struct operation *removal = add_operations(task, 1);
    removal->verb = has(input, OPTION_CAS) ? VERB_DELETE_CAS : VERB_DELETE;
    removal->key = task->subject;
    return read_number(input, OPTION_CAS, &removal->index, task);
}

static bool read_id(const struct input *input, enum task_kind kind, struct task *task)
{
    task->subject = task_keep(task, input->rest);
    return begin(input, kind, task) &&
           (record_is_id(input->rest) ||
            task_refuse(task, 400, "session: given '%.*s', expected the ID from /v1/session/create",
                        SHOWN(input->rest)));
}

bool parse_renew(const struct input *input, struct task *task)
{
    return read_id(input, TASK_RENEW, task);
}

bool parse_destroy(const struct input *input, struct task *task)
{
    return read_id(input, TASK_DESTROY, task);
}

bool parse_info(const struct input *input, struct task *task)
{
    return read_id(input, TASK_INFO, task) && read_blocking(input, task);
}

bool parse_list(const struct input *input, struct task *task)
{
    task->subject = span_text(RECORD_NODE);
    return begin(input, TASK_NODE, task) && read_blocking(input, task);
}

bool parse_node(const struct input *input, struct task *task)
{
    return parse_list(input, task) && keep_text("node", input->rest, &task->subject, task);
}

/* --- bodies ----------------------------------------------------------------------------------- */

/* Returns NULL if the object lacks the field. */
static json_t *field(json_t *object, const char *name)
{
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at))
        if (strcasecmp(json_object_iter_key(at), name) == 0)
            return json_object_iter_value(at);
    return NULL;
}

static bool is_given(const json_t *value)
{
    return value != NULL && !json_is_null(value);
}

static struct span text_of(const json_t *string)
{
    return span_of(json_string_value(string), json_string_length(string));
}

static bool read_text(json_t *object, const char *name, struct span *text, struct task *task)
{
    const json_t *given = field(object, name);
    if (json_is_string(given))
        return keep_text(name, text_of(given), text, task);
    return !is_given(given) ||
           task_refuse(task, 400, "%s: given another type, expected a string", name);
}

static bool read_whole(json_t *object, const char *name, uint64_t *number, struct task *task)
{
    const json_t *given = field(object, name);
    *number = (uint64_t)json_integer_value(given);
    return !is_given(given) || (json_is_integer(given) && json_integer_value(given) >= 0) ||
           task_refuse(task, 400, "%s: given something else, expected a whole number", name);
}

static bool read_value(json_t *object, struct span *value, struct task *task)
{
    json_t *given = field(object, "Value");
    if (!is_given(given))
        return true;
    if (!json_is_string(given) || !json_decode_base64(given))
        return task_refuse(task, 400, "Value: given something else, expected base64 with padding");
    *value = task_keep(task, text_of(given));
    return value->size <= RECORD_VALUE_BYTES_MAX ||
           task_refuse(task, 413, "Value: given %zu bytes, expected at most %d", value->size,
                       RECORD_VALUE_BYTES_MAX);
}

/* A misspelled field would otherwise store an empty value, or drop a condition. */
static bool check_fields(json_t *object, struct task *task)
{
    static const char *const NAMES[] = {"Verb",  "Key",     "Value",     "Flags",
                                        "Index", "Session", "Namespace", "Partition"};
    size_t known = 0;
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++)
        known += field(object, NAMES[i]) != NULL;
    return known == json_object_size(object) ||
           task_refuse(
               task, 400,
               "KV: given other fields, expected Verb, Key, Value, Flags, Index and Session");
}

static bool read_operation(json_t *item, struct operation *operation, struct task *task)
{
    json_t *object = field(item, "KV");
    struct span verb = {0};
    if (is_given(field(item, "Node")) || is_given(field(item, "Service")) ||
        is_given(field(item, "Check")))
        return task_refuse(task, 501,
                           "given an operation on a node, a service or a check, expected "
                           "only KV, since MadKV has no catalog");
    if (!json_is_object(object))
        return task_refuse(task, 400, "given an operation without the object KV, expected one");
    if (!check_fields(object, task) || !read_text(object, "Verb", &verb, task))
        return false;
    while (operation->verb < VERBS && !says(verb, VERB_NAMES[operation->verb]))
        operation->verb++;
    if (operation->verb == VERBS)
        return task_refuse(task, 400, "Verb: given '%.*s', expected one such as set, cas or get",
                           SHOWN(verb));
    return check_default("Namespace", text_of(field(object, "Namespace")), "default", task) &&
           check_default("Partition", text_of(field(object, "Partition")), "default", task) &&
           read_text(object, "Key", &operation->key, task) &&
           read_text(object, "Session", &operation->session, task) &&
           read_whole(object, "Flags", &operation->flags, task) &&
           read_whole(object, "Index", &operation->index, task) &&
           read_value(object, &operation->value, task);
}

static bool read_operations(json_t *list, struct task *task)
{
    const size_t count = json_array_size(list);
    if (!json_is_array(list))
        return task_refuse(task, 400, "given an object, expected an array of operations");
    if (count > TASK_OPERATIONS_MAX)
        return task_refuse(task, 413, "given %zu operations, expected at most %d", count,
                           TASK_OPERATIONS_MAX);
    struct operation *operations = add_operations(task, count);
    for (size_t i = 0; i < count; i++)
        if (!read_operation(json_array_get(list, i), &operations[i], task))
            return false;
    return true;
}

static bool read_body(struct span body, bool (*read)(json_t *tree, struct task *task),
                      struct task *task)
{
    char problem[PROBLEM_BYTES];
    json_t *tree = json_read(body, problem);
    const bool is_good = tree != NULL ? read(tree, task) : task_refuse(task, 400, "%s", problem);
    json_decref(tree);
    return is_good;
}

bool parse_txn(const struct input *input, struct task *task)
{
    return begin(input, TASK_TXN, task) && read_body(input->body, read_operations, task);
}

static bool read_delay(const json_t *given, uint64_t *ns, struct task *task)
{
    const double number = json_number_value(given);
    *ns = DELAY_S * SECOND_NS;
    if (json_is_number(given) && number >= 0 && number < 9e18)
        *ns = (uint64_t)number * (number < DELAY_NS_MIN ? SECOND_NS : 1);
    else if (is_given(given) && !parse_duration(text_of(given), ns))
        return task_refuse(task, 400, "LockDelay: given '%.*s', expected a duration such as 15s",
                           SHOWN(text_of(given)));
    return true;
}

/* Patroni knows the first three words, but only with the status 500. */
static bool read_ttl(struct session *session, struct task *task)
{
    if (session->ttl.size == 0 ||
        (parse_duration(session->ttl, &session->ttl_ns) &&
         (session->ttl_ns == 0 || session->ttl_ns >= TTL_S_MIN * SECOND_NS) &&
         session->ttl_ns <= TTL_S_MAX * SECOND_NS))
        return true;
    return task_refuse(task, 500, "Invalid Session TTL: given '%.*s', expected 10s to 24h",
                       SHOWN(session->ttl));
}

/* Consul ends a session when its node fails the check serfHealth, unless the client names other
 * checks. A TTL also ends the session of a failed node, only later. Without one, nothing would. */
static bool check_checks(json_t *object, struct task *task)
{
    const json_t *lists[] = {field(object, "Checks"), field(object, "NodeChecks"),
                             field(object, "ServiceChecks")};
    bool wants_node_check = lists[0] == NULL && lists[1] == NULL;
    for (size_t i = 0; i < 3; i++) {
        if (is_given(lists[i]) && !json_is_array(lists[i]))
            return task_refuse(task, 400, "given checks of another type, expected an array");
        for (size_t at = 0; at < json_array_size(lists[i]); at++) {
            const struct span name = text_of(json_array_get(lists[i], at));
            if (i == 2 || !says(name, "serfHealth"))
                return task_refuse(task, 501,
                                   "given the health check '%.*s', expected none, since MadKV "
                                   "makes no checks; in Patroni, set consul.checks to []",
                                   SHOWN(i == 2 ? span_text("ServiceChecks") : name));
            wants_node_check = true;
        }
    }
    return !wants_node_check || task->session.ttl_ns > 0 ||
           task_refuse(task, 501,
                       "given a session that only its node's health check would end, expected a "
                       "TTL, since MadKV makes no checks; with \"Checks\": [] a session stays "
                       "until it is destroyed");
}

static bool read_session(json_t *object, struct task *task)
{
    struct session *session = &task->session;
    struct span node = {0}, behavior = {0};
    if (!json_is_object(object))
        return task_refuse(task, 400, "given an array, expected an object");
    if (!read_text(object, "Name", &session->name, task) ||
        !read_text(object, "Node", &node, task) || !read_text(object, "TTL", &session->ttl, task) ||
        !read_text(object, "Behavior", &behavior, task))
        return false;
    session->release.deletes = says(behavior, "delete");
    if (behavior.size > 0 && !session->release.deletes && !says(behavior, "release"))
        return task_refuse(task, 400, "Behavior: given '%.*s', expected release or delete",
                           SHOWN(behavior));
    return check_default("Node", node, RECORD_NODE, task) &&
           read_delay(field(object, "LockDelay"), &session->release.delay_ns, task) &&
           read_ttl(session, task) && check_checks(object, task);
}

bool parse_create(const struct input *input, struct task *task)
{
    const bool is_empty = input->body.size == 0 || span_begins(input->body, span_text("null"));
    return begin(input, TASK_CREATE, task) &&
           read_body(is_empty ? span_text("{}") : input->body, read_session, task);
}
