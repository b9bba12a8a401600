#include "client/redis/roster.h"

#include <stdlib.h>

#include "wire/buf.h"
#include "wire/hash.h"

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

/* --- names and seats -------------------------------------------------------------------------- */

void roster_begin(struct roster *self)
{
    *self = (struct roster){0};
    TAILQ_INIT(&self->all);
}

void roster_begin_member(struct roster_member *member, struct session *session)
{
    *member = (struct roster_member){.session = session};
    TAILQ_INIT(&member->seats);
}

struct roster_name *roster_find(const struct roster *self, struct span text)
{
    uint64_t hash = wire_hash(text);
    for (struct roster_node *at = first_in_row(&self->names, hash); at != NULL; at = at->next)
        if (at->hash == hash && span_equal(((struct roster_name *)at)->text, text))
            return (struct roster_name *)at;
    return NULL;
}

static uint64_t hash_seat(const struct roster_member *member, struct span text)
{
    return wire_hash_seeded(text, (uintptr_t)member);
}

struct roster_seat *roster_find_seat(const struct roster_member *member, struct span text)
{
    if (member->count == 0)
        return NULL;
    struct roster_node *at = first_in_row(&member->roster->seats, hash_seat(member, text));
    for (; at != NULL; at = at->next) {
        struct roster_seat *seat = (struct roster_seat *)at;
        if (seat->member == member && span_equal(seat->name->text, text))
            return seat;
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
    TAILQ_INIT(&name->seats);
    TAILQ_INSERT_TAIL(&self->all, name, link);
    add_node(&self->names, &name->node);
    self->bytes += name_bytes(text);
    return name;
}

void roster_add(struct roster *self, struct roster_member *member, struct span text)
{
    if (roster_find_seat(member, text) != NULL)
        return;
    struct roster_name *name = roster_find(self, text);
    if (name == NULL)
        name = add_name(self, text);
    struct roster_seat *seat = wire_alloc(sizeof *seat);
    *seat =
        (struct roster_seat){.node.hash = hash_seat(member, text), .name = name, .member = member};
    TAILQ_INSERT_TAIL(&name->seats, seat, of_name);
    TAILQ_INSERT_TAIL(&member->seats, seat, of_member);
    add_node(&self->seats, &seat->node);
    name->count++;
    member->roster = self;
    member->count++;
    member->bytes += sizeof *seat + name_bytes(text);
    self->bytes += sizeof *seat;
}

void roster_remove(struct roster_seat *seat)
{
    struct roster_name *name = seat->name;
    struct roster_member *member = seat->member;
    struct roster *self = member->roster;
    TAILQ_REMOVE(&name->seats, seat, of_name);
    TAILQ_REMOVE(&member->seats, seat, of_member);
    remove_node(&self->seats, &seat->node);
    member->count--;
    member->bytes -= sizeof *seat + name_bytes(name->text);
    self->bytes -= sizeof *seat;
    free(seat);
    if (--name->count > 0)
        return;
    TAILQ_REMOVE(&self->all, name, link);
    remove_node(&self->names, &name->node);
    self->bytes -= name_bytes(name->text);
    free(name);
}

void roster_leave(struct roster_member *member)
{
    struct roster_seat *seat = TAILQ_FIRST(&member->seats);
    while (seat != NULL) {
        struct roster_seat *next = TAILQ_NEXT(seat, of_member);
        roster_remove(seat);
        seat = next;
    }
}
