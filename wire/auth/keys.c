#include "wire/auth/keys.h"

#include <ctype.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/auth/prefix.h"
#include "wire/base/hash.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

#define SECRET "madkv-secret-"
#define PUBLIC "madkv-public-"
#define CLUSTER "madkv-cluster-"
#define BASE64 sodium_base64_VARIANT_URLSAFE_NO_PADDING

enum {
    WORDS_MAX = 6,  /* of a line: one more than any line may have */
    HASH_BITS = 48, /* readers of JSON round larger numbers */
};

static_assert(WIRE_KEYS_KEY_BYTES == crypto_box_PUBLICKEYBYTES, "keys are libsodium's");

/* --- keys ------------------------------------------------------------------------------------- */

static const struct wire_keys *default_keys;

struct wire_keys *wire_keys_new(void)
{
    if (sodium_init() < 0)
        wire_say_die(WIRE_EXIT_FAILED, "cannot initialise libsodium");
    struct wire_keys *keys = wire_or_die(sodium_malloc(sizeof *keys), sizeof *keys);
    sodium_memzero(keys, sizeof *keys);
    return keys;
}

struct wire_keys *wire_keys_copy_required(const struct wire_keys *keys)
{
    struct wire_keys *copy = wire_keys_new();
    *copy = *keys;
    copy->is_optional = false;
    return copy;
}

void wire_keys_free(struct wire_keys **keys)
{
    if (*keys != NULL)
        sodium_free(*keys);
    *keys = NULL;
}

void wire_keys_set_default(const struct wire_keys *keys)
{
    default_keys = keys;
}

const struct wire_keys *wire_keys_default(void)
{
    return default_keys;
}

void wire_key_pair_make(struct wire_key_pair *pair)
{
    crypto_box_keypair(pair->public.bytes, pair->secret.bytes);
}

bool wire_key_equal(const struct wire_key *one, const struct wire_key *other)
{
    return memcmp(one->bytes, other->bytes, sizeof one->bytes) == 0;
}

bool wire_keys_are_own(const struct wire_keys *keys, const struct wire_key *key)
{
    for (size_t i = 0; i < keys->count; i++) {
        if (wire_key_equal(key, &keys->ways[i].own.public))
            return true;
    }
    return false;
}

/* --- words ------------------------------------------------------------------------------------ */

/* Returns the size without the NUL. */
static size_t print_key(const char *prefix, const struct wire_key *key, char *text)
{
    size_t size = strlen(prefix);
    memcpy(text, prefix, size);
    sodium_bin2base64(text + size, WIRE_KEYS_TEXT_BYTES - size, key->bytes, sizeof key->bytes,
                      BASE64);
    return strlen(text);
}

char *wire_key_text(const struct wire_key *key, char text[WIRE_KEYS_TEXT_BYTES])
{
    print_key(PUBLIC, key, text);
    return text;
}

static bool has_prefix(struct span word, const char *prefix)
{
    return word.size >= strlen(prefix) &&
           span_equal(span_of(word.data, strlen(prefix)), span_text(prefix));
}

static bool parse_key(struct span word, const char *prefix, struct wire_key *key)
{
    size_t skip = strlen(prefix), size = 0;
    return has_prefix(word, prefix) &&
           sodium_base642bin(key->bytes, sizeof key->bytes, (const char *)word.data + skip,
                             word.size - skip, NULL, &size, NULL, BASE64) == 0 &&
           size == sizeof key->bytes;
}

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t';
}

static struct span without_indent(struct span text)
{
    while (text.size > 0 && is_blank(text.data[0]))
        text = span_of(text.data + 1, text.size - 1);
    return text;
}

/* Takes a line off `text`, which ends with LF, CR or both. Returns how many words stand before its comment. */
static size_t take_line(struct span *text, struct span words[WORDS_MAX])
{
    size_t taken = 0, count = 0;
    while (taken < text->size && text->data[taken] != '\n' && text->data[taken] != '\r')
        taken++;
    const uint8_t *at = text->data, *end = at + taken;
    taken += has_prefix(span_of(end, text->size - taken), "\r\n") ? 2 : taken < text->size;
    *text = span_of(at + taken, text->size - taken);
    while (at < end && *at != '#' && count < WORDS_MAX) {
        const uint8_t *begin = at;
        while (at < end && *at != '#' && !is_blank(*at))
            at++;
        if (at > begin)
            words[count++] = span_of(begin, (size_t)(at - begin));
        else
            at++;
    }
    return count;
}

/* --- cluster.key and NAME.key ----------------------------------------------------------------- */

/* How many lines of each kind a file has so far. */
struct tally {
    size_t secrets, clusters;
};

