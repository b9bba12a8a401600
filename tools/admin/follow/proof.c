#include "tools/admin/follow/proof.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "tools/admin/follow/full.h"
#include "tools/admin/replay/start.h"
#include "wire/cli/say.h"

/* --- files ------------------------------------------------------------------------------------ */

struct proof_flaw proof_read_full(const struct moments *moments, uint64_t number)
{
    char path[PATH_MAX];
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct archive_place place;
    bool is_sound = archive_open(moments_full_path(moments->path, number, path), &place, archive) ==
                    WIRE_EXIT_OK;
    if (is_sound) {
        is_sound = archive_check_pairs(&place, archive) == WIRE_EXIT_OK &&
                   start_check(&place, archive) == WIRE_EXIT_OK;
        archive_close(&place);
    }
    free(archive);
    return (struct proof_flaw){is_sound ? 0 : number, LISTING_FULL, 0};
}

static bool needs_more(const struct moments *moments, uint64_t number, uint64_t log_bytes)
{
    for (size_t i = moments->count; i > 0 && moments->list[i - 1].number >= number; i--) {
        const struct moment *moment = &moments->list[i - 1];
        if (moment->number == number && moment->whole_from != UINT64_MAX &&
            moment->log_bytes > log_bytes)
            return true;
    }
    return false;
}

struct proof_flaw proof_read_log(const struct moments *moments, const struct listed *item)
{
    const enum listing_state state = item->states[LISTING_LOG];
    struct moments_slots slots;
    struct piece log;
    if (item->number > moments->newest || (state != LISTING_WHOLE && state != LISTING_OPEN))
        return (struct proof_flaw){0};
    wire_say_fleeting("log %" PRIu64 " of %" PRIu64, item->number, moments->newest);
    moments_open_piece(moments, item->number, "log", &log);
    while (moments_next_slots(&log, &slots))
        continue;
    piece_close(&log);
    if (log.state == PIECE_SEALED || ((state == LISTING_OPEN || item->number == moments->newest) &&
                                      !needs_more(moments, item->number, log.size)))
        return (struct proof_flaw){0};
    piece_blame(&log);
    return (struct proof_flaw){item->number, LISTING_LOG, log.size};
}

void proof_apply(struct moments *moments, struct proof_flaw flaw)
{
    size_t kept = 0;
    if (flaw.number == 0 || flaw.number < moments->oldest)
        return;
    moments->has_damage = true;
    if (flaw.kind == LISTING_LOG)
        moments_break_log(moments, flaw.number, flaw.sound_bytes);
    for (size_t i = 0; i < moments->full_count; i++) {
        if (flaw.kind != LISTING_FULL || moments->fulls[i].number != flaw.number)
            moments->fulls[kept++] = moments->fulls[i];
    }
    moments->full_count = kept;
}

/* --- proofs ----------------------------------------------------------------------------------- */

/* Damage that is known already is no news, so each proof finds another flaw or none. */
static struct proof_flaw find_flaw(const struct proofs *self, const struct moments *moments,
                                   uint64_t number)
{
    uint64_t end = UINT64_MAX;
    for (size_t i = moments->full_count; i > 0 && moments->fulls[i - 1].number > number; i--)
        end = moments->fulls[i - 1].number;
    struct proof_flaw flaw = proof_read_full(moments, number);
    for (size_t i = 0; i < moments->listing.count && flaw.number == 0; i++) {
        const struct listed *item = &moments->listing.items[i];
        if (item->number >= number && item->number < end)
            flaw = proof_read_log(moments, item);
        for (size_t k = 0; k < self->flaw_count; k++) {
            const struct proof_flaw *known = &self->flaws[k];
            if (known->kind == LISTING_LOG && known->number == flaw.number &&
                known->sound_bytes <= flaw.sound_bytes)
                flaw.number = 0;
        }
    }
    return flaw;
}

void proofs_add_flaw(struct proofs *self, struct proof_flaw flaw)
{
    self->flaws = wire_realloc(self->flaws, (self->flaw_count + 1) * sizeof *self->flaws);
    self->flaws[self->flaw_count++] = flaw;
    self->proven = 0;
}

static void note_answer(struct proofs *self, uint64_t number, struct proof_flaw flaw)
{
    self->proven = number;
    if (flaw.number == 0)
        return;
    proofs_add_flaw(self, flaw);
    wire_warn("the files with the number %" PRIu64 " are damaged, so older ones stay instead",
              flaw.number);
}

void proofs_apply(const struct proofs *self, struct moments *moments)
{
    for (size_t i = 0; i < self->flaw_count; i++)
        proof_apply(moments, self->flaws[i]);
}

void proofs_make(struct proofs *self, const struct moments *moments, uint64_t number)
{
    note_answer(self, number, find_flaw(self, moments, number));
}

/* --- in a process of its own ------------------------------------------------------------------ */

/* The child closes its parent's files, so that it holds neither the lock nor a connection. */
bool proofs_start(struct proofs *self, const struct moments *moments, uint64_t number)
{
    const pid_t parent = getpid();
    void *shared =
        mmap(NULL, sizeof *self->answer, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    pid_t process = -1;
    if (shared != MAP_FAILED) {
        self->answer = shared;
        self->number = number;
        *self->answer = (struct proof_flaw){number, LISTING_FULL, 0};
        process = fork();
    }
    if (process == 0) {
        closefrom(STDERR_FILENO + 1);
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
            *self->answer = find_flaw(self, moments, number);
        _exit(WIRE_EXIT_OK);
    }
    if (process < 0) {
        wire_warn("pruning cannot start to read the files that stay: %s", strerror(errno));
        proofs_stop(self);
    }
    self->process = process < 0 ? 0 : process;
    return process > 0;
}

bool proofs_have_ended(struct proofs *self)
{
    if (!full_has_ended(&self->process))
        return false;
    note_answer(self, self->number, *self->answer);
    proofs_stop(self);
    return true;
}

void proofs_stop(struct proofs *self)
{
    full_stop(&self->process);
    if (self->answer != NULL)
        munmap(self->answer, sizeof *self->answer);
    self->answer = NULL;
}

void proofs_free(struct proofs *self)
{
    proofs_stop(self);
    free(self->flaws);
    *self = (struct proofs){0};
}
