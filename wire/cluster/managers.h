/* The managers' own group, as part of the cluster's shape (wire/cluster/shape.h).
 *
 *     [version, rebuilds, founders, wish, retiring, electorate] */
#ifndef MADKV_WIRE_MANAGERS_H
#define MADKV_WIRE_MANAGERS_H

#include "wire/log/electorate.h"

/* Zero-initialised: the managers are as their flags say. */
struct wire_managers {
    uint32_t version;  /* rises with each change of the other fields */
    uint32_t rebuilds; /* how often the group was rebuilt from the servers (manager/rebuild.h) */
    uint8_t founders;  /* seats at the founding, or at the last rebuild */
    uint8_t wish;      /* voters, as the operator ordered last */
    uint8_t retiring;  /* so many seats stay in use until RETIRE; 0: no more */
    struct wire_electorate electorate; /* the newest configuration */
};

/* Returns the plan of the group. If the version is 0, all its numbers are 0. */
struct wire_plan wire_managers_plan(const struct wire_managers *self);

/* One value of a larger message. The version must not be 0. */
void wire_managers_write(const struct wire_managers *self, struct wire_writer *out);
/* Sets in->bad if the value is malformed. */
struct wire_managers wire_managers_read(struct wire_reader *in);

#endif