static const char *parse_key_line(const struct span *words, size_t count, struct wire_keys *keys,
                                  struct tally *tally)
{
    if (has_prefix(words[count - 1], PUBLIC))
        return "holds a public key, expected a secret one; give the file that `madkv-admin keys` "
               "made";
    bool is_secret = has_prefix(words[0], SECRET);
    size_t *seen = is_secret ? &tally->secrets : &tally->clusters;
    if (*seen == WIRE_KEYS_PAIRS_MAX)
        return "holds too many keys; copy it again";
    struct wire_keys_way *way = &keys->ways[(*seen)++];
    bool is_key = is_secret ? parse_key(words[0], SECRET, &way->own.secret)
                            : parse_key(words[0], CLUSTER, &way->cluster);
    return is_key && count == 1 ? NULL : "has a line that is not a whole key; copy it again";
}

static const char *judge_tally(const struct tally *tally, bool is_node)
{
    if (tally->secrets == 0)
        return "holds no secret key; copy it again";
    if (is_node && tally->clusters > 0)
        return "holds a client's key, expected the cluster's; copy cluster.key again";
    if (!is_node && (tally->clusters == 0 || tally->secrets > 1))
        return "is not a whole key of a client; copy it again, or make one with `madkv-admin keys "
               "add`";
    return NULL;
}

const char *wire_keys_parse(struct span text, struct wire_keys *keys)
{
    struct tally tally = {0};
    struct span words[WORDS_MAX];
    const char *problem = NULL;
    while (text.size > 0 && problem == NULL) {
        size_t count = take_line(&text, words);
        problem = count == 0 ? NULL : parse_key_line(words, count, keys, &tally);
    }
    if (problem != NULL || (problem = judge_tally(&tally, keys->is_node)) != NULL)
        return problem;
    keys->count = keys->is_node ? tally.secrets : tally.clusters;
    for (size_t i = 0; i < keys->count; i++) {
        struct wire_keys_way *way = &keys->ways[i];
        if (!keys->is_node && i > 0)
            way->own = keys->ways[0].own;
        crypto_scalarmult_base(way->own.public.bytes, way->own.secret.bytes);
        if (keys->is_node)
            way->cluster = way->own.public;
    }
    return NULL;
}

static size_t print_key_line(const char *prefix, const struct wire_key *key, char *text)
{
    size_t size = print_key(prefix, key, text);
    text[size] = '\n';
    return size + 1;
}

size_t wire_keys_print(const struct wire_keys *keys, char text[WIRE_KEYS_FILE_BYTES])
{
    size_t size = (size_t)snprintf(text, WIRE_KEYS_FILE_BYTES, "# The secret key of a MadKV %s.\n",
                                   keys->is_node ? "cluster: for its nodes only" : "client");
    for (size_t i = 0; i < (keys->is_node ? keys->count : 1); i++)
        size += print_key_line(SECRET, &keys->ways[i].own.secret, text + size);
    for (size_t i = 0; !keys->is_node && i < keys->count; i++)
        size += print_key_line(CLUSTER, &keys->ways[i].cluster, text + size);
    return size;
}

/* --- the list --------------------------------------------------------------------------------- */

bool wire_list_name_ok(struct span name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i], lower = byte | 0x20;
        bool is_plain = (lower >= 'a' && lower <= 'z') || (byte >= '0' && byte <= '9');
        if (!is_plain && (i == 0 || (byte != '-' && byte != '_')))
            return false;
    }
    return name.size > 0 && name.size < WIRE_KEYS_NAME_BYTES &&
           !span_equal(name, span_text("cluster"));
}

bool wire_listed_equal(const struct wire_listed *one, const struct wire_listed *other)
{
    return wire_key_equal(&one->key, &other->key) && one->right == other->right &&
           strcmp(one->name, other->name) == 0 && strcmp(one->prefix, other->prefix) == 0;
}

/* Finds repeated names and keys: two hash tables with linear probing, at most half full. A cell
 * holds a client's index in the list plus one, or 0. */
struct seen {
    size_t *names; /* owned */
    size_t *keys;  /* owned */
    size_t size;   /* of each */
};

static struct span name_of(const struct wire_listed *client)
{
    return span_text(client->name);
}

static struct span key_of(const struct wire_listed *client)
{
    return span_of(client->key.bytes, sizeof client->key.bytes);
}

/* Returns the cell of the client that has this part, or else the free cell for it. */
static size_t *find_cell(size_t *cells, size_t size, const struct wire_list *list, struct span part,
                         struct span (*part_of)(const struct wire_listed *))
{
    size_t at = wire_hash(part) % size;
    while (cells[at] != 0 && !span_equal(part, part_of(&list->clients[cells[at] - 1])))
        at = (at + 1) % size;
    return &cells[at];
}

/* Notes that part of the list's last client. Returns false if an earlier client has the same. */
static bool note_last(size_t *cells, size_t size, const struct wire_list *list,
                      struct span (*part_of)(const struct wire_listed *))
{
    size_t *cell = find_cell(cells, size, list, part_of(&list->clients[list->count - 1]), part_of);
    if (*cell == 0)
        *cell = list->count;
    return *cell == list->count;
}

