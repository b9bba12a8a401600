/* Features: commands that programs of commit d6bf024 do not know.
 *
 * A replica that does not know a command answers MALFORMED where it is applied and changes nothing,
 * while the others change their state: so the replicas would part. Therefore a group *uses* a
 * feature only from a place in its log on, an entry USE, which a leader orders once every replica
 * of the group has said that it knows the feature (smr/quest.h). Before that place a command of the
 * feature changes nothing on any replica. An older program takes no batch that holds a USE of what
 * it does not know, no slot behind it, and no state that came after it.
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
    X(DEALS, 5)     /* a CHECK over several partitions (wire/deal.h) */                            \
    X(SHAPE, 6)     /* of managers: other numbers of replicas and partitions (wire/shape.h) */     \
    X(SLOTS, 7)     /* hash slots move between partitions (wire/move.h) */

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

/* Those that a group uses only once somebody asks for them. The others are used from the first
 * leader of a group on (smr/quest.h), and programs of commit c9a539e know them all.
 *
 * A directory whose log notes one of these says so in its identity record
 * (WIRE_RECORD_FORMAT_NOTED), so that older programs leave it alone. Features that come later need
 * another format there. */
enum {
    WIRE_FEATURES_ASKED_FOR =
        WIRE_FEATURE_PREFER | WIRE_FEATURE_DEALS | WIRE_FEATURE_SHAPE | WIRE_FEATURE_SLOTS
};

#endif
