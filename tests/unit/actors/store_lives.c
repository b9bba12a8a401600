/* A store that dies again and again, and must never forget what it answered.
 *
 *     store_lives [SEED [LIVES]]
 *
 * Each life is a process that opens the same directory, compares what it finds with what was asked for in those
 * before it (store_past.h), and commits votes, promises, cuts and births, until the disk ends it or fails it
 * (frail_disk.h): by its death or a loss of power, amid any write or flush.
 *
 * Nothing here knows of the journal (actors/storage/log/store.h). Before the long run come short ones, each in a
 * directory of its own, whose first lives end while that is made.
 *
 * What all lives together went through is printed, and the test fails if any of it did not happen. A life that
 * goes wrong is named; what it finds was left by those before it, so it takes as many lives of that seed to
 * show it again. */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/actors/frail_disk.h"
#include "tests/unit/actors/store_past.h"
#include "tests/unit/support/remove.h"
#include "wire/log/batch.h"

enum {
    LIVES = 2000,         /* some five seconds */
    REACH = 80,           /* slots that are voted on at a time */
    PUTS_A_COMMIT = 7,    /* at most, and a few more */
    SMALL = 1500,         /* bytes of most values, at most: several lie in a page */
    LARGE = 12000,        /* of some, in pages of their own */
    JOURNAL_BYTES = 60000, /* some commits do not fit */
    MOMENTS_SOON = 25,    /* a life that ends while it is opened or right after */
    MOMENTS_LATE = 400,   /* any other */
    MOMENTS_OF_PATH = 8,  /* the first life also flushes the directories above its own */
    SHORT_RUNS = 400,     /* before the long one ... */
    SHORT_RUN = 5,        /* ... of so many lives */
    COMMITS_A_WIPE = 300, /* or when the slots run out */
    SPELL = 4,            /* the first lives of a directory that begins with a bad one */
    LIFE_FAILED = 51,     /* exit statuses: the disk failed it */
    LIFE_OVER = 52,       /* nothing happened to it */
};

static struct past *past;                 /* what all lives share */
static struct wire_random random_numbers; /* of this life, for the disk too */
static struct store *store;
static struct smr_log store_slots;        /* the store's log */
static bool voted[PAST_SLOTS + 1];        /* slots that this life has put a vote in */
static char place[64];                    /* directory of this run */
static char path[80];                     /* that of the store, in it */

static uint64_t below(uint64_t bound)
{
    return wire_random_below(&random_numbers, bound);
}

static bool one_in(uint64_t count)
{
    return below(count) == 0;
}

/* --- what is asked for ------------------------------------------------------------------------------ */

static struct buf *draw_batch(void)
{
    struct wire_batch head = {.origin = 1, .origin_start = 1};
    struct wire_command command = {.kind = WIRE_CALL_PLAIN, .tag = wire_random_next(&random_numbers)};
    struct wire_writer out = {0};
    uint8_t *bytes;
    size_t size = 1 + below(one_in(8) ? LARGE : SMALL);
    struct buf *body = buf_new(size, &bytes);
    memset(bytes, (int)(command.tag & 0xff), size);
    command.body = buf_span(body);
    wire_command_encode(&command, &out);
    struct buf *entry = wire_writer_take(&out);
    struct buf *batch = wire_batch_build(&head, &entry, 1);
    buf_unref(&entry);
    buf_unref(&body);
    wire_writer_free(&out);
    return batch;
}

static void put_vote(wire_slot slot, uint64_t round, bool learned)
{
    struct smr_log_entry entry = {
        .slot = slot, .ballot = {round, 1}, .learned = learned, .batch = draw_batch()};
    struct past_vote vote = {
        .round = round, .checksum = wire_batch_checksum(buf_span(entry.batch)), .learned = learned};
    voted[slot] = true;
    past->asked.votes[slot] = vote;
    store_slots.ops->put_slot(store_slots.self, &entry);
    buf_unref(&entry.batch);
}

static void promise(void)
{
    struct wire_hard_state *state = &past->asked.state;
    state->promised = (struct wire_ballot){state->promised.round + 1, 1};
    store_slots.ops->put_state(store_slots.self, state);
}

