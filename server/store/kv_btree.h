/* A B+tree that keeps the records of a map (server/store/kv_tree.h) in the order of their keys.
 *
 * A node has the first 16 bytes of each key, so a search reads a record only if those are equal. A
 * node is freed once it is empty, and never merged with another.
 *
 * It owns no record. An empty tree is NULL. One thread may change it, or many may search it. */
#ifndef MADKV_SERVER_KV_BTREE_H
#define MADKV_SERVER_KV_BTREE_H

#include "wire/base/span.h"

struct kv_node;
struct kv_record;

/* Returns the last record whose key is not above this one, or NULL. */
struct kv_record *kv_btree_floor(const struct kv_node *root, struct span key);
/* The key must be new. Returns the record before it, or NULL. */
struct kv_record *kv_btree_insert(struct kv_node **root, struct kv_record *record);
/* The record must be in the tree. */
void kv_btree_remove(struct kv_node **root, const struct kv_record *record);
void kv_btree_free(struct kv_node **root);

#endif
