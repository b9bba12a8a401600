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

static void sort_names(struct wire_list *list)
{
    if (list->count > 0)
        qsort(list->clients, list->count, sizeof *list->clients, compare_names);
}

uint64_t wire_access_date(const struct wire_access_entry *entry)
{
    return entry->client.date != 0 ? entry->client.date : entry->version;
}

struct wire_list wire_access_clients(const struct wire_access *access)
{
    static const struct wire_list no_file;
    return wire_access_merge(access, &no_file, WIRE_TRUST_DATES);
}

struct wire_access wire_access_of(const struct wire_list *list)
{
    struct wire_access access = {.cluster = list->cluster, .version = list->version};
    struct wire_access_entry removed = {.client = {.name = "removed", .right = WIRE_RIGHT_READ},
                                        .is_removed = true};
    for (size_t i = 0; i < list->count; i++)
        wire_access_add(&access, &(struct wire_access_entry){.client = list->clients[i]});
    for (size_t i = 0; i < list->removed_count; i++) {
        removed.client.key = list->removed[i];
        wire_access_add(&access, &removed);
    }
    wire_access_sort(&access);
    return access;
}

bool wire_access_is_source(const struct wire_access *access, const struct wire_list *file)
{
    return file->version != 0 && file->cluster == access->cluster;
}

struct merge {
    const struct wire_access *access; /* the managers' list */
    const struct wire_list *file;     /* the file */
    enum wire_access_trust trust;     /* in that file */
    struct wire_list list;            /* the result so far */
};

/* Returns true if the file was made from the entry as it is now, so a difference is an edit. */
static bool has_seen(const struct merge *self, const struct wire_access_entry *entry)
{
    return self->trust == WIRE_TRUST_ALL || (wire_access_is_source(self->access, self->file) &&
                                             entry->version <= self->file->version);
}

static bool is_left_to_file(const struct merge *self, const struct wire_access_entry *entry)
{
    return self->trust == WIRE_TRUST_UNORDERED && entry->version == 0;
}

/* An order without a date may be later than any date in the file. */
static bool is_later(const struct merge *self, const struct wire_listed *line,
                     const struct wire_access_entry *entry)
{
    const bool is_of_other =
        self->file->version != 0 && !wire_access_is_source(self->access, self->file);
    const bool compares =
        entry->client.date > WIRE_LIST_VERSION_MAX || entry->version == 0 || is_of_other;
    return compares && line->date > wire_access_date(entry);
}

static bool has_name(const struct wire_access *access, const char *name)
{
    for (size_t i = 0; i < access->count; i++) {
        if (!access->entries[i].is_removed && strcmp(access->entries[i].client.name, name) == 0)
            return true;
    }
    return false;
}

/* line: the file's client with the entry's key; NULL: it has none. */
static struct wire_listed choose(const struct merge *self, const struct wire_access_entry *entry,
                                 const struct wire_listed *line)
{
    struct wire_listed client = entry->client;
    const uint64_t date = client.date = wire_access_date(entry);
    if (line == NULL || (wire_listed_equal(line, &client) && line->date <= WIRE_LIST_VERSION_MAX) ||
        (strcmp(line->name, client.name) != 0 && has_name(self->access, line->name)))
        return client;
    if (has_seen(self, entry) && !wire_listed_equal(line, &client)) {
        client = *line;
        client.date = line->date > date ? line->date : date + 1;
    } else if (is_later(self, line, entry) || (is_left_to_file(self, entry) && line->date == 0)) {
        client = *line;
    }
    return client;
}

static void merge_entry(struct merge *self, const struct wire_access_entry *entry,
                        const struct wire_access_entry *line)
{
    if (entry->is_removed || (line != NULL ? line->is_removed : has_seen(self, entry))) {
        wire_list_add_removed(&self->list, &entry->client.key);
    } else if (line != NULL || !is_left_to_file(self, entry)) {
        const struct wire_listed client = choose(self, entry, line == NULL ? NULL : &line->client);
        wire_list_add(&self->list, &client);
    }
}

/* Takes a key that the list never had. Without a date or a version, it may have been removed before
 * the managers kept a list. named: how many of the result's clients are sorted. */
static void merge_new(struct merge *self, const struct wire_access_entry *line, size_t named)
{
    const struct wire_listed *client = &line->client;
    const bool counts =
        self->trust != WIRE_TRUST_DATES || client->date != 0 || self->file->version != 0;
    if (line->is_removed)
        wire_list_add_removed(&self->list, &client->key);
    else if (counts && (named == 0 ||
                        !bsearch(client, self->list.clients, named, sizeof *client, compare_names)))
        wire_list_add(&self->list, client);
}

struct wire_list wire_access_merge(const struct wire_access *access, const struct wire_list *file,
                                   enum wire_access_trust trust)
{
    struct merge self = {
        access, file, trust, {.cluster = access->cluster, .version = access->version}};
    struct wire_access lines = wire_access_of(file);
    for (size_t i = 0; i < access->count; i++)
        merge_entry(&self, &access->entries[i],
                    wire_access_find(&lines, &access->entries[i].client.key));
    sort_names(&self.list);
    for (size_t i = 0, named = self.list.count; i < lines.count; i++) {
        if (wire_access_find(access, &lines.entries[i].client.key) == NULL)
            merge_new(&self, &lines.entries[i], named);
    }
    sort_names(&self.list);
    wire_access_free(&lines);
    return self.list;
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
    const uint32_t values = wire_code_any_array(codec, 6 + (client->date != 0));
    wire_code_bin(codec, &key, WIRE_KEYS_KEY_BYTES);
    WIRE_EXPECT(codec, key.size == WIRE_KEYS_KEY_BYTES);
    if (codec.reads && key.size > 0)
        memcpy(client->key.bytes, key.data, key.size);
    code_text(codec, client->name, sizeof client->name);
    WIRE_CODE_UINT(codec, client->right, WIRE_RIGHT_ADMIN);
    code_text(codec, client->prefix, sizeof client->prefix);
    WIRE_CODE_UINT(codec, entry->version, WIRE_LIST_VERSION_MAX);
    wire_code_bool(codec, &entry->is_removed);
    if (values > 6)
        wire_code_u64(codec, &client->date);
    WIRE_EXPECT(codec, values == 6U + (client->date != 0));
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

static void encode(const struct wire_access *access, bool has_dates, struct wire_writer *out)
{
    code_head(wire_writing(out), (struct wire_access *)access);
    wire_write_array(out, (uint32_t)access->count);
    for (size_t i = 0; i < access->count; i++) {
        struct wire_access_entry entry = access->entries[i];
        entry.client.date = has_dates ? entry.client.date : 0;
        code_entry(wire_writing(out), &entry);
    }
}

void wire_access_encode(const struct wire_access *access, struct wire_writer *out)
{
    encode(access, true, out);
}

void wire_access_encode_undated(const struct wire_access *access, struct wire_writer *out)
{
    encode(access, false, out);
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
