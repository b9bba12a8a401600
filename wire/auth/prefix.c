#include "wire/auth/prefix.h"

#include "wire/cli/words.h"
#include "wire/kv/check.h"
#include "wire/kv/kv.h"
#include "wire/kv/watch.h"

#define QUEUE_MARK "~queue/"
#define DATABASE_MARK "\377\377db"
#define ENGINE_MARK DATABASE_MARK "16:{"

bool wire_prefix_ok(struct span text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~' || text.data[i] == '#')
            return false;
    }
    return text.size > 0 && text.size < WIRE_PREFIX_BYTES && text.data[0] != QUEUE_MARK[0];
}

/* --- keys ------------------------------------------------------------------------------------- */

/* Takes `begin` off the bytes. Returns false, and leaves them, if they do not begin with it. */
static bool take(struct span *bytes, const char *begin)
{
    size_t size = strlen(begin);
    if (bytes->size < size || !span_equal(span_of(bytes->data, size), span_text(begin)))
        return false;
    *bytes = span_of(bytes->data + size, bytes->size - size);
    return true;
}

static bool take_database(struct span *bytes)
{
    static const char *const numbers[] = {"01:", "02:", "03:", "04:", "05:", "06:", "07:", "08:",
                                          "09:", "10:", "11:", "12:", "13:", "14:", "15:"};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        if (take(bytes, numbers[i]))
            return true;
    }
    return false;
}

/* rest: the bytes behind ENGINE_MARK. */
static bool covers_engine(const char *prefix, struct span rest)
{
    size_t i = 0;
    while (i < rest.size && rest.data[i] != '}' && prefix[i] != '\0' &&
           rest.data[i] == (uint8_t)prefix[i])
        i++;
    return prefix[i] == '\0' ||
           (i < rest.size && rest.data[i] == '}' && strcmp(prefix + i, "/") == 0);
}

/* Returns true if the prefix covers every key that begins with the stem. A queue needs a slash
 * behind the prefix: ~queue/a/ENTRY waits for the lock `a`, which the prefix a/ does not cover. */
static bool covers(const char *prefix, struct span stem)
{
    if (take(&stem, QUEUE_MARK))
        return take(&stem, prefix) && memchr(stem.data, '/', stem.size) != NULL;
    if (take(&stem, ENGINE_MARK))
        return covers_engine(prefix, stem);
    if (take(&stem, DATABASE_MARK) && !take_database(&stem))
        return false;
    return take(&stem, prefix);
}

bool wire_prefix_covers_key(const char *prefix, struct span key)
{
    return covers(prefix, key);
}

/* --- denials ---------------------------------------------------------------------------------- */

/* Writes why the key is denied, and returns false. */
static bool deny(const struct wire_client *client, const char *what, struct span key,
                 struct wire_writer *denial)
{
    if (denial == NULL)
        return false;
    wire_write_format(denial, "this client has the right %s for the prefix '%s', not for ",
                      wire_right_text((enum wire_right)client->right), client->prefix);
    if (key.size == 0)
        wire_write_text(denial, "the whole store");
    else
        wire_write_key(denial, what, key);
    return false;
}

/* --- calls ------------------------------------------------------------------------------------ */

static bool covers_key(const struct wire_client *client, struct span key,
                       struct wire_writer *denial)
{
    return covers(client->prefix, key) || deny(client, "the key ", key, denial);
}

static bool covers_scan(const struct wire_client *client, struct wire_bounds bounds,
                        struct wire_writer *denial)
{
    if (covers(client->prefix, wire_bounds_stem(&bounds)))
        return true;
    deny(client, "the keys from ", bounds.from, denial);
    if (denial != NULL)
        wire_write_key(denial, " to ", bounds.to);
    return false;
}

static bool covers_check(const struct wire_client *client, const struct wire_check *check,
                         struct wire_writer *denial)
{
    struct span key;
    struct wire_range range;
    for (size_t i = 0; wire_check_next_range(check, &i, &range);) {
        if (!covers_scan(client, range.bounds, denial))
            return false;
    }
    for (size_t i = 0; wire_check_key(check, i, &key); i++) {
        if (!covers_key(client, key, denial))
            return false;
    }
    return true;
}

/* The topic alone counts: the decoder refuses a cursor outside it. */
static bool covers_watch(const struct wire_client *client, struct span body,
                         struct wire_writer *denial)
{
    struct wire_question question = {0};
    wire_question_decode(body, &question); /* the call's decoder has accepted it */
    return covers(client->prefix, question.topic.key) ||
           deny(client, question.topic.is_prefix ? "the prefix " : "the key ", question.topic.key,
                denial);
}

bool wire_prefix_covers_kv(const struct wire_client *client, struct span body,
                           struct wire_writer *denial)
{
    struct wire_kv_call call;
    struct wire_check check;
    if (wire_kv_call_decode_with(body, &call, &check) != WIRE_OK)
        return false;
    if (wire_kv_has_one_key(call.op) || call.op == WIRE_KV_TURN)
        return covers_key(client, call.key, denial);
    if (wire_kv_is_check(call.op))
        return covers_check(client, &check, denial);
    if (call.op == WIRE_KV_SCAN)
        return covers_scan(client, wire_kv_bounds(&call), denial);
    if (call.op == WIRE_KV_WATCH)
        return covers_watch(client, call.value, denial);
    /* SHARE tells of hash slots only. Any other operation, also a new one, may touch any key. */
    return call.op == WIRE_KV_SHARE || deny(client, "", span_of(NULL, 0), denial);
}
