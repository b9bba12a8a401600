#include "manager/access.h"

#include "wire/base/limits.h"

enum {
    ENTRY_BYTES = 46, /* the longest encoded entry, without name, prefix and date */
    DATE_BYTES = 9,
};

/* A removal leaves this sum as it is, so a full list still takes one. */
static bool fits(const struct wire_access *access)
{
    size_t bytes = 0;
    for (size_t i = 0; i < access->count; i++) {
        const struct wire_listed *client = &access->entries[i].client;
        bytes += ENTRY_BYTES + strlen(client->name) + strlen(client->prefix);
        bytes += client->date != 0 ? DATE_BYTES : 0;
    }
    return bytes <= (size_t)WIRE_VALUE_BYTES_MAX;
}

/* Returns true if the order changes that entry. Its date never goes back, so that no older file
 * wins against the order. */
static bool follow(struct wire_access_entry *entry, const struct wire_access *wanted)
{
    const struct wire_access_entry *listed = wire_access_find(wanted, &entry->client.key);
    const uint64_t date = entry->client.date;
    const bool stays = listed != NULL && !listed->is_removed;
    if (entry->is_removed || (stays && wire_listed_equal(&listed->client, &entry->client) &&
                              listed->client.date <= wire_access_date(entry)))
        return false;
    entry->version = wanted->version;
    entry->is_removed = !stays;
    if (stays)
        entry->client = listed->client;
    if (date != 0 && entry->client.date <= date)
        entry->client.date = date + 1;
    return true;
}

bool access_build(const struct wire_access *old, const struct wire_access *wanted,
                  struct wire_access *next)
{
    bool differs = wanted->is_required != old->is_required;
    *next = (struct wire_access){
        .cluster = wanted->cluster, .version = wanted->version, .is_required = wanted->is_required};
    for (size_t i = 0; i < old->count; i++) {
        struct wire_access_entry entry = old->entries[i];
        differs |= follow(&entry, wanted);
        wire_access_add(next, &entry);
    }
    for (size_t i = 0; i < wanted->count; i++) {
        struct wire_access_entry entry = wanted->entries[i];
        entry.version = old->version == 0 ? 0 : wanted->version;
        if (wire_access_find(old, &entry.client.key) == NULL)
            wire_access_add(next, &entry);
    }
    wire_access_sort(next);
    return differs || next->count > old->count;
}

static enum wire_access_verdict put(struct wire_access *access, uint64_t seen,
                                    const struct wire_access *wanted)
{
    struct wire_access next;
    enum wire_access_verdict verdict = WIRE_ACCESS_OK;
    bool differs = access_build(access, wanted, &next);
    if (seen != access->version || wanted->version <= seen) {
        verdict = differs ? WIRE_ACCESS_STALE : WIRE_ACCESS_OK;
    } else if (!fits(&next)) {
        verdict = WIRE_ACCESS_FULL;
    } else {
        wire_access_free(access);
        *access = next;
        return WIRE_ACCESS_OK;
    }
    wire_access_free(&next);
    return verdict;
}

/* Reads a PUT as managers of commit 744dade do, since they may apply it, too. */
static bool read_order(const struct wire_access_call *call, struct wire_access *wanted)
{
    if (wire_access_decode(call->list, wanted) != WIRE_OK)
        return false;
    for (size_t i = 0; call->op == WIRE_ACCESS_PUT && i < wanted->count; i++) {
        wanted->entries[i].is_removed = false;
        if (wanted->entries[i].client.date != 0) {
            wire_access_free(wanted);
            return false;
        }
    }
    return true;
}

enum wire_status access_run(struct wire_access *access, uint64_t cluster,
                            const struct wire_access_call *call, struct wire_writer *out)
{
    struct wire_access_answer answer = {.verdict = WIRE_ACCESS_OK};
    struct wire_writer list = {0};
    if (call->op != WIRE_ACCESS_GET) {
        struct wire_access wanted;
        if (!read_order(call, &wanted))
            return WIRE_STATUS_MALFORMED;
        bool is_own = cluster != 0 && wanted.cluster == cluster;
        answer.verdict = is_own ? put(access, call->seen, &wanted) : WIRE_ACCESS_STALE;
        wire_access_free(&wanted);
    }
    struct wire_access shown = *access;
    shown.cluster = cluster;
    if (call->op == WIRE_ACCESS_GET && call->seen >= access->version)
        shown.count = 0;
    if (call->op == WIRE_ACCESS_SET || span_equal(call->list, span_text(WIRE_ACCESS_DATES)))
        wire_access_encode(&shown, &list);
    else
        wire_access_encode_undated(&shown, &list);
    answer.list = wire_writer_span(&list);
    wire_access_answer_encode(&answer, out);
    wire_writer_free(&list);
    return WIRE_STATUS_OK;
}

void access_encode(const struct wire_access *access, struct wire_writer *out)
{
    struct wire_writer list = {0};
    if (access->version == 0)
        return;
    wire_access_encode(access, &list);
    wire_write_uint(out, WIRE_ACCESS_ANSWER);
    wire_write_bin(out, wire_writer_span(&list));
    wire_writer_free(&list);
}

struct wire_access access_read(struct wire_reader *in)
{
    struct wire_access access = {0};
    struct wire_reader ahead = *in;
    if (wire_read_uint(&ahead, UINT64_MAX) != WIRE_ACCESS_ANSWER)
        return access;
    *in = ahead;
    if (wire_access_decode(wire_read_bin(in, (size_t)WIRE_COMMAND_BYTES_MAX), &access) != WIRE_OK)
        in->bad = true;
    return access;
}