/* The head of a chain that starts again may give a slot another value under the same ballot. */
static void vote_somewhere(void)
{
    uint64_t promised = past->asked.state.promised.round;
    wire_slot slot = past->asked.state.cut + 1 + below(REACH);
    if (slot > PAST_SLOTS || past->asked.votes[slot].learned)
        return;
    uint64_t round = past->asked.votes[slot].round;
    if (one_in(8))
        put_vote(slot, 1 + below(promised + 1), true);
    else if (round < promised || (round == promised && !voted[slot]))
        put_vote(slot, promised, false);
}

/* What is behind some slot lost, as with Raft. Another vote may come there at once. */
static void drop_tail(void)
{
    wire_slot last = past->asked.state.cut + below(REACH);
    if (last >= PAST_SLOTS)
        return;
    memset(past->asked.votes + last + 1, 0, (PAST_SLOTS - last) * sizeof past->asked.votes[0]);
    memset(voted + last + 1, 0, (PAST_SLOTS - last) * sizeof voted[0]);
    store_slots.ops->drop(store_slots.self, last);
}

static void move_bars(void)
{
    struct wire_hard_state *state = &past->asked.state;
    if (one_in(4))
        state->chosen += below(3);
    if (one_in(8) && state->cut < PAST_SLOTS - REACH) {
        state->cut += below(6);
        store_slots.ops->cut(store_slots.self, state->cut);
    }
    if (one_in(20))
        state->births[PAST_PEER].generation++;
    if (memcmp(state, &past->answered.state, sizeof *state) != 0)
        store_slots.ops->put_state(store_slots.self, state);
}

static void put_something(void)
{
    if (past->asked.state.promised.round == 0 || one_in(30))
        promise();
    for (uint64_t left = below(PUTS_A_COMMIT); left > 0; left--) {
        vote_somewhere();
        if (one_in(25))
            promise();
        if (one_in(60))
            drop_tail();
    }
    move_bars();
}

/* False: it is put off, and all stays queued. */
static bool commit(void)
{
    uint64_t commits = store->commit_count, short_commits = store->short_commits, changes = store->change_count;
    past_try(past);
    enum wire_error error = store_slots.ops->commit(store_slots.self);
    past->tally.fulls += error == WIRE_FULL;
    past->tally.changes += store->change_count - changes;
    if (error == WIRE_FULL)
        return false;
    if (error != WIRE_OK)
        _exit(LIFE_FAILED);
    if (store->commit_count > commits) /* there was something to commit */
        past_answer(past, store->short_commits > short_commits);
    return true;
}

/* A directory is born, or born again without what it held. */
static void bear(void)
{
    struct wire_identity identity = *store_identity(store);
    identity.birth = (struct wire_birth){identity.birth.generation + 1, 7};
    past->asked.generation = identity.birth.generation;
    if (store_wipe(store, &identity) != WIRE_OK)
        _exit(LIFE_FAILED);
    past->tally.births++;
    past_check(past, store);
}

/* --- lives ------------------------------------------------------------------------------------------ */

/* What the store mends it also says (actors/storage/lmdb/renew.h). But no life may leave a page that is in use and listed as free. */
static void check_what_was_said(void)
{
    char said[4096] = "";
    if (pread(STDERR_FILENO, said, sizeof said - 1, 0) > 0 && strstr(said, "list of its free pages is wrong") != NULL)
        past_refute("data.mdb had a wrong list of free pages");
}

static void open_store(void)
{
    char problem[STORE_PROBLEM_BYTES];
    struct store_config config = {.path = path,
                                  .self = {.group = 2, .replica = 1, .replica_count = 3},
                                  .map_bytes = FRAIL_DISK_BYTES,
                                  .alone = true,
                                  .journal_bytes = JOURNAL_BYTES};
    past->opening = true;
    enum wire_error error = store_open(&config, &store, problem);
    if (error != WIRE_OK && frail_disk_has_failed())
        _exit(LIFE_FAILED);
    if (error != WIRE_OK)
        past_refute("does not open: %s", problem);
    check_what_was_said();
    past->opening = false;
    store_slots = store_log(store);
    past_check_start(past, store);
}

/* Every other directory begins with a bad spell: twice in a row the disk fails a life that is being opened, and then the
 * power goes. So what the page cache shows was two transactions ahead of the disk. */
