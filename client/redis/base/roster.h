/* A roster records which clients have signed up for which names: channels, patterns, keys or
 * prefixes. Pure. Adding or removing one subscription takes constant time. */
#ifndef MADKV_CLIENT_REDIS_ROSTER_H
#define MADKV_CLIENT_REDIS_ROSTER_H

#include <sys/queue.h>

#include "wire/base/span.h"

struct session;

struct roster_node {
    struct roster_node *next; /* in the same row */
    uint64_t hash;            /* chooses the row */
};

struct roster_table {
    struct roster_node **rows; /* NULL while the table is empty */
    size_t row_count;          /* a power of two */
    size_t count;              /* of nodes */
};

TAILQ_HEAD(subscriptions, subscription);

/* A name with one subscription at least: it goes with its last subscription. */
struct roster_name {
    struct roster_node node;            /* in the table of names */
    TAILQ_ENTRY(roster_name) link;      /* among all, oldest first */
    struct subscriptions subscriptions; /* oldest first */
    size_t count;                       /* of subscriptions */
    struct span text;                   /* points behind this struct */
};

/* One client at one name. */
struct subscription {
    struct roster_node node;             /* in the table of subscriptions */
    TAILQ_ENTRY(subscription) of_name;   /* among the subscriptions of the name */
    TAILQ_ENTRY(subscription) of_member; /* among the subscriptions of the client */
    struct roster_name *name;            /* the name that it subscribes to */
    struct roster_member *member;        /* the client that subscribes */
};

/* One client's subscriptions in one roster. It must not move. */
struct roster_member {
    struct session *session;            /* the client */
    struct roster *roster;              /* that has the subscriptions; NULL before the first one */
    struct subscriptions subscriptions; /* oldest first */
    size_t count;                       /* of subscriptions */
    size_t bytes;                       /* memory that they take at most */
};

/* It must not move, and holds no memory while it has no subscription. */
struct roster {
    struct roster_table names;         /* by text */
    struct roster_table subscriptions; /* by name and member */
    TAILQ_HEAD(, roster_name) all;     /* names, oldest first */
    size_t bytes;                      /* memory of names and subscriptions */
};

void roster_begin(struct roster *self);
void roster_begin_member(struct roster_member *member, struct session *session);

/* NULL: no client has a subscription there. */
struct roster_name *roster_find(const struct roster *self, struct span text);
/* NULL: this client has no subscription there. */
struct subscription *roster_find_subscription(const struct roster_member *member, struct span text);
/* Gives the client a subscription, unless it has that one. Copies the text. */
void roster_add(struct roster *self, struct roster_member *member, struct span text);
/* Frees the subscription, and its name if that has no other subscription. */
void roster_remove(struct subscription *subscription);
/* Frees all subscriptions of the client. */
void roster_leave(struct roster_member *member);

#endif
