/* Finds the files that --engine_import names, and copies them for an engine. It only reads them.
 *
 *     given                                          copied
 *     an RDB file or a single append-only file       that file, which may be a pipe
 *     a manifest, its folder, or the folder above    the manifest, and the files that it names
 *
 * Redis judges the copies. This file refuses only input of which Redis would load a part without
 * noticing the rest, and input that is of no such form. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_SOURCE_H
#define MADKV_CLIENT_REDIS_ENGINE_SOURCE_H

#include "client/redis/engine/transfer/transfer.h"

/* Fills the empty folder `copies` with the files and with their manifest, FOLDER_LIST. `found` gets
 * the path of the single file or of the manifest. Returns false, and fails, after a refusal. */
bool source_copy(struct transfer *transfer, int copies, char found[PATH_MAX]);
/* Fails with a line that names the input, and the cause in brackets. Returns false. */
bool source_refuse(struct transfer *transfer, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
