/* A roster records which clients have signed up for which names: channels, patterns, keys or
 * prefixes. Pure. Adding or removing one seat takes constant time. */
#ifndef MADKV_CLIENT_REDIS_ROSTER_H
#define MADKV_CLIENT_REDIS_ROSTER_H

#include <sys/queue.h>

#include "wire/span.h"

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

TAILQ_HEAD(roster_seats, roster_seat);

/* A name with one seat at least: it goes with its last seat. */
struct roster_name {
    struct roster_node node;       /* in the table of names */
    TAILQ_ENTRY(roster_name) link; /* among all, oldest first */
    struct roster_seats seats;     /* oldest first */
    size_t count;                  /* of seats */
    struct span text;              /* points behind this struct */
};

/* One client at one name. */
struct roster_seat {
    struct roster_node node;            /* in the table of seats */
    TAILQ_ENTRY(roster_seat) of_name;   /* among the seats of the name */
    TAILQ_ENTRY(roster_seat) of_member; /* among the seats of the client */
    struct roster_name *name;           /* where */
    struct roster_member *member;       /* whose */
};

/* One client's seats in one roster. It must not move. */
struct roster_member {
    struct session *session;   /* the client */
    struct roster *roster;     /* that has the seats; NULL before the first one */
    struct roster_seats seats; /* oldest first */
    size_t count;              /* of seats */
    size_t bytes;              /* memory that they take at most */
};

/* It must not move, and holds no memory while it has no seat. */
struct roster {
    struct roster_table names;     /* by text */
    struct roster_table seats;     /* by name and member */
    TAILQ_HEAD(, roster_name) all; /* names, oldest first */
    size_t bytes;                  /* memory of names and seats */
};

void roster_begin(struct roster *self);
void roster_begin_member(struct roster_member *member, struct session *session);

/* NULL: no client has a seat there. */
struct roster_name *roster_find(const struct roster *self, struct span text);
/* NULL: this client has no seat there. */
struct roster_seat *roster_find_seat(const struct roster_member *member, struct span text);
/* Gives the client a seat, unless it has that one. Copies the text. */
void roster_add(struct roster *self, struct roster_member *member, struct span text);
/* Frees the seat, and its name if that has no other seat. */
void roster_remove(struct roster_seat *seat);
/* Frees all seats of the client. */
void roster_leave(struct roster_member *member);

#endif
