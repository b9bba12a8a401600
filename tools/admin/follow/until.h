/* The flag --until of restore, dump and check. It turns one moment of a backup that follows its
 * cluster (moments.h) into an ordinary backup, in temporary files. */
#ifndef MADKV_TOOLS_ADMIN_UNTIL_H
#define MADKV_TOOLS_ADMIN_UNTIL_H

#include "tools/admin/admin.h"
#include "tools/admin/backup/archive.h"

/* The flag's value; NULL if it was not given. */
extern const char *until_given;

/* For a command's table of flags, and for its help. */
#define UNTIL_FLAG                                                                                 \
    {.name = "until",                                                                              \
     .argument = "TIME",                                                                           \
     .help = "of a backup made with --follow: take its last moment up to this time",               \
     .text = &until_given}
#define UNTIL_HELP                                                                                 \
    "TIME is like '2027-01-04 14:04', '14:04:30 UTC', 'yesterday 23:00 +02:00' or '10m ago'.\n"    \
    "Without a zone it is local. The replay needs room for two copies of all pairs in\n"           \
    "$TMPDIR, or in /var/tmp."

/* Returns the time that the flag names, or 0. Ends the program on bad input. */
uint64_t until_take(const struct admin *admin);

/* Looks for the rest of an unquoted time among the command's arguments. If it finds one, it ends the
 * program, or only warns if the command can also take those arguments as they are. */
void until_check_quotes(const struct admin *admin, const struct admin_command *command, int count,
                        char **arguments);

/* As archive_open, for either kind of backup. until_ms 0 takes the newest moment. It says which
 * moment it has taken. */
int until_open(const char *path, uint64_t until_ms, struct archive_place *place,
               struct archive *archive);

#endif
