#include "tests/unit/actors/store_past.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "wire/log/batch.h"

struct past *past_new(void)
{
    struct past *self = mmap(NULL, sizeof *self, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return self == MAP_FAILED ? NULL : self;
}

void past_begin(struct past *self)
{
    struct past_tally tally = self->tally;
    memset(self, 0, sizeof *self);
    self->tally = tally;
}

[[noreturn]] void past_refute(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    printf("FAILED: ");
    vprintf(format, arguments);
    va_end(arguments);
    putchar('\n');
    fflush(stdout);
    _exit(PAST_REFUTED);
}

/* --- what is asked for ------------------------------------------------------------------------------ */

void past_try(struct past *self)
{
    assert(self->try_count < PAST_TRIES);
    self->tried[self->try_count++] = self->asked;
}

void past_answer(struct past *self, bool by_one_flush)
{
    self->answered = self->asked;
    self->try_count = 0;
    self->tally.commits++;
    self->tally.short_commits += by_one_flush;
}

/* --- what is found ---------------------------------------------------------------------------------- */

static bool same_vote(const struct past_vote *a, const struct past_vote *b)
{
    return a->round == b->round && a->checksum == b->checksum && a->learned == b->learned;
}

static bool same_state(const struct wire_hard_state *a, const struct wire_hard_state *b)
{
    return ballot_equal(a->promised, b->promised) && a->chosen == b->chosen && a->cut == b->cut &&
           a->births[PAST_PEER].generation == b->births[PAST_PEER].generation;
}

static struct past_vote read_vote(const struct smr_log *log, wire_slot slot)
{
    struct smr_log_entry entry;
    enum wire_error error = log->ops->read(log->self, slot, &entry);
    if (error == WIRE_NOT_FOUND)
        return (struct past_vote){0};
    if (error != WIRE_OK)
        past_refute("slot %" PRIu64 ": %s", slot, wire_error_text(error));
    struct past_vote vote = {.round = entry.ballot.round,
                        .checksum = wire_batch_checksum(buf_span(entry.batch)),
                        .learned = entry.learned};
    buf_unref(&entry.batch);
    return vote;
}

/* The first slot in which they differ, PAST_SLOTS + 1 if they do not; 0: in their state. */
static wire_slot find_difference(const struct past_ledger *a, const struct past_ledger *b)
{
    if (!same_state(&a->state, &b->state))
        return 0;
    wire_slot slot = a->state.cut + 1;
    while (slot <= PAST_SLOTS && same_vote(&a->votes[slot], &b->votes[slot]))
        slot++;
    return slot;
}

static void check_ledger(struct past *self, const struct past_ledger *found)
{
    const struct past_ledger *answered = &self->answered;
    wire_slot slot = find_difference(found, answered);
    if (slot > PAST_SLOTS)
        return;
    for (size_t i = 0; i < self->try_count; i++)
        if (find_difference(found, &self->tried[i]) > PAST_SLOTS) {
            self->tally.unanswered++;
            return;
        }
    if (slot == 0)
        past_refute("promised %" PRIu64 ", chosen %" PRIu64 ", cut %" PRIu64 "; answered were %" PRIu64 ", %" PRIu64
                    ", %" PRIu64,
                    found->state.promised.round, found->state.chosen, found->state.cut,
                    answered->state.promised.round, answered->state.chosen, answered->state.cut);
    past_refute("slot %" PRIu64 " has round %" PRIu64 "%s, answered was %" PRIu64 "%s", slot, found->votes[slot].round,
                found->votes[slot].learned ? ", learned" : "", answered->votes[slot].round,
                answered->votes[slot].learned ? ", learned" : "");
}

/* What is there now can no longer be lost. */
static void settle(struct past *self, const struct past_ledger *ledger)
{
    self->answered = self->asked = *ledger;
    self->try_count = 0;
}

/* A birth that was not answered may have happened, and with it the log is empty. */
static void check_birth(struct past *self, uint64_t generation)
{
    if (generation == self->answered.generation)
        return;
    if (generation != self->asked.generation)
        past_refute("birth %" PRIu64 ", answered was %" PRIu64, generation, self->answered.generation);
    settle(self, &(struct past_ledger){.generation = generation});
}

/* Loading says how far the log goes: to its last slot that is neither cut nor dropped. */
static void check_highest(const struct past_ledger *found, wire_slot highest)
{
    wire_slot last = PAST_SLOTS;
    while (last > found->state.cut && found->votes[last].round == 0)
        last--;
    if (highest != (last > found->state.cut ? last : 0))
        past_refute("the highest slot is said to be %" PRIu64 ", found was %" PRIu64, highest, last);
}

void past_check(struct past *self, struct store *store)
{
    static struct past_ledger found;
    struct smr_log log = store_log(store);
    wire_slot highest;
    found.generation = store_identity(store)->birth.generation;
    check_birth(self, found.generation);
    enum wire_error error = log.ops->load(log.self, &found.state, &highest);
    if (error != WIRE_OK)
        past_refute("hard state: %s", wire_error_text(error));
    for (wire_slot slot = found.state.cut + 1; slot <= PAST_SLOTS; slot++)
        found.votes[slot] = read_vote(&log, slot);
    check_highest(&found, highest);
    check_ledger(self, &found);
    settle(self, &found);
}

void past_check_start(struct past *self, struct store *store)
{
    uint64_t start = store_identity(store)->start;
    if (start <= self->start)
        past_refute("start %" PRIu64 " after start %" PRIu64, start, self->start);
    self->start = start;
    self->tally.replayed += store->replayed_count;
    past_check(self, store);
}

/* --- in the end ------------------------------------------------------------------------------------- */

bool past_report(const struct past *self)
{
    const char *missing = NULL;
#define X(name, text)                                                                              \
    printf("%8" PRIu64 " %s\n", self->tally.name, text);                                           \
    missing = self->tally.name == 0 ? text : missing;
    PAST_TALLY(X)
#undef X
    if (missing != NULL)
        printf("FAILED: no %s\n", missing);
    return missing == NULL;
}
