#include "client/http/txn.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/http/change.h"

/* Lists of fields have a blank on each side of a name. */
#define KEY " key key_base64 "
#define VALUE "value value_base64 "

static const struct operation {
    const char *name;            /* in the field "op" */
    enum madkv_effect_kind kind; /* what it does */
    const char *fields;          /* that it may have */
    uint64_t life_ms;            /* without the field "ttl_ms" */
} OPERATIONS[] = {
    {"get", MADKV_DO_GET, " op" KEY, 0},
    {"put", MADKV_DO_PUT, " op" KEY VALUE "ttl_ms ", MADKV_EVER},
    {"delete", MADKV_DO_DELETE, " op" KEY, 0},
    {"add", MADKV_DO_ADD, " op" KEY "by ttl_ms ", MADKV_KEEP},
    {"set_ttl", MADKV_DO_LIVE, " op" KEY "ttl_ms ", MADKV_EVER},
};

/* Each function here that returns false has written the problem. */
static bool complain(char *problem, const char *name, const json_t *given, const char *expected)
{
    char *text = given == NULL ? NULL : json_dumps(given, JSON_ENCODE_ANY | JSON_COMPACT);
    snprintf(problem, PROBLEM_BYTES, "%s%sgiven %.40s, expected %s", name,
             name[0] == '\0' ? "" : ": ", text == NULL ? "none" : text, expected);
    free(text);
    return false;
}

static bool has_only(json_t *object, const char *fields, char *problem)
{
    if (!json_is_object(object))
        return complain(problem, "", object, "an object");
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *name = json_object_iter_key(at);
        char word[32];
        snprintf(word, sizeof word, " %s ", name);
        if (strchr(name, ' ') != NULL || strstr(fields, word) == NULL) {
            snprintf(problem, PROBLEM_BYTES, "given the field '%.40s', expected one of:%.*s", name,
                     (int)strlen(fields) - 1, fields);
            return false;
        }
    }
    return true;
}

static bool require_bytes(json_t *object, const char *name, struct span *bytes, char *problem)
{
    return json_get_bytes(object, name, bytes, problem) &&
           (bytes->data != NULL || complain(problem, name, NULL, "a string"));
}

static struct span text_of(const json_t *string)
{
    return span_of(json_string_value(string), json_string_length(string));
}

static bool read_guard(json_t *object, struct madkv_guard *guard, char *problem)
{
    struct span key, value;
    if (!has_only(object, KEY VALUE "version exists ", problem) ||
        !require_bytes(object, "key", &key, problem) ||
        !json_get_bytes(object, "value", &value, problem))
        return false;
    const json_t *version = json_object_get(object, "version");
    const json_t *exists = json_object_get(object, "exists");
    *guard = (struct madkv_guard){.kind = MADKV_HAS_VALUE,
                                  .key = key.data,
                                  .key_size = key.size,
                                  .value = value.data,
                                  .value_size = value.size};
    if (json_object_size(object) != 2) {
        snprintf(problem, PROBLEM_BYTES,
                 "given %zu fields beside the key, expected one: version, exists or value",
                 json_object_size(object) - 1);
        return false;
    }
    if (version != NULL) {
        guard->kind = MADKV_HAS_VERSION;
        return digits_read(text_of(version), &guard->version) ||
               complain(problem, "version", version, "a string of digits");
    }
    if (exists != NULL) {
        guard->kind = json_is_true(exists) ? MADKV_PRESENT : MADKV_ABSENT;
        return json_is_boolean(exists) || complain(problem, "exists", exists, "true or false");
    }
    return true;
}

static bool read_numbers(const json_t *object, struct madkv_effect *effect, char *problem)
{
    const json_t *by = json_object_get(object, "by"), *ttl = json_object_get(object, "ttl_ms");
    if (by != NULL && !json_is_integer(by))
        return complain(problem, "by", by, "a whole number");
    if (ttl != NULL && (json_integer_value(ttl) < 1 || json_integer_value(ttl) > TTL_MS_MAX))
        return complain(problem, "ttl_ms", ttl, "whole milliseconds, from 1 to 100 years");
    if (effect->kind == MADKV_DO_ADD)
        effect->amount = by == NULL ? 1 : json_integer_value(by);
    if (ttl != NULL)
        effect->life_ms = (uint64_t)json_integer_value(ttl);
    return true;
}

static bool read_effect(json_t *object, struct madkv_effect *effect, char *problem)
{
    const struct operation *operation = OPERATIONS;
    const struct operation *end = OPERATIONS + sizeof OPERATIONS / sizeof OPERATIONS[0];
    const json_t *name = json_object_get(object, "op");
    struct span key, value = {0};
    while (operation < end && !span_equal(text_of(name), span_text(operation->name)))
        operation++;
    if (operation == end)
        return complain(problem, "op", name, "get, put, delete, add or set_ttl");
    if (!has_only(object, operation->fields, problem) ||
        !require_bytes(object, "key", &key, problem) ||
        (operation->kind == MADKV_DO_PUT && !require_bytes(object, "value", &value, problem)))
        return false;
    *effect = (struct madkv_effect){.kind = operation->kind,
                                    .key = key.data,
                                    .key_size = key.size,
                                    .value = value.data,
                                    .value_size = value.size,
                                    .life_ms = operation->life_ms};
    return read_numbers(object, effect, problem);
}

static bool is_list(const json_t *list, const char *name, char *problem)
{
    if (list != NULL && !json_is_array(list))
        return complain(problem, name, list, "an array");
    snprintf(problem, PROBLEM_BYTES, "%s: given %zu entries, expected at most 1,024", name,
             json_array_size(list));
    return json_array_size(list) <= MADKV_TRANSACTION_MAX;
}

/* Returns false if it has refused the request. The change points into the tree. */
static bool read_change(struct request *request, json_t *tree, struct change *change)
{
    char problem[PROBLEM_BYTES];
    const json_t *guards = json_object_get(tree, "if"), *effects = json_object_get(tree, "then");
    if (!has_only(tree, " if then ", problem) || !is_list(guards, "if", problem) ||
        !is_list(effects, "then", problem))
        return request_refuse(request, REFUSAL_INVALID, "%s", problem);
    change->guard_count = json_array_size(guards);
    change->effect_count = json_array_size(effects);
    change->guards = wire_alloc((change->guard_count + CHANGE_SPARE) * sizeof *change->guards);
    change->effects = wire_alloc((change->effect_count + CHANGE_SPARE) * sizeof *change->effects);
    for (size_t i = 0; i < change->guard_count; i++)
        if (!read_guard(json_array_get(guards, i), &change->guards[i], problem))
            return request_refuse(request, REFUSAL_INVALID, "if[%zu]: %s", i, problem);
    for (size_t i = 0; i < change->effect_count; i++)
        if (!read_effect(json_array_get(effects, i), &change->effects[i], problem))
            return request_refuse(request, REFUSAL_INVALID, "then[%zu]: %s", i, problem);
    return true;
}

void txn_run(struct request *request)
{
    char problem[PROBLEM_BYTES];
    struct change change = {.is_transaction = true};
    json_t *tree = json_read(wire_writer_span(&request->body), problem);
    if (tree == NULL)
        request_refuse(request, REFUSAL_INVALID, "%s", problem);
    else if (read_change(request, tree, &change))
        change_begin(request, &change);
    free(change.guards);
    free(change.effects);
    json_decref(tree);
}