static uint64_t hash_of(const struct wire_listed *client)
{
    const uint64_t hash = wire_hash_seeded(key_of(client), client->right);
    return client->prefix[0] == '\0' ? hash : wire_hash_seeded(span_text(client->prefix), hash);
}

/* prefix: no bytes if the client has none. */
static const char *parse_listed(struct span prefix, const struct span *words, size_t count,
                                struct wire_list *list, struct seen *seen)
{
    struct wire_listed client = {.date = 1}; /* an edit, unless the history has its key */
    if (count > 0 && has_prefix(words[count - 1], SECRET))
        return "holds a secret key, expected a public one; remove the line";
    if (count != 3 || !wire_list_name_ok(words[0]) || !parse_key(words[2], PUBLIC, &client.key))
        return "is not a name, a right and a whole public key; copy the list again";
    if (!wire_right_parse(words[1], &client.right))
        return "has an unknown right, expected read, write or admin";
    if (prefix.size > 0 && (!wire_prefix_ok(prefix) || client.right == WIRE_RIGHT_ADMIN))
        return "has a prefix that `madkv-admin keys add` refuses; copy the list again";
    memcpy(client.prefix, prefix.data, prefix.size);
    memcpy(client.name, words[0].data, words[0].size);
    wire_list_add(list, &client);
    if (!note_last(seen->names, seen->size, list, name_of) ||
        !note_last(seen->keys, seen->size, list, key_of))
        return "repeats the name or the key of an earlier line; remove one of them";
    return NULL;
}

static bool parse_number(struct span word, int base, uint64_t *number)
{
    char text[sizeof "0123456789abcdef"] = "", *end;
    if (word.size >= sizeof text || !isxdigit(word.data[0]))
        return false;
    memcpy(text, word.data, word.size);
    *number = strtoull(text, &end, base);
    return end == text + word.size;
}

/* A line of a list. */
struct line {
    struct span words[WORDS_MAX]; /* those before its comment; the first one lacks its `#!` */
    size_t count;                 /* how many */
    bool is_marked;               /* it begins with `#!` */
};

static struct line take_list_line(struct span *text)
{
    *text = without_indent(*text);
    struct line line = {.is_marked =
                            has_prefix(*text, "#!") && text->size > 2 && !is_blank(text->data[2])};
    if (line.is_marked)
        *text = span_of(text->data + 2, text->size - 2);
    line.count = take_line(text, line.words);
    return line;
}

static bool has_mark(const struct line *line, const char *mark)
{
    return line->is_marked && line->count > 1 && span_equal(line->words[0], span_text(mark));
}

static const char *parse_version(const struct line *line, struct wire_list *list)
{
    bool is_good = line->count == 3 && parse_number(line->words[1], 16, &list->cluster) &&
                   parse_number(line->words[2], 10, &list->version) &&
                   list->version <= WIRE_LIST_VERSION_MAX;
    return is_good ? NULL : "is not a cluster and a version; copy the list again";
}

/* Reads all lines but the history. */
static const char *parse_clients(struct span text, struct wire_list *list, struct seen *seen,
                                 size_t *number)
{
    const char *problem = NULL;
    bool has_ended = false;
    for (*number = 0; text.size > 0 && problem == NULL; ++*number) {
        const struct line line = take_list_line(&text);
        if (has_mark(&line, "version"))
            problem = parse_version(&line, list);
        else if (line.count == 0 || (line.is_marked && !has_mark(&line, "prefix")))
            continue;
        else if (has_ended)
            problem = "follows the line `end`; move it before that line";
        else if (line.is_marked)
            problem = parse_listed(line.words[1], line.words + 2, line.count - 2, list, seen);
        else if (line.count == 1 && span_equal(line.words[0], span_text("end")))
            has_ended = true;
        else
            problem = parse_listed(span_text(""), line.words, line.count, list, seen);
    }
    if (problem != NULL || has_ended)
        return problem;
    ++*number;
    return "is missing, expected `end`; copy the whole list again";
}

/* Dates the list's clients, and finds its removed keys. */
static const char *parse_history(struct span text, struct wire_list *list, const struct seen *seen,
                                 size_t *number)
{
    for (*number = 1; text.size > 0; ++*number) {
        const struct line line = take_list_line(&text);
        struct wire_listed past = {0};
        uint64_t checksum;
        if (!has_mark(&line, "key"))
            continue;
        if (line.count != 4 || !parse_key(line.words[1], "", &past.key) ||
            !parse_number(line.words[2], 10, &past.date) ||
            !parse_number(line.words[3], 16, &checksum))
            return "is not a key, a date and a checksum; copy the list again";
        list->has_history = true;
        const size_t cell = *find_cell(seen->keys, seen->size, list, key_of(&past), key_of);
        if (cell != 0)
            list->clients[cell - 1].date =
                past.date + (checksum != (uint32_t)hash_of(&list->clients[cell - 1]));
        else if (!wire_list_is_removed(list, &past.key))
            wire_list_add_removed(list, &past.key);
    }
    for (size_t i = 0; !list->has_history && i < list->count; i++)
        list->clients[i].date = list->version;
    return NULL;
}

