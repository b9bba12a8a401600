#include "manager/access.h"

#include "wire/base/limits.h"

enum { ENTRY_BYTES = 46 }; /* the longest encoded entry, without name and prefix */

/* A removal leaves this sum as it is, so a full list still takes one. */
static bool fits(const struct wire_access *access)
{
    size_t bytes = 0;
    for (size_t i = 0; i < access->count; i++) {
        const struct wire_listed *client = &access->entries[i].client;
        bytes += ENTRY_BYTES + strlen(client->name) + strlen(client->prefix);
    }
    return bytes <= (size_t)WIRE_VALUE_BYTES_MAX;
}

/* Returns true if the order changes that entry. */
static bool follow(struct wire_access_entry *entry, const struct wire_access *wanted)
{
    const struct wire_access_entry *listed = wire_access_find(wanted, &entry->client.key);
    if (entry->is_removed || (listed != NULL && wire_listed_equal(&listed->client, &entry->client)))
        return false;
    entry->version = wanted->version;
    entry->is_removed = listed == NULL;
    if (listed != NULL)
        entry->client = listed->client;
    return true;
}

/* Builds the list that the order leads to. Returns true if it differs from the old one. */
static bool build(const struct wire_access *old, const struct wire_access *wanted,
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
        const struct wire_access_entry entry = {.client = wanted->entries[i].client,
                                                .version = old->version == 0 ? 0 : wanted->version};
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
    bool differs = build(access, wanted, &next);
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

enum wire_status access_run(struct wire_access *access, uint64_t cluster,
                            const struct wire_access_call *call, struct wire_writer *out)
{
    struct wire_access_answer answer = {.verdict = WIRE_ACCESS_OK};
    struct wire_writer list = {0};
    if (call->op == WIRE_ACCESS_PUT) {
        struct wire_access wanted;
        if (wire_access_decode(call->list, &wanted) != WIRE_OK)
            return WIRE_STATUS_MALFORMED;
        bool is_own = cluster != 0 && wanted.cluster == cluster;
        answer.verdict = is_own ? put(access, call->seen, &wanted) : WIRE_ACCESS_STALE;
        wire_access_free(&wanted);
    }
    struct wire_access shown = *access;
    shown.cluster = cluster;
    if (call->op == WIRE_ACCESS_GET && call->seen >= access->version)
        shown.count = 0;
    wire_access_encode(&shown, &list);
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
