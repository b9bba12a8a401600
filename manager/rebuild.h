/* Rebuilds the managers' state from the servers, after a majority of the managers' disks is lost.
 *
 * Every server stores the shape and the access list, and knows its own disk, electorate and place
 * in its chain. That is all that safety rests on, provided that the lost managers decided nothing
 * which only a silent server has heard. So each server must answer, or be lost for good; and no
 * change may be under way, since its next step may have been logged already.
 *
 * The state is the first command of a new group of managers. They sign with another hash than the
 * old ones (manager/founding.h). The notes and the lock of a restore are not rebuilt. Pure. */
#ifndef MADKV_MANAGER_REBUILD_H
#define MADKV_MANAGER_REBUILD_H

#include "wire/auth/access.h"
#include "wire/cluster/shape.h"

#define REBUILD_FILE "rebuild" /* in a manager's directory: that command (actors/os/small_file.h) */

enum { REBUILD_PROBLEM_BYTES = 256 };

/* What one server said. */
struct rebuild_server {
    bool is_lost;              /* the operator says that it is gone for good, with its disk */
    struct wire_sender sender; /* the sender of its STATUS */
    struct span figures;       /* the figures of its STATUS; empty: it does not answer */
};

struct rebuild_input {
    const struct wire_shape *shape;       /* the shape that one server stored */
    const struct wire_access *access;     /* the access list that one server stored; may be empty */
    const struct rebuild_server *servers; /* one for each of the shape's map, in its order */
    const struct wire_seats *managers;    /* all new managers, from m.0 on: an odd number */
};

enum rebuild_verdict {
    REBUILD_OK,      /* the state is rebuilt */
    REBUILD_NOT_NOW, /* the operator can mend the problem, or it passes */
    REBUILD_UNSAFE,  /* only `salvage` helps */
};

struct rebuild_output {
    struct wire_writer command;          /* of OK: the command REBUILD; the caller frees it */
    struct wire_shape shape;             /* of OK: the managers' new shape; the caller frees it */
    char problem[REBUILD_PROBLEM_BYTES]; /* of the other verdicts: one line */
    char newer[WIRE_NODE_TEXT_MAX]; /* of NOT_NOW: a server whose directory mends that; or "" */
};

enum rebuild_verdict rebuild(const struct rebuild_input *in, struct rebuild_output *out);

#endif
