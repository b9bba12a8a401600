/* How much memory this process and its children may use. */
#ifndef MADKV_WIRE_MEMORY_H
#define MADKV_WIRE_MEMORY_H

#include <stdint.h>

/* Returns the lowest limit of its cgroups and their parents, or UINT64_MAX. */
uint64_t memory_of_cgroup(void);
uint64_t memory_of_host(void);
/* Returns the lower of the two. */
uint64_t memory_limit(void);

#endif
