#include "server/store/kv_btree.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include "server/store/kv_tree.h"
#include "wire/base/buf.h"

enum {
    FAN = 32,        /* entries of a node */
    HEIGHT_MAX = 16, /* each level needs FAN / 2 times the insertions of the one below */
};

/* The first 16 bytes of a key, filled up with zeros. Prefixes that differ compare as their keys. */
struct prefix {
    uint64_t high;
    uint64_t low;
};

struct entry {
    struct prefix prefix;     /* of the record's key */
    struct kv_record *record; /* in an inner node: the lowest one below the child */
    struct kv_node *child;    /* NULL in a leaf */
};

struct kv_node {
    size_t count;              /* at least 1 */
    struct entry entries[FAN]; /* ascending */
};

/* The way from the root to a key. */
struct path {
    struct kv_node *nodes[HEIGHT_MAX]; /* the root comes first, and a leaf last */
    size_t ranks[HEIGHT_MAX];          /* how many entries of each are not above the key; in an
                                          inner node at least 1, since a child is needed */
    size_t height;                     /* 0: the tree is empty */
};

static struct prefix prefix_of(struct span key)
{
    uint64_t words[2] = {0};
    if (key.size >= sizeof words)
        memcpy(words, key.data, sizeof words);
    else if (key.size > 0)
        memcpy(words, key.data, key.size);
    return (struct prefix){be64toh(words[0]), be64toh(words[1])};
}

static bool is_above(const struct entry *entry, struct prefix prefix, struct span key)
{
    if (entry->prefix.high != prefix.high)
        return entry->prefix.high > prefix.high;
    if (entry->prefix.low != prefix.low)
        return entry->prefix.low > prefix.low;
    return span_compare(entry->record->key, key) > 0;
}

static size_t rank_in(const struct kv_node *node, struct prefix prefix, struct span key)
{
    for (size_t at = KV_CACHE_LINE_BYTES; at < sizeof *node; at += KV_CACHE_LINE_BYTES)
        __builtin_prefetch((const uint8_t *)node + at);
    size_t low = node->entries[0].child != NULL;
    size_t high = node->count;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        if (is_above(&node->entries[middle], prefix, key))
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Returns the last record whose key is not above this one. */
static struct kv_record *descend(struct kv_node *node, struct span key, struct path *path)
{
    const struct prefix prefix = prefix_of(key);
    const struct entry *entry = NULL;
    for (path->height = 0; node != NULL; node = entry == NULL ? NULL : entry->child) {
        const size_t rank = rank_in(node, prefix, key);
        assert(path->height < HEIGHT_MAX);
        path->nodes[path->height] = node;
        path->ranks[path->height++] = rank;
        entry = rank == 0 ? NULL : &node->entries[rank - 1];
    }
    return entry == NULL ? NULL : entry->record;
}

struct kv_record *kv_btree_floor(const struct kv_node *root, struct span key)
{
    struct path path;
    return descend((struct kv_node *)root, key, &path);
}

/* Returns the entry that its parent needs for the node. */
static struct entry entry_for(struct kv_node *node)
{
    return (struct entry){node->entries[0].prefix, node->entries[0].record, node};
}

static struct kv_node *node_new(const struct entry *entries, size_t count)
{
    struct kv_node *node = wire_alloc(sizeof *node);
    node->count = count;
    memcpy(node->entries, entries, count * sizeof *entries);
    return node;
}

/* A full node gives its upper half to a new one, which is returned. */
static struct kv_node *add_entry(struct kv_node *node, size_t at, struct entry entry)
{
    struct kv_node *upper = NULL;
    if (node->count == FAN) {
        node->count = FAN / 2;
        upper = node_new(node->entries + FAN / 2, FAN / 2);
    }
    if (upper != NULL && at > FAN / 2) {
        node = upper;
        at -= FAN / 2;
    }
    memmove(node->entries + at + 1, node->entries + at, (node->count++ - at) * sizeof entry);
    node->entries[at] = entry;
    return upper;
}

struct kv_record *kv_btree_insert(struct kv_node **root, struct kv_record *record)
{
    const struct entry entry = {prefix_of(record->key), record, NULL};
    struct path path;
    struct kv_record *previous = descend(*root, record->key, &path);
    if (path.height == 0) {
        *root = node_new(&entry, 1);
        return NULL;
    }
    size_t level = path.height - 1;
    struct kv_node *upper = add_entry(path.nodes[level], path.ranks[level], entry);
    while (level-- > 0) {
        struct kv_node *node = path.nodes[level];
        node->entries[path.ranks[level] - 1] = entry_for(path.nodes[level + 1]);
        if (upper != NULL)
            upper = add_entry(node, path.ranks[level], entry_for(upper));
    }
    if (upper != NULL)
        *root = node_new((struct entry[]){entry_for(*root), entry_for(upper)}, 2);
    return previous;
}

void kv_btree_remove(struct kv_node **root, const struct kv_record *record)
{
    struct path path;
    const struct kv_record *found = descend(*root, record->key, &path);
    assert(found == record);
    struct kv_node *below = NULL; /* the node of the last level, unless it is gone */
    for (size_t level = path.height; level-- > 0;) {
        struct kv_node *node = path.nodes[level];
        struct entry *entry = &node->entries[path.ranks[level] - 1];
        if (below != NULL)
            *entry = entry_for(below);
        else
            memmove(entry, entry + 1, (node->count-- - path.ranks[level]) * sizeof *entry);
        below = node->count == 0 ? NULL : node;
        if (below == NULL)
            free(node);
    }
    *root = below;
}

void kv_btree_free(struct kv_node **root) /* NOLINT(misc-no-recursion): to HEIGHT_MAX at most */
{
    struct kv_node *node = *root;
    for (size_t i = 0; node != NULL && i < node->count && node->entries[i].child != NULL; i++)
        kv_btree_free(&node->entries[i].child);
    free(node);
    *root = NULL;
}