static struct frail_disk_fate draw_fate(uint64_t seed, uint64_t life)
{
    bool spell = seed % 2 == 0 && life < SPELL;
    struct frail_disk_fate fate = {.random = &random_numbers,
                                   .moments = below(spell || one_in(3) ? MOMENTS_SOON : MOMENTS_LATE),
                                   .power = spell ? life > 0 : !one_in(4),
                                   .fails = !spell && one_in(3)};
    if (spell && life < SPELL - 1)
        fate.moments += MOMENTS_SOON + (life == 0 ? MOMENTS_OF_PATH : 0);
    if (spell && (life == 1 || life == 2))
        fate.fails_at = 2 + below(2);
    return fate;
}

[[noreturn]] static void live(uint64_t seed, uint64_t life)
{
    random_numbers.state = seed * 1000003 + life;
    struct frail_disk_fate fate = draw_fate(seed, life);
    frail_disk_watch(&fate);
    open_store();
    if (store_identity(store)->birth.generation == 0)
        bear();
    for (int left = MOMENTS_LATE; left > 0 && past->try_count < PAST_TRIES; left--) {
        put_something();
        if (commit() && (one_in(COMMITS_A_WIPE) || past->answered.state.cut >= PAST_SLOTS - REACH))
            bear();
    }
    _exit(LIFE_OVER);
}

/* What the store says of disks that fail is of no interest, unless the life goes wrong. */
static void keep_what_is_said(int said)
{
    if (ftruncate(said, 0) != 0 || dup2(said, STDERR_FILENO) < 0)
        abort();
}

static void show_what_was_said(int said)
{
    char bytes[4096];
    ssize_t size = pread(said, bytes, sizeof bytes, 0);
    if (size > 0)
        fwrite(bytes, 1, (size_t)size, stdout);
}

/* False: it went wrong. */
static bool judge(int status)
{
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    past->tally.lives++;
    past->tally.powers += code == FRAIL_DISK_DARK;
    past->tally.openings += past->opening && code != LIFE_FAILED;
    past->tally.failures += code == LIFE_FAILED;
    past->tally.refusals += past->opening && code == LIFE_FAILED;
    return code == FRAIL_DISK_DIED || code == FRAIL_DISK_DARK || code == LIFE_FAILED ||
           code == LIFE_OVER;
}

static bool run_life(uint64_t seed, uint64_t life, int said)
{
    int status;
    fflush(stdout);
    pid_t child = fork();
    if (child == 0) {
        keep_what_is_said(said);
        live(seed, life);
    }
    if (child < 0 || waitpid(child, &status, 0) != child)
        abort();
    if (judge(status))
        return true;
    show_what_was_said(said);
    if (!WIFEXITED(status) || WEXITSTATUS(status) != PAST_REFUTED)
        printf("FAILED: ended with status %#x\n", (unsigned)status);
    printf("That was life %" PRIu64 " of seed %" PRIu64 "; again: store_lives %" PRIu64 " %" PRIu64 "\n",
           life, seed, seed, life + 1);
    return false;
}

/* --- the run ---------------------------------------------------------------------------------------- */

/* In memory if there is a place: nothing here needs a real disk. Returns a file for what lives say. */
static int make_place(void)
{
    const char *temporary = getenv("TMPDIR");
    const char *parent = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : temporary != NULL ? temporary : "/tmp";
    char name[96];
    snprintf(place, sizeof place, "%s/madkv-lives-XXXXXX", parent);
    if (mkdtemp(place) == NULL)
        return -1;
    snprintf(path, sizeof path, "%s/backer", place);
    snprintf(name, sizeof name, "%s/said", place);
    return open(name, O_RDWR | O_CREAT | O_APPEND, 0600);
}

/* In a new directory. False: a life went wrong. */
static bool run_lives(uint64_t seed, uint64_t lives, int said)
{
    bool good = true;
    past_begin(past);
    frail_disk_make(path);
    for (uint64_t life = 0; life < lives && good; life++)
        good = run_life(seed, life, said);
    remove_all(path);
    return good;
}

int main(int argc, char **argv)
{
    uint64_t seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t lives = argc > 2 ? strtoull(argv[2], NULL, 10) : LIVES;
    int said = make_place();
    past = past_new();
    if (said < 0 || past == NULL) {
        perror("store_lives");
        return EXIT_FAILURE;
    }
    bool good = true;
    for (uint64_t run = 1; argc == 1 && run <= SHORT_RUNS && good; run++)
        good = run_lives(seed + run, SHORT_RUN, said);
    good = good && run_lives(seed, lives, said);
    remove_all(place);
    return good && past_report(past) ? EXIT_SUCCESS : EXIT_FAILURE;
}
