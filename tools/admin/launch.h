/* The command that starts a node on another machine. */
#ifndef MADKV_TOOLS_ADMIN_LAUNCH_H
#define MADKV_TOOLS_ADMIN_LAUNCH_H

#include "tools/admin/seats.h"

/* Writes it into an empty writer and returns its text: one line, for a seat whose new addresses are
 * set. An address that no node could tell is a word in capitals. */
const char *launch_command(const struct cluster *cluster, const struct wire_seat *seat,
                           struct wire_writer *out);

#endif