const char *wire_list_parse(struct span text, struct wire_list *list, size_t *line)
{
    struct wire_list found = {0};
    /* A client's line is longer than its key. */
    struct seen seen = {.size = 2 * (text.size / sizeof(struct wire_key)) + 1};
    seen.names = wire_calloc(seen.size, sizeof *seen.names);
    seen.keys = wire_calloc(seen.size, sizeof *seen.keys);
    const char *problem = parse_clients(text, &found, &seen, line);
    if (problem == NULL)
        problem = parse_history(text, &found, &seen, line);
    free(seen.names);
    free(seen.keys);
    if (problem != NULL)
        wire_list_free(&found);
    else
        *list = found;
    return problem;
}

static void print_clients(const struct wire_list *list, bool aligns, struct wire_writer *out)
{
    char key[WIRE_KEYS_TEXT_BYTES];
    if (list->version != 0)
        wire_write_format(out, "#!version %016" PRIx64 " %" PRIu64 "\n", list->cluster,
                          list->version);
    for (size_t i = 0; i < list->count; i++) {
        const struct wire_listed *client = &list->clients[i];
        if (client->prefix[0] != '\0')
            wire_write_format(out, "#!prefix %s ", client->prefix);
        wire_write_format(out, aligns ? "%-15s %-5s %s\n" : "%s %s %s\n", client->name,
                          wire_right_text(client->right), wire_key_text(&client->key, key));
    }
}

static void print_past(const struct wire_key *key, uint64_t date, uint32_t checksum,
                       struct wire_writer *out)
{
    char text[WIRE_KEYS_TEXT_BYTES];
    print_key("", key, text);
    wire_write_format(out, "#!key %s %" PRIu64 " %" PRIx32 "\n", text, date, checksum);
}

void wire_list_print(const struct wire_list *list, struct wire_writer *out)
{
    wire_write_raw(out, span_text("# The clients of a MadKV cluster: name, right, public key.\n"));
    print_clients(list, true, out);
    wire_write_raw(out,
                   span_text("# Keep the next lines: they tell your edits from an old copy.\n"));
    for (size_t i = 0; i < list->count; i++) {
        const struct wire_listed *client = &list->clients[i];
        print_past(&client->key, client->date, (uint32_t)hash_of(client), out);
    }
    for (size_t i = 0; i < list->removed_count; i++)
        print_past(&list->removed[i], 0, 0, out);
    wire_write_raw(out, span_text("end\n"));
}

void wire_list_print_short(const struct wire_list *list, struct wire_writer *out)
{
    print_clients(list, false, out);
    wire_write_raw(out, span_text("end\n"));
}

void wire_list_add(struct wire_list *list, const struct wire_listed *client)
{
    if ((list->count & (list->count - 1)) == 0) /* the room doubles at each power of two */
        list->clients = wire_realloc(list->clients, (2 * list->count + 1) * sizeof *list->clients);
    list->clients[list->count++] = *client;
}

void wire_list_add_removed(struct wire_list *list, const struct wire_key *key)
{
    if ((list->removed_count & (list->removed_count - 1)) == 0)
        list->removed = wire_realloc(list->removed, (2 * list->removed_count + 1) * sizeof *key);
    list->removed[list->removed_count++] = *key;
}

bool wire_list_is_removed(const struct wire_list *list, const struct wire_key *key)
{
    for (size_t i = 0; i < list->removed_count; i++) {
        if (wire_key_equal(&list->removed[i], key))
            return true;
    }
    return false;
}

const struct wire_listed *wire_list_find(const struct wire_list *list, const struct wire_key *key)
{
    for (size_t i = 0; i < list->count; i++) {
        if (wire_key_equal(&list->clients[i].key, key))
            return &list->clients[i];
    }
    return NULL;
}

struct wire_listed *wire_list_find_name(const struct wire_list *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++) {
        if (strcmp(list->clients[i].name, name) == 0)
            return &list->clients[i];
    }
    return NULL;
}

uint64_t wire_list_hash(const struct wire_list *list)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < list->count; i++)
        sum += hash_of(&list->clients[i]);
    return sum % (UINT64_C(1) << HASH_BITS);
}

void wire_list_free(struct wire_list *list)
{
    free(list->clients);
    free(list->removed);
    *list = (struct wire_list){0};
}
