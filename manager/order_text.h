/* The operator's orders to the managers, in words for the log (smr/api/audit.h). Pure; any thread. */
#ifndef MADKV_MANAGER_ORDER_TEXT_H
#define MADKV_MANAGER_ORDER_TEXT_H

#include "wire/base/pack.h"

/* As `name_order` in struct smr_machine_ops. */
void order_text_write(struct span body, struct span answer, struct wire_writer *out);

#endif
