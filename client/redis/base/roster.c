#include "client/redis/base/roster.h"

#include <stdlib.h>

#include "wire/base/buf.h"
#include "wire/base/hash.h"

enum { ROWS_MIN = 16 };

/* --- tables ----------------------------------------------------------------------------------- */

static struct roster_node **row_of(const struct roster_table *table, uint64_t hash)
{
    return &table->rows[hash & (table->row_count - 1)];
}

static struct roster_node *first_in_row(const struct roster_table *table, uint64_t hash)
{
    return table->rows == NULL ? NULL : *row_of(table, hash);
}

static void link_node(struct roster_table *table, struct roster_node *node)
{
    node->next = *row_of(table, node->hash);
    *row_of(table, node->hash) = node;
}

static void grow(struct roster_table *table)
{
    struct roster_table old = *table;
    table->row_count = old.rows == NULL ? ROWS_MIN : 2 * old.row_count;
    table->rows = wire_calloc(table->row_count, sizeof(struct roster_node *));
    for (size_t i = 0; old.rows != NULL && i < old.row_count; i++)
        while (old.rows[i] != NULL) {
            struct roster_node *node = old.rows[i];
            old.rows[i] = node->next;
            link_node(table, node);
        }
    free(old.rows);
}

static void add_node(struct roster_table *table, struct roster_node *node)
{
    if (table->count++ == table->row_count)
        grow(table);
    link_node(table, node);
}

static void remove_node(struct roster_table *table, struct roster_node *node)
{
    struct roster_node **at = row_of(table, node->hash);
    while (*at != node)
        at = &(*at)->next;
    *at = node->next;
    if (--table->count > 0)
        return;
    free(table->rows);
    *table = (struct roster_table){0};
}

/* --- names and subscriptions -------------------------------------------------------------------------- */

void roster_begin(struct roster *self)
{
    *self = (struct roster){0};
    TAILQ_INIT(&self->all);
}

void roster_begin_member(struct roster_member *member, struct session *session)
{
    *member = (struct roster_member){.session = session};
    TAILQ_INIT(&member->subscriptions);
}

struct roster_name *roster_find(const struct roster *self, struct span text)
{
    uint64_t hash = wire_hash(text);
    for (struct roster_node *at = first_in_row(&self->names, hash); at != NULL; at = at->next)
        if (at->hash == hash && span_equal(((struct roster_name *)at)->text, text))
            return (struct roster_name *)at;
    return NULL;
}

static uint64_t hash_subscription(const struct roster_member *member, struct span text)
{
    return wire_hash_seeded(text, (uintptr_t)member);
}

struct subscription *roster_find_subscription(const struct roster_member *member, struct span text)
{
    if (member->count == 0)
        return NULL;
    struct roster_node *at =
        first_in_row(&member->roster->subscriptions, hash_subscription(member, text));
    for (; at != NULL; at = at->next) {
        struct subscription *subscription = (struct subscription *)at;
        if (subscription->member == member && span_equal(subscription->name->text, text))
            return subscription;
    }
    return NULL;
}

static size_t name_bytes(struct span text)
{
    return sizeof(struct roster_name) + text.size;
}

static struct roster_name *add_name(struct roster *self, struct span text)
{
    struct roster_name *name = wire_alloc(name_bytes(text));
    *name =
        (struct roster_name){.node.hash = wire_hash(text), .text = span_of(name + 1, text.size)};
    if (text.size > 0)
        memcpy(name + 1, text.data, text.size);
    TAILQ_INIT(&name->subscriptions);
    TAILQ_INSERT_TAIL(&self->all, name, link);
    add_node(&self->names, &name->node);
    self->bytes += name_bytes(text);
    return name;
}

void roster_add(struct roster *self, struct roster_member *member, struct span text)
{
    if (roster_find_subscription(member, text) != NULL)
        return;
    struct roster_name *name = roster_find(self, text);
    if (name == NULL)
        name = add_name(self, text);
    struct subscription *subscription = wire_alloc(sizeof *subscription);
    *subscription = (struct subscription){
        .node.hash = hash_subscription(member, text), .name = name, .member = member};
    TAILQ_INSERT_TAIL(&name->subscriptions, subscription, of_name);
    TAILQ_INSERT_TAIL(&member->subscriptions, subscription, of_member);
    add_node(&self->subscriptions, &subscription->node);
    name->count++;
    member->roster = self;
    member->count++;
    member->bytes += sizeof *subscription + name_bytes(text);
    self->bytes += sizeof *subscription;
}

void roster_remove(struct subscription *subscription)
{
    struct roster_name *name = subscription->name;
    struct roster_member *member = subscription->member;
    struct roster *self = member->roster;
    TAILQ_REMOVE(&name->subscriptions, subscription, of_name);
    TAILQ_REMOVE(&member->subscriptions, subscription, of_member);
    remove_node(&self->subscriptions, &subscription->node);
    member->count--;
    member->bytes -= sizeof *subscription + name_bytes(name->text);
    self->bytes -= sizeof *subscription;
    free(subscription);
    if (--name->count > 0)
        return;
    TAILQ_REMOVE(&self->all, name, link);
    remove_node(&self->names, &name->node);
    self->bytes -= name_bytes(name->text);
    free(name);
}

void roster_leave(struct roster_member *member)
{
    struct subscription *subscription = TAILQ_FIRST(&member->subscriptions);
    while (subscription != NULL) {
        struct subscription *next = TAILQ_NEXT(subscription, of_member);
        roster_remove(subscription);
        subscription = next;
    }
}
