/* A state in sorted files on a disk in memory, beside a model of what it must hold. A failed comparison
 * fails the test. */
#ifndef MADKV_TESTS_SORTED_WORLD_H
#define MADKV_TESTS_SORTED_WORLD_H

#include "actors/storage/sorted/sorted.h"
#include "tests/unit/sorted/memory_disk.h"

enum {
    WORLD_KEYS_MAX = 4096,
    WORLD_VALUE_BYTES_MAX = 6000,
    WORLD_LONG_KEY_EVERY = 61, /* the eighth key of so many has the greatest length */
};

/* A key's value is made from its version; 0: it has none. */
struct model {
    uint32_t versions[WORLD_KEYS_MAX];
};

struct world {
    struct memory_disk *disk;
    struct sorted *sorted;
    struct sorted_sizes sizes;
    struct wire_random dice;
    unsigned keys;             /* so many are in use */
    struct model saved;        /* what the last checkpoint or snapshot holds, ... */
    uint64_t image;            /* ... whose image is this number */
    struct model next;         /* what the one under way holds; its image is one more */
    struct model snapshot;     /* that is being staged; a mark is the number of its keys so far */
    struct sorted_list *view;  /* or NULL */
    struct model viewed;       /* what that holds */
    struct sorted_waste waste; /* of its scans */
};

struct span world_key(unsigned number, uint8_t room[WIRE_KEY_BYTES_MAX]);
struct span world_value(uint32_t version, uint8_t room[WORLD_VALUE_BYTES_MAX]);
uint32_t world_draw_version(struct world *self);
unsigned world_below(struct world *self, unsigned end);
/* Returns what the records of the model's pairs take. */
uint64_t world_live_bytes(const struct world *self, const struct model *model);

/* Its files end after a few kilobytes. */
struct world *world_new(uint64_t seed, unsigned keys, uint64_t disk_bytes);
void world_free(struct world **self);
/* Opens that disk as a new process would, and removes the files that are left over. */
enum wire_error world_open(struct world *self, struct memory_disk *disk, struct sorted **opened);
/* Cuts the power, and goes on with what is left. */
void world_restart(struct world *self);

/* Makes a checkpoint that leads to `next`. */
enum wire_error world_save(struct world *self);
/* Stages some more keys of the snapshot, or installs it once it is whole. */
enum wire_error world_fetch(struct world *self);
enum wire_error world_step(struct world *self);
/* Takes steps until none is due. */
void world_settle(struct world *self);
/* Does one thing at random, and then compares. */
void world_act(struct world *self);

/* These compare a list with a model. They return false if they have met damage. */
bool world_check_gets(const struct world *self, const struct sorted_list *list,
                      const struct model *model);
bool world_check_scan(struct world *self, const struct sorted_list *list, const struct model *model,
                      unsigned from, struct sorted_walk walk, unsigned count);
bool world_check_expiries(const struct world *self, const struct sorted_list *list,
                          const struct model *model);
/* Requires that all of them pass, for all keys, and that the list counts the pairs. */
void world_assert(struct world *self, const struct sorted_list *list, const struct model *model);
/* Opens what a power cut would leave now, and compares it. */
void world_assert_power_cut(struct world *self);

#endif
