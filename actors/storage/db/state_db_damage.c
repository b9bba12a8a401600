/* Ends the process when its state is damaged, and removes old states when their room is needed. */
#include <stdlib.h>
#include <unistd.h>

#include "actors/storage/directory/aside.h"
#include "actors/storage/directory/retired.h"
#include "actors/storage/db/state_db.h"
#include "wire/cli/say.h"

static void (*start_again_after_damage)(void); /* or NULL */
static atomic_bool losing;                     /* damage was met; this process ends */

void state_db_on_damage(void (*start_again)(void))
{
    start_again_after_damage = start_again;
}

/* A second thread that meets damage waits for the end of the process. */
[[noreturn]] void state_db_damaged_in(const struct state_db *self, const char *part,
                                      const char *what)
{
    while (atomic_exchange(&losing, true))
        pause();
    if (start_again_after_damage == NULL)
        wire_say_die(
            WIRE_EXIT_STORAGE,
            "backer_path '%s': %s is damaged: %s: alone in its group this replica "
            "has no peer to take another state from; restore the whole directory from one copy, "
            "or make a backup of its sound pairs with `madkv-admin salvage`",
            self->common->directory, part, what);
    wire_warn("backer_path '%s': %s is damaged: %s: it is set aside as state.damaged, "
              "and this "
              "replica starts again and takes its state from its log and its peers",
              self->common->directory, part, what);
    int code = aside_put(self->common->directory);
    if (code != 0)
        wire_say_die(WIRE_EXIT_STORAGE, "backer_path '%s': its state cannot be set aside: %s",
                     self->common->directory, strerror(code));
    start_again_after_damage();
    abort();
}

[[noreturn]] void state_db_damaged(const struct state_db *self, const char *what)
{
    state_db_damaged_in(self, "state/data.mdb", what);
}

void state_db_on_assertion(MDB_env *env, const char *text)
{
    state_db_damaged(mdb_env_get_userctx(env), text);
}

void state_db_say_index_is_damaged(const struct state_db *self)
{
    wire_warn("backer_path '%s': the index of TTLs is damaged; this replica builds it anew from "
              "its pairs",
              self->common->directory);
}

/* Returns true if there was a state.damaged, and it is gone. */
static bool discard_damaged(struct state_db *self)
{
    if (!self->has_aside || aside_remove(self->common->directory) != 0)
        return false;
    self->has_aside = false;
    wire_warn("'%s/state.damaged' is removed: " RETIRED_FOR_ROOM, self->common->directory);
    return true;
}

/* Each removal is whole or not done at all, so a crash leaves the old state or none. A diverged state stays, since
 * no peer has its like. */
void state_db_discard(struct state_db *self, bool keeps_state)
{
    struct buf *image = state_db_image(self);
    bool has_state = image != NULL;
    buf_unref(&image);
    if (start_again_after_damage == NULL ||
        retired_remove_outdated(self->common->directory, RETIRED_FOR_ROOM) || discard_damaged(self))
        return;
    if (!has_state || keeps_state)
        return;
    while (atomic_exchange(&losing, true))
        pause();
    wire_warn("backer_path '%s': its old state is discarded to make room for a snapshot; this "
              "replica keeps its votes, "
              "and starts again",
              self->common->directory);
    int code = aside_wipe(self->common->directory);
    if (code != 0)
        wire_say_die(WIRE_EXIT_STORAGE, "backer_path '%s': its state cannot be removed: %s",
                     self->common->directory, strerror(code));
    start_again_after_damage();
    abort();
}

void state_db_drop_aside(struct state_db *self)
{
    if (atomic_load(&losing))
        return; /* what was just written went with the state that is being set aside */
    retired_remove_outdated(self->common->directory, "this replica needs it no more");
    int code = self->has_aside ? aside_remove(self->common->directory) : 0;
    if (code != 0)
        wire_warn("backer_path '%s': the damaged state in state.damaged cannot be removed: %s",
                  self->common->directory, strerror(code));
    else if (self->has_aside)
        wire_say("backer_path '%s': its state is whole again; the damaged one in state.damaged is "
                 "removed",
                 self->common->directory);
    self->has_aside = false;
}

[[noreturn]] void state_db_die(const struct state_db *self, const char *what, int code)
{
    if (database_is_damage(code))
        state_db_damaged(self, mdb_strerror(code));
    wire_say_die(WIRE_EXIT_STORAGE, "the state in %s: %s: %s", self->path, what,
                 mdb_strerror(code));
}
