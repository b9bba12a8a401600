/* The layout of a log line on stderr (wire/cli/say.h): --log_format of servers and managers.
 *
 *     text    madkv-server s0.1: ending: Terminated
 *     time    2026-12-21T14:03:18.512Z info madkv-server s0.1: ending: Terminated
 *     json    {"time":"2026-12-21T14:03:18.512Z","level":"info","node":"s0.1","message":"..."}
 *
 * The journal of systemd records the time itself, and takes the level from a prefix such as <6>
 * (sd-daemon(3)). So if the journal reads stderr, each line has that prefix, and `time` looks like
 * `text`. */
#ifndef MADKV_WIRE_LAYOUT_H
#define MADKV_WIRE_LAYOUT_H

#include "wire/base/pack.h"

enum wire_layout { WIRE_LAYOUT_TEXT, WIRE_LAYOUT_TIME, WIRE_LAYOUT_JSON };

/* syslog's numbers. */
enum wire_level {
    WIRE_LEVEL_ERROR = 3,   /* the process ends */
    WIRE_LEVEL_WARNING = 4, /* a person may have to do something */
    WIRE_LEVEL_INFO = 6,
};

#define WIRE_LAYOUT_HEAD_MAX 48 /* bytes of a line before the program's name, with the NUL */

/* Parses the value of --log_format. Returns false if it names no layout. */
bool wire_layout_parse(const char *given, enum wire_layout *layout);

/* Returns the level's prefix if the journal reads stderr, else "". The text is static. */
const char *wire_layout_priority(enum wire_level level);

/* Writes the part of a line before the program's name. For JSON that is at most the journal's
 * prefix. */
void wire_layout_head(enum wire_layout layout, enum wire_level level,
                      char head[WIRE_LAYOUT_HEAD_MAX]);

/* Writes the JSON object. node: empty if the process has no name yet. text: any bytes. */
void wire_layout_json(enum wire_level level, const char *node, struct span text,
                      struct wire_writer *out);

#endif
