/* Every order of events while a reader takes a snapshot (wire/kv/snapshot.h), on a model.
 *
 * Each of two partitions has one key, and one plain write of it may come at any time. A transaction
 * writes both keys: partition 0 decides it, and partition 1 prepares a part. The first value of key 1
 * may expire. The reader marks both partitions twice, and reads each key at any later time.
 *
 * Unless a read is uncertain, it must return the value that the key had between the two rounds.
 *
 * The reader may mark only one partition, once, and read only its key. That mark is its moment then.
 * It may also have seen one key before, in an older snapshot. It then moves to the new snapshot, or
 * widens to it, and the function must not notice.
 *
 * The search must also find a violation for each of the mistakes below. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

enum mistake {
    NONE,
    ONE_ROUND,
    NO_COMMITS,
    NO_DOUBT,
    NO_FORGET,
    NO_WAIT,
    NO_LOCK_TIME,
    NO_HOME,
    NO_GUARD,
    STORED_GUARD,
    MISTAKES
};
static const char *const mistakes[MISTAKES] = {
    "none",
    "a change between the rounds is hidden",
    "a part that had committed is hidden",
    "a commit between the rounds is hidden",
    "a commit that was forgotten between the rounds is hidden",
    "a read does not wait for END",
    "a locked pair may expire",
    "a snapshot of one partition hides its prepared parts",
    "a reader moves without checking its earlier read",
    "it checks that read against the stored value, and not in the new snapshot",
};

enum { HOME, OTHER, PARTITIONS };
enum value { UNCERTAIN, ABSENT, FIRST, PLAIN, DEALT };
enum phase { IDLE, PREPARED, DECIDED, ENDED, FORGOTTEN };
enum verdict { HIDDEN, VISIBLE, UNKNOWN };

struct partition {
    uint8_t values[3]; /* in the order of the log */
    uint8_t place;     /* index of the present one */
    bool is_written;   /* by the plain write */
    uint8_t mark_count;
    struct {
        uint8_t place, phase;
        bool has_expired, was_locked_before;
    } marks[2];
};

struct state {
    struct partition partitions[PARTITIONS];
    uint8_t phase;
    bool has_expired;
    bool was_locked_before;    /* the part was prepared before the expiry */
    uint8_t truth[PARTITIONS]; /* when the first round ended */
    uint8_t seen[PARTITIONS];  /* by the earlier read; UNCERTAIN: it was not of this key */
    bool is_local;             /* the snapshot has only one partition: that with marks */
};

static enum mistake mistake;
static unsigned long certain_reads, violations;

static bool is_locked(uint8_t phase)
{
    return phase == PREPARED || phase == DECIDED;
}

static bool is_open(uint8_t phase)
{
    return phase == DECIDED || phase == ENDED;
}

/* A transaction takes effect at DECIDE, and a pair that it has read lasts until then. */
static uint8_t true_value(const struct state *state, int key)
{
    const struct partition *partition = &state->partitions[key];
    const uint8_t stored = partition->values[partition->place];
    if (key == OTHER && state->phase == DECIDED)
        return DEALT;
    const bool lasts = state->phase == PREPARED && state->was_locked_before;
    return key == OTHER && stored == FIRST && state->has_expired && !lasts ? ABSENT : stored;
}

/* --- the reader ------------------------------------------------------------------------------- */

static enum verdict judge_transaction(const struct state *state)
{
    const struct partition *home = &state->partitions[HOME], *other = &state->partitions[OTHER];
    if (!is_locked(other->marks[0].phase) && !is_locked(other->marks[1].phase))
        return HIDDEN;
    if (state->is_local)
        return mistake == NO_HOME ? HIDDEN : UNKNOWN;
    if (is_open(home->marks[0].phase))
        return mistake == NO_COMMITS ? HIDDEN : VISIBLE;
    if (is_open(home->marks[1].phase))
        return mistake == NO_DOUBT ? HIDDEN : UNKNOWN;
    const bool forgot = home->marks[0].phase != FORGOTTEN && home->marks[1].phase == FORGOTTEN;
    return forgot && mistake != NO_FORGET ? UNKNOWN : HIDDEN;
}

static uint8_t judge_expiry(const struct partition *other)
{
    const bool is_held = is_locked(other->marks[0].phase) && other->marks[0].was_locked_before;
    if (other->marks[0].has_expired && (!is_held || mistake == NO_LOCK_TIME))
        return ABSENT;
    return other->marks[1].has_expired ? UNCERTAIN : FIRST;
}

