/* Log lines that name a doer: for orders, deletes in bulk and uses of backups. Each kind has its own
 * bound, so that no writer can push orders out of the log. Pure, of the API's thread. */
#ifndef MADKV_SMR_AUDIT_H
#define MADKV_SMR_AUDIT_H

#include "smr/machine.h"
#include "smr/out.h"

enum {
    SMR_AUDIT_LINES = 120,   /* of each kind in a minute */
    SMR_BULK_DELETES = 1000, /* by one client in a minute */
};

struct smr_audit_rate {
    wire_time until; /* the current minute ends */
    uint64_t lines;  /* that were due in it */
};

/* Zero-initialise it, and set `admission`. */
struct smr_audit {
    const struct wire_admission *admission;
    struct smr_audit_rate orders, deletes, notices;
};

/* One client's recent deletes. Zero-initialised is none. */
struct smr_deletes {
    wire_time since;
    uint64_t count;
    uint64_t next_line; /* at this count */
    struct span key;    /* of the latest; valid as long as its review */
};

/* deed: the rest of a sentence about the client, such as "orders a checkpoint". */
void smr_audit_order(struct smr_audit *self, wire_time now, const struct wire_client *client,
                     struct span deed, struct smr_out *out);
/* Likewise, for a use of a backup that is no order. */
void smr_audit_notice(struct smr_audit *self, wire_time now, const struct wire_client *client,
                      struct span deed, struct smr_out *out);
/* Returns true if a line is due: at SMR_BULK_DELETES, and then whenever the count has grown tenfold. */
bool smr_deletes_add(struct smr_deletes *self, wire_time now, const struct smr_review *review);
void smr_audit_deletes(struct smr_audit *self, wire_time now, const struct wire_client *client,
                       const struct smr_deletes *deletes, struct smr_out *out);

#endif
