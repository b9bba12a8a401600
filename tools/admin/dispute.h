/* What `status` shows of replicas whose data differ. */
#ifndef MADKV_TOOLS_ADMIN_DISPUTE_H
#define MADKV_TOOLS_ADMIN_DISPUTE_H

#include "tools/monitor/picture.h"

/* Appends the first keys that differ in each such partition. It gives up after some seconds. */
void dispute_describe(const struct picture *picture, struct wire_writer *out);

#endif