static uint8_t read_key(const struct state *state, int key)
{
    const struct partition *partition = &state->partitions[key];
    const enum verdict dealt = key == OTHER ? judge_transaction(state) : HIDDEN;
    if (dealt != HIDDEN && is_locked(state->phase) && mistake != NO_WAIT)
        return UNCERTAIN;
    int at = partition->marks[0].place;
    for (; at < partition->place; at++) {
        const enum verdict next = partition->values[at + 1] == DEALT ? dealt : HIDDEN;
        if (next == VISIBLE)
            continue;
        if (next == UNKNOWN || (at < partition->marks[1].place && mistake != ONE_ROUND))
            return UNCERTAIN;
        break;
    }
    return key == OTHER && at == 0 ? judge_expiry(partition) : partition->values[at];
}

/* Returns true if the reader takes the snapshot in place of its older one. */
static bool moves(const struct state *state, int key)
{
    const struct partition *partition = &state->partitions[key];
    if (mistake == STORED_GUARD)
        return partition->values[partition->place] == state->seen[key];
    return mistake == NO_GUARD || read_key(state, key) == state->seen[key];
}

static void judge_reads(const struct state *state, int key)
{
    if (state->partitions[key].mark_count < 2 ||
        (!state->is_local && state->partitions[!key].mark_count < 2))
        return;
    const uint8_t value = read_key(state, key);
    certain_reads += value != UNCERTAIN;
    violations += value != UNCERTAIN && value != state->truth[key];
    if (state->seen[key] != UNCERTAIN && moves(state, key))
        violations += state->seen[key] != state->truth[key];
}

/* --- events: each returns false if it cannot happen now --------------------------------------- */

static void store(struct partition *partition, enum value value)
{
    partition->values[++partition->place] = (uint8_t)value;
}

static bool write_plainly(struct state *state, int key)
{
    struct partition *partition = &state->partitions[key];
    if (partition->is_written || (key == OTHER && is_locked(state->phase)))
        return false;
    store(partition, PLAIN);
    return partition->is_written = true;
}

static bool advance_transaction(struct state *state, int key)
{
    if (key != HOME || state->phase++ == FORGOTTEN)
        return false;
    if (state->phase == PREPARED)
        state->was_locked_before = !state->has_expired;
    else if (state->phase != FORGOTTEN)
        store(&state->partitions[state->phase == DECIDED ? HOME : OTHER], DEALT);
    return true;
}

static bool expire(struct state *state, int key)
{
    const bool happens = key == OTHER && !state->has_expired;
    state->has_expired = true;
    return happens;
}

static bool mark(struct state *state, int key)
{
    struct partition *partition = &state->partitions[key];
    const int round = partition->mark_count++;
    if (round == 2 || state->is_local || round > state->partitions[!key].mark_count)
        return false;
    partition->marks[round].place = partition->place;
    partition->marks[round].phase = state->phase;
    partition->marks[round].has_expired = state->has_expired;
    partition->marks[round].was_locked_before = state->was_locked_before;
    for (int i = 0; round == 0 && i < PARTITIONS; i++)
        state->truth[i] = true_value(state, i);
    return true;
}

static bool is_unmarked(const struct state *state)
{
    return state->partitions[HOME].mark_count + state->partitions[OTHER].mark_count == 0;
}

static bool mark_alone(struct state *state, int key)
{
    if (!is_unmarked(state) || state->seen[!key] != UNCERTAIN || !mark(state, key))
        return false;
    struct partition *partition = &state->partitions[key];
    partition->marks[partition->mark_count++] = partition->marks[0];
    return state->is_local = true;
}

static bool read_earlier(struct state *state, int key)
{
    if (!is_unmarked(state) || state->seen[HOME] != UNCERTAIN || state->seen[OTHER] != UNCERTAIN)
        return false;
    state->seen[key] = true_value(state, key);
    return true;
}

static void search(void)
{
    static bool (*const events[])(struct state *, int) = {
        write_plainly, advance_transaction, expire, mark, mark_alone, read_earlier};
    struct state stack[256] = {{.partitions = {{.values = {FIRST}}, {.values = {FIRST}}}}};
    for (size_t count = 1; count > 0 && violations == 0;) {
        const struct state state = stack[--count];
        for (int key = 0; key < PARTITIONS; key++) {
            judge_reads(&state, key);
            for (size_t i = 0; i < sizeof events / sizeof *events; i++) {
                stack[count] = state;
                count += events[i](&stack[count], key);
            }
        }
    }
}

int main(void)
{
    bool is_well = true;
    for (mistake = NONE; mistake < MISTAKES; mistake++) {
        certain_reads = violations = 0;
        search();
        printf("mistake: %s. %s wrong after %lu certain reads\n", mistakes[mistake],
               violations == 0 ? "Nothing is" : "One is", certain_reads);
        is_well &= mistake == NONE ? certain_reads > 0 && violations == 0 : violations > 0;
    }
    return is_well ? EXIT_SUCCESS : EXIT_FAILURE;
}
