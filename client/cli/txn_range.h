/* Scans in `madkv-client txn`. The answer to each has a token, and the condition `if range TOKEN` of
 * a later transaction holds while these pairs are unchanged. One thread. */
#ifndef MADKV_CLIENT_TXN_RANGE_H
#define MADKV_CLIENT_TXN_RANGE_H

#include "client/cli/show.h"

/* Returns false if the word is no token. */
bool txn_range_parse(struct span token, struct madkv_range_room *room, struct madkv_guard *guard);
/* Returns true if the page has all pairs that the scan asks for. */
bool txn_range_is_whole(const struct line_call *scan, struct madkv_bytes page);
/* Both append the answer to a scan. */
void txn_range_lines(const struct line_call *scan, struct madkv_bytes page, enum show_form form,
                     struct wire_writer *out);
void txn_range_json(const struct line_call *scan, struct madkv_bytes page, struct json *json);

#endif
