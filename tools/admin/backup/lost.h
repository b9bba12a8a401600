/* The flag --lost of backup, dump and salvage: partitions that the command leaves out. */
#ifndef MADKV_TOOLS_ADMIN_LOST_H
#define MADKV_TOOLS_ADMIN_LOST_H

#include "tools/admin/admin.h"
#include "tools/admin/backup/archive.h"

/* The flag's value; NULL if it was not given. */
extern const char *lost_given;

/* For a command's table of flags. */
#define LOST_FLAG                                                                                  \
    {.name = "lost",                                                                               \
     .argument = "PARTITION,...",                                                                  \
     .help = "leave out these partitions, such as s2; the result is partial",                      \
     .text = &lost_given}

/* Returns the partitions that the flag names. Ends the program on bad input. */
struct wire_partitions lost_take(const struct admin *admin);

/* Says on stderr what the backup or dump lacks, if it lacks something. */
void lost_tell(const struct archive *archive);

#endif
