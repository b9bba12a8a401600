/* The command that starts a node on another machine. */
#ifndef MADKV_TOOLS_ADMIN_LAUNCH_H
#define MADKV_TOOLS_ADMIN_LAUNCH_H

#include "tools/admin/cluster/seats.h"

/* Writes the command line into an empty writer and returns its text. The seat holds the new
 * addresses. A placeholder in capitals stands for each address that no node knows. If `directory` is
 * "EMPTY", the line ends with EMPTY-DIRECTORY. */
const char *launch_command(const struct cluster *cluster, const struct wire_seat *seat,
                           const char *directory, struct wire_writer *out);

#endif
