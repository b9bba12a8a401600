/* Features: commands that older programs do not know.
 *
 * A replica that does not know a command answers MALFORMED and changes nothing, while the others
 * apply it: their states would diverge. So a group *uses* a feature only after an entry USE in its
 * log; smr/api/quest.h says when a leader proposes one. Before that entry, the feature's commands
 * change nothing on any replica. An older program refuses a batch with a USE of a feature that it
 * lacks, applies no later slot, and accepts no later state.
 *
 * A set of features is a number, with a bit for each. */
#ifndef MADKV_WIRE_FEATURE_H
#define MADKV_WIRE_FEATURE_H

#include <stdint.h>

/* (NAME, bit): bits keep their meaning for ever. */
#define WIRE_FEATURES(X)                                                                           \
    X(ANY_BYTES, 0) /* keys and values with white space and NUL, and empty values */               \
    X(VERSIONS, 1)  /* pairs get a version; CHECK, LOOK and SWEEP */                               \
    X(BACKUP, 2)    /* PAUSE and RESUME, for backups; FILL, for what a restore writes */           \
    X(SEATS, 3)     /* of managers: replicas move to other machines */                             \
    X(PREFER, 4)    /* PREFER: a replica that leads whenever it can */                             \
    X(DEALS, 5)     /* a CHECK over several partitions (wire/kv/deal.h) */                         \
    X(SHAPE, 6) /* of managers: other numbers of replicas and partitions (wire/cluster/shape.h) */ \
    X(SLOTS, 7) /* hash slots move between partitions (wire/kv/move.h) */                          \
    X(LIFE_CYCLE, 8) /* partitions retire, and have incarnations (wire/cluster/shape.h) */         \
    X(WAITS, 10) /* WITHDRAW (wire/kv/deal.h), and the step RENEW of a move (wire/kv/move.h) */    \
    X(RESTORE,                                                                                     \
      12) /* the managers' lock (wire/cluster/restore.h); FILL with a floor (wire/kv/fill.h) */    \
    X(LARGE_PARTS, 13) /* a prepared part holds all values that one transaction gives a TTL */     \
    X(COMPARE, 14) /* the messages COMPARE and PING (wire/log/message.h); no command needs it */   \
    X(ACCESS, 15)  /* of managers: the access list (wire/auth/access.h) */                         \
    X(NOTES,                                                                                       \
      16) /* of managers: the lease for `apply`, and the last backup (wire/cluster/note.h) */      \
    X(MANAGERS, 17) /* of managers: their number changes (manager/own_group.h) */                  \
    X(ORIGIN, 18)   /* of managers: the source of a restore (wire/cluster/origin.h) */             \
    X(DOUBT, 19)    /* the messages SOUNDNESS to ALIVE, and the order KEEP; no command needs it */ \
    X(TRIM,                                                                                        \
      20) /* a full session table drops large answers, not sessions (smr/applier/session.h) */     \
    X(DATES, 21)    /* of managers: the order SET of the access list (wire/auth/access.h) */       \
    X(RENEWALS, 22) /* a renewal keeps its pair's version (wire/kv/check.h) */                     \
    X(RANGES, 23)   /* reverse scans; ranges, and over 64 keys, in a CHECK (wire/kv/range.h) */    \
    X(HOT_KEYS,                                                                                    \
      24) /* reservations (wire/kv/deal.h); writes with a predecessor (wire/log/batch.h) */        \
    X(ONLY_VOTER, 25) /* replica 0 gets a new disk amid a change (smr/keeper/only_voter.c) */      \
    X(SORTED, 26)     /* of servers: states move into sorted files (actors/storage/base.h) */

enum wire_feature {
#define X(NAME, bit) WIRE_FEATURE_##NAME = 1 << (bit),
    WIRE_FEATURES(X)
#undef X
};

/* All that this program knows. */
enum {
#define X(NAME, bit) | WIRE_FEATURE_##NAME
    WIRE_FEATURES_KNOWN = 0 WIRE_FEATURES(X)
#undef X
};

/* No feature: a founder sets this bit beside those that it knows (smr/api/quest.h). The message has
 * no field for it, because released programs ignore an unknown bit but not an unknown field. */
#define WIRE_FOUNDER_BIT ((uint64_t)1 << 63)

/* What the released programs know, by their record format (wire/log/record.h). */
enum {
    /* Commit c9a539e. */
    WIRE_FEATURES_FORMAT_4 =
        WIRE_FEATURE_ANY_BYTES | WIRE_FEATURE_VERSIONS | WIRE_FEATURE_BACKUP | WIRE_FEATURE_SEATS,
    /* Commit 3015e02. */
    WIRE_FEATURES_FORMAT_6 = WIRE_FEATURES_FORMAT_4 | WIRE_FEATURE_PREFER | WIRE_FEATURE_DEALS |
                             WIRE_FEATURE_SHAPE | WIRE_FEATURE_SLOTS,
    /* Commit f13f9c0. */
    WIRE_FEATURES_FORMAT_8 = WIRE_FEATURES_FORMAT_6 | WIRE_FEATURE_LIFE_CYCLE | WIRE_FEATURE_WAITS |
                             WIRE_FEATURE_RESTORE,
    /* Commit 744dade. */
    WIRE_FEATURES_FORMAT_9 = WIRE_FEATURES_FORMAT_8 | WIRE_FEATURE_LARGE_PARTS |
                             WIRE_FEATURE_COMPARE | WIRE_FEATURE_ACCESS | WIRE_FEATURE_NOTES |
                             WIRE_FEATURE_MANAGERS,
    /* Commit 996026f. */
    WIRE_FEATURES_FORMAT_10 = WIRE_FEATURES_FORMAT_9 | WIRE_FEATURE_ORIGIN | WIRE_FEATURE_DOUBT |
                              WIRE_FEATURE_TRIM | WIRE_FEATURE_DATES | WIRE_FEATURE_RENEWALS |
                              WIRE_FEATURE_RANGES | WIRE_FEATURE_HOT_KEYS,
    /* Commit 8f2b7e6. */
    WIRE_FEATURES_FORMAT_11 = WIRE_FEATURES_FORMAT_10 | WIRE_FEATURE_ONLY_VOTER,
    /* Commit 7ad9697. */
    WIRE_FEATURES_FORMAT_12 = WIRE_FEATURES_FORMAT_11 | WIRE_FEATURE_SORTED,
};

/* These only say which messages a program understands. No USE names them. */
enum { WIRE_FEATURES_OF_MESSAGES = WIRE_FEATURE_COMPARE | WIRE_FEATURE_DOUBT };

/* (name, features): the releases that --compatible_with can name, the oldest first. */
#define WIRE_RELEASES(X)                                                                           \
    X("0.1.0", WIRE_FEATURES_FORMAT_6) /* the third of that name */                                \
    X("0.2.0", WIRE_FEATURES_FORMAT_8)                                                             \
    X("0.3.0", WIRE_FEATURES_FORMAT_9)                                                             \
    X("0.4.0", WIRE_FEATURES_FORMAT_10)                                                            \
    X("0.5.0", WIRE_FEATURES_FORMAT_11)                                                            \
    X("0.6.0", WIRE_FEATURES_FORMAT_12)

/* Returns the features that a replica withholds to stay compatible with a release that has these. */
static inline uint64_t wire_features_after(uint64_t release)
{
    return WIRE_FEATURES_KNOWN & ~(release | WIRE_FEATURES_OF_MESSAGES);
}

#endif
