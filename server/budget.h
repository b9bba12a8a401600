/* The sizes that follow from a server's memory (tools/docs/sizing.md). Pure. */
#ifndef MADKV_SERVER_BUDGET_H
#define MADKV_SERVER_BUDGET_H

#include <stdint.h>

/* All in MiB. Up to 1 GiB of memory they are the smallest. */
struct budget {
    uint64_t checkpoint_mb; /* the default of that flag, for a state in sorted files */
    uint64_t log_tail_mb;   /* likewise */
    uint64_t known_mb;      /* the most that the table of recently written keys takes */
};

struct budget budget_of(uint64_t memory_bytes);

#endif
