/* Lists the numbered files in the directory of a backup that follows its cluster (moments.h), and
 * decides which flaws an ordinary copy of it may have. Nothing here prints.
 *
 * A program such as rsync reads one file after the other, while the follower adds to the newest
 * ones and removes the oldest. Repeated copies that delete nothing also keep files that the follower
 * has removed since. So a copy may end with open files, may begin with a part of the removed ones,
 * and may hold several such series. */
#ifndef MADKV_TOOLS_ADMIN_LISTING_H
#define MADKV_TOOLS_ADMIN_LISTING_H

#include <stddef.h>
#include <stdint.h>

enum { LISTING_DIGITS = 8 };

enum listing_kind { LISTING_FULL, LISTING_LOG, LISTING_MOMENTS, LISTING_KINDS };

/* listing_read goes by names. A reader of the files lowers WHOLE if they are not. */
enum listing_state {
    LISTING_ABSENT,     /* so is a full backup without files */
    LISTING_UNFINISHED, /* a full backup with its mark, and no manifest */
    LISTING_OPEN,       /* a piece without its seal; a full backup without mark or manifest */
    LISTING_PARTIAL,    /* a full backup that lacks a file of its manifest */
    LISTING_UNUSABLE,   /* it is damaged, or locked */
    LISTING_WHOLE,
};

/* The files with one number. */
struct listed {
    uint64_t number;
    enum listing_state states[LISTING_KINDS];
    uint64_t bytes[LISTING_KINDS]; /* of a full backup only once it has its manifest */
    /* listing_excuse sets the rest. */
    bool may_follow_gap;    /* the numbers just before it may be absent */
    bool may_lack;          /* the follower was removing its files */
    bool may_be_open;       /* the follower was writing its pieces */
    bool may_lack_manifest; /* the follower was completing its full backup */
};

/* Zero-initialised is empty. */
struct listing {
    struct listed *items; /* by ascending number */
    size_t count;
};

/* The ends of the files' names. */
extern const char *const listing_kinds[LISTING_KINDS];

/* Returns 0 or an errno. The caller always calls listing_free. */
int listing_read(struct listing *self, const char *path);
void listing_free(struct listing *self);

/* --- these are pure --------------------------------------------------------------------------- */

/* Fills in what a copy explains, for these items in a row. */
void listing_excuse(struct listed *items, size_t count);
/* Returns true if a file has a lower number. */
bool listing_has_before(const struct listing *self, uint64_t number);
/* Returns true if each number from `first` to below `end` has a whole log and a whole list. */
bool listing_is_whole(const struct listing *self, uint64_t first, uint64_t end);
/* Returns the highest number whose file of that kind has gone or shrunk since `before`, or 0. */
uint64_t listing_find_loss(const struct listing *before, const struct listing *now,
                           enum listing_kind kind);

#endif
