/* Writes the text of a dump (client/cli/dump.h) into a new file, or to stdout. One thread. */
#ifndef MADKV_CLIENT_DUMP_TEXT_H
#define MADKV_CLIENT_DUMP_TEXT_H

#include "wire/base/pack.h"
#include "wire/base/types.h"

struct dump_text {
    const char *path;       /* where it goes; NULL: stdout */
    int file;               /* descriptor of that path */
    struct wire_writer out; /* lines that were not written yet */
    uint64_t pairs;         /* written, or about to be */
    wire_time said;         /* when progress was last shown */
    int error;              /* of writing; 0: none */
    uint32_t missing_slots; /* hash slots whose keys it lacks; the owner sets it before the end */
    uint64_t dropped_ttls;  /* pairs that had a TTL; the owner sets it before the end */
};

/* Begins the last line of a dump that lacks hash slots; their number follows. */
#define DUMP_PARTIAL "PARTIAL "

/* Ends the program with one line if the file is there already, or cannot be made. */
struct dump_text dump_text_open(const char *path);
/* life_ms: the remaining TTL; 0: none. Returns false if the text cannot be written. */
bool dump_text_add(struct dump_text *self, struct span key, struct span value, uint64_t life_ms);
/* problem: why pairs are missing; NULL: none is. A file that did not become complete is removed,
 * and a line says why. Returns the exit status. */
int dump_text_close(struct dump_text *self, const char *problem);

/* Shows progress on a terminal, now and then. said: when it last did; 0 at first. */
void dump_say_progress(wire_time *said, uint64_t pairs);
/* The answer of dump and load: "2 pairs". */
void dump_print_pairs(uint64_t pairs);

#endif
