#include "wire/auth/access.h"

#include <stdlib.h>

#include "wire/auth/prefix.h"
#include "wire/base/codec.h"

/* --- entries ---------------------------------------------------------------------------------- */

static int compare_keys(const void *one, const void *other)
{
    const struct wire_access_entry *left = one, *right = other;
    return memcmp(left->client.key.bytes, right->client.key.bytes, WIRE_KEYS_KEY_BYTES);
}

void wire_access_add(struct wire_access *access, const struct wire_access_entry *entry)
{
    if ((access->count & (access->count - 1)) == 0) /* the room doubles at each power of two */
        access->entries = wire_realloc(access->entries, (2 * access->count + 1) * sizeof *entry);
    access->entries[access->count++] = *entry;
}

void wire_access_sort(struct wire_access *access)
{
    if (access->count > 0)
        qsort(access->entries, access->count, sizeof *access->entries, compare_keys);
}

const struct wire_access_entry *wire_access_find(const struct wire_access *access,
                                                 const struct wire_key *key)
{
    const struct wire_access_entry wanted = {.client.key = *key};
    if (access->count == 0)
        return NULL;
    return bsearch(&wanted, access->entries, access->count, sizeof wanted, compare_keys);
}

void wire_access_free(struct wire_access *access)
{
    free(access->entries);
    *access = (struct wire_access){0};
}

bool wire_access_is_newer(const struct wire_access *heard, const struct wire_access *known)
{
    return heard->version > (heard->cluster == known->cluster ? known->version : 0);
}

/* --- the list and a file ---------------------------------------------------------------------- */

static int compare_names(const void *one, const void *other)
{
    const struct wire_listed *left = one, *right = other;
    return strcmp(left->name, right->name);
}

/* The clients that this version or a later one has listed or changed, by name. */
static struct wire_list clients_since(const struct wire_access *access, uint64_t version)
{
    struct wire_list list = {.cluster = access->cluster, .version = access->version};
    for (size_t i = 0; i < access->count; i++) {
        if (!access->entries[i].is_removed && access->entries[i].version >= version)
            wire_list_add(&list, &access->entries[i].client);
    }
    if (list.count > 0)
        qsort(list.clients, list.count, sizeof *list.clients, compare_names);
    return list;
}

struct wire_list wire_access_clients(const struct wire_access *access)
{
    return clients_since(access, 0);
}

struct wire_list wire_access_merge(const struct wire_access *access, const struct wire_list *file)
{
    const uint64_t known = file->cluster == access->cluster ? file->version : 0;
    struct wire_list list = clients_since(access, known + 1);
    const size_t later = list.count;
    for (size_t i = 0; i < file->count; i++) {
        const struct wire_listed *client = &file->clients[i];
        const struct wire_access_entry *entry = wire_access_find(access, &client->key);
        if (entry != NULL && (entry->is_removed || entry->version > known))
            continue;
        if (later == 0 || !bsearch(client, list.clients, later, sizeof *client, compare_names))
            wire_list_add(&list, client);
    }
    return list;
}

/* --- codecs ----------------------------------------------------------------------------------- */

/* size: of the field, which a reader has zeroed. */
static void code_text(struct wire_codec codec, char *field, size_t size)
{
    struct span text = span_text(field);
    wire_code_bin(codec, &text, size - 1);
    if (codec.reads && text.size > 0)
        memcpy(field, text.data, text.size);
}

static void code_entry(struct wire_codec codec, struct wire_access_entry *entry)
{
    struct wire_listed *client = &entry->client;
    struct span key = span_of(client->key.bytes, WIRE_KEYS_KEY_BYTES);
    wire_code_array(codec, 6);
    wire_code_bin(codec, &key, WIRE_KEYS_KEY_BYTES);
    WIRE_EXPECT(codec, key.size == WIRE_KEYS_KEY_BYTES);
    if (codec.reads && key.size > 0)
        memcpy(client->key.bytes, key.data, key.size);
    code_text(codec, client->name, sizeof client->name);
    WIRE_CODE_UINT(codec, client->right, WIRE_RIGHT_ADMIN);
    code_text(codec, client->prefix, sizeof client->prefix);
    WIRE_CODE_UINT(codec, entry->version, WIRE_LIST_VERSION_MAX);
    wire_code_bool(codec, &entry->is_removed);
    WIRE_EXPECT(codec, wire_list_name_ok(span_text(client->name)));
    WIRE_EXPECT(codec, client->right >= WIRE_RIGHT_READ);
    WIRE_EXPECT(codec, client->prefix[0] == '\0' || (client->right != WIRE_RIGHT_ADMIN &&
                                                     wire_prefix_ok(span_text(client->prefix))));
}

static void code_head(struct wire_codec codec, struct wire_access *access)
{
    wire_code_u64(codec, &access->cluster);
    WIRE_CODE_UINT(codec, access->version, WIRE_LIST_VERSION_MAX);
    wire_code_bool(codec, &access->is_required);
}

void wire_access_encode(const struct wire_access *access, struct wire_writer *out)
{
    code_head(wire_writing(out), (struct wire_access *)access);
    wire_write_array(out, (uint32_t)access->count);
    for (size_t i = 0; i < access->count; i++)
        code_entry(wire_writing(out), &access->entries[i]);
}

enum wire_error wire_access_decode(struct span bytes, struct wire_access *access)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_access read = {0};
    code_head(wire_reading(&in), &read);
    for (uint32_t left = wire_read_array(&in); left > 0 && !in.bad; left--) {
        struct wire_access_entry entry = {0};
        code_entry(wire_reading(&in), &entry);
        if (read.count > 0 && compare_keys(&read.entries[read.count - 1], &entry) >= 0)
            in.bad = true;
        wire_access_add(&read, &entry);
    }
    if (wire_read_end(&in) != WIRE_OK) {
        wire_access_free(&read);
        return WIRE_MALFORMED;
    }
    *access = read;
    return WIRE_OK;
}

static void code_call(struct wire_codec codec, struct wire_access_call *call)
{
    wire_code_array(codec, 3);
    WIRE_CODE_UINT(codec, call->op, WIRE_ACCESS_OPS - 1);
    wire_code_u64(codec, &call->seen);
    wire_code_bin(codec, &call->list, (size_t)WIRE_COMMAND_BYTES_MAX);
    WIRE_EXPECT(codec, call->op >= WIRE_ACCESS_GET);
}

WIRE_ENCODER(wire_access_call_encode, wire_access_call, code_call)
WIRE_DECODER(wire_access_call_decode, wire_access_call, code_call)

static void code_answer(struct wire_codec codec, struct wire_access_answer *answer)
{
    wire_code_array(codec, 3);
    wire_code_tag(codec, WIRE_ACCESS_ANSWER);
    WIRE_CODE_UINT(codec, answer->verdict, WIRE_ACCESS_VERDICTS - 1);
    wire_code_bin(codec, &answer->list, (size_t)WIRE_COMMAND_BYTES_MAX);
}

WIRE_ENCODER(wire_access_answer_encode, wire_access_answer, code_answer)
WIRE_DECODER(wire_access_answer_decode, wire_access_answer, code_answer)
