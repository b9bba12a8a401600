/* What merges write for each byte of the checkpoints, under drawn workloads.
 *
 * The sizes are those of a server, about 8,000 times smaller. A checkpoint is as large as a file, and
 * the state holds 40 or 400 checkpoints, as 2.5 GB and 25 GB do. MADKV_SHOW_COSTS=1 prints the costs. */
#include <stdio.h>
#include <stdlib.h>

#include "actors/storage/sorted/sorted.h"
#include "tests/unit/sorted/memory_disk.h"
#include "tests/unit/support/test.h"

enum {
    KEY_BYTES = 4,
    VALUE_BYTES = 38,
    RECORD_BYTES = SORTED_HEADER_BYTES + KEY_BYTES + VALUE_BYTES,
    BATCH = 128,             /* the puts of a checkpoint */
    SMALL_KEYS = 40 * BATCH, /* that the smaller state holds */
    LOGS_MAX = 512,
    SPACING = 8, /* the keys have room for so many times the state */
    CUT_KEYS = 8,
    COST_MAX = 6,
};

static const struct sorted_sizes sizes = {.file_bytes_min = 2048,
                                          .file_bytes_max = (uint64_t)BATCH * RECORD_BYTES,
                                          .small_bytes = 256,
                                          .step_bytes = 2048,
                                          .cut_keys = CUT_KEYS,
                                          .piece_bytes = 4096};

enum change { KEPT, PUT, DELETED };

struct log {
    unsigned head; /* its oldest key */
    unsigned tail; /* the key of its next entry */
};

struct application {
    struct memory_disk *disk;
    struct sorted *sorted;
    struct wire_random dice;
    struct sorted_waste waste;
    unsigned size;             /* the pairs that the state holds */
    unsigned step;             /* the entries that a log gets or loses at a time */
    struct log logs[LOGS_MAX]; /* the state begins as logs of one length, far apart */
    unsigned log_count;        /* of those */
    unsigned round;            /* the checkpoints since the state was loaded */
    bool *is_live;             /* by key */
    uint8_t *changes;          /* by key, an enum change */
    struct wire_writer keys;   /* that have one, as unsigned */
    uint64_t pairs;            /* that are live */
    uint64_t written_bytes;    /* of the checkpoints' puts */
    size_t slices_max;         /* that the list has had */
};

static unsigned below(struct application *self, unsigned end)
{
    return (unsigned)wire_random_below(&self->dice, end);
}

static struct span key_of(unsigned number, uint8_t room[KEY_BYTES])
{
    for (int i = 0; i < KEY_BYTES; i++)
        room[i] = (uint8_t)(number >> 8 * (KEY_BYTES - 1 - i));
    return span_of(room, KEY_BYTES);
}

/* --- what an application does ----------------------------------------------------------------- */

static void change(struct application *self, unsigned key, enum change kind)
{
    if (kind == DELETED && !self->is_live[key])
        return;
    if (self->changes[key] == KEPT)
        wire_write_raw(&self->keys, span_of(&key, sizeof key));
    self->changes[key] = (uint8_t)kind;
    self->pairs += (uint64_t)(kind == PUT) - self->is_live[key];
    self->is_live[key] = kind == PUT;
}

static int compare_keys(const void *one, const void *other)
{
    return (int)*(const unsigned *)one - (int)*(const unsigned *)other;
}

static void settle(struct application *self)
{
    sorted_take_waste(self->sorted, &self->waste);
    while (sorted_step(self->sorted) == WIRE_OK)
        continue;
}

static void save(struct application *self)
{
    static const uint8_t value[VALUE_BYTES];
    uint8_t room[KEY_BYTES];
    unsigned *keys = (void *)self->keys.data;
    const size_t count = self->keys.size / sizeof *keys;
    qsort(keys, count, sizeof *keys, compare_keys);
    sorted_begin(self->sorted, self->pairs, self->pairs * (KEY_BYTES + VALUE_BYTES));
    for (size_t i = 0; i < count; i++) {
        const bool is_put = self->changes[keys[i]] == PUT;
        sorted_put(self->sorted, key_of(keys[i], room), span_of(value, is_put ? VALUE_BYTES : 0));
        self->written_bytes += is_put ? RECORD_BYTES : 0;
        self->changes[keys[i]] = KEPT;
    }
    wire_writer_clear(&self->keys);
    if (sorted_commit(self->sorted, NULL, span_text("an image")) != WIRE_OK)
        ck_abort_msg("a checkpoint has failed");
    const size_t slices = sorted_newest(self->sorted)->count;
    self->slices_max = slices > self->slices_max ? slices : self->slices_max;
}

static bool count_down(void *left, struct span key, struct span value)
{
    (void)key, (void)value;
    return --*(unsigned *)left > 0;
}

/* Each scan stands for thousands, since a merge takes fewer seeks here to pay for. */
static void scan(struct application *self, unsigned from, unsigned length)
{
    uint8_t room[KEY_BYTES];
    const struct sorted_visitor visitor = {NULL, count_down, &length, &self->waste};
    const uint64_t dead = self->waste.dead;
    if (!sorted_scan(sorted_newest(self->sorted), &(struct sorted_walk){.from = key_of(from, room)},
                     &visitor))
        ck_abort_msg("a scan has met damage");
    self->waste.dead += self->waste.dead > dead ? 2000 * (self->waste.dead - dead) : 0;
}

static unsigned draw_key(struct application *self)
{
    const struct log *log = &self->logs[below(self, self->log_count)];
    return log->head + below(self, log->tail - log->head);
}

static void append(struct application *self, struct log *log, unsigned count)
{
    for (; count > 0; count--)
        change(self, log->tail++, PUT);
}

static void trim(struct application *self, struct log *log, unsigned count)
{
    for (; count > 0; count--)
        change(self, log->head++, DELETED);
}

/* --- workloads: each function makes the changes of one checkpoint ----------------------------- */

static void update_uniformly(struct application *self)
{
    for (unsigned i = 0; i < BATCH; i++)
        change(self, draw_key(self), PUT);
}

/* Each update goes to the first of all keys, of half of them, of a quarter, and so on. */
static void update_with_skew(struct application *self)
{
    for (unsigned i = 0; i < BATCH; i++) {
        const unsigned rank = below(self, 1 + (self->size >> below(self, 12))) % self->size;
        change(self, self->logs[rank % self->log_count].head + rank / self->log_count, PUT);
    }
}

static void append_to_logs(struct application *self)
{
    for (unsigned i = 0; i < BATCH; i++)
        append(self, &self->logs[below(self, self->log_count)], 1);
}

static void trim_logs(struct application *self)
{
    const unsigned count = (BATCH + self->step - 1) / self->step;
    for (unsigned i = 0; i < count; i++) {
        struct log *log = &self->logs[(self->round * count + i) % self->log_count];
        append(self, log, self->step);
        trim(self, log, self->step);
    }
}

/* A worker looks for the oldest entry from the beginning of its queue's keys. */
static void work_off_queues(struct application *self)
{
    for (unsigned i = 0; i < 8; i++) {
        scan(self, below(self, self->log_count) * (SPACING * self->size / self->log_count), 1);
        settle(self);
    }
    trim_logs(self);
}

static void poll_ranges(struct application *self)
{
    for (unsigned i = 0; i < 64; i++) {
        scan(self, self->logs[i % self->step % self->log_count].head + 1, 2);
        settle(self);
    }
    update_uniformly(self);
}

static void scan_everywhere(struct application *self)
{
    for (unsigned i = 0; i < 32; i++) {
        scan(self, draw_key(self), 20);
        settle(self);
    }
    update_uniformly(self);
}

/* Now and then most keys expire within a few checkpoints. Later puts bring them back. */
static void expire_in_masses(struct application *self)
{
    const bool expires = self->round % (self->size / BATCH) < 4;
    for (unsigned i = 0; expires && i < self->size / 4; i++)
        change(self, draw_key(self), DELETED);
    update_uniformly(self);
}

/* A log goes whole and is written anew, amid updates of all. */
static void delete_prefixes(struct application *self)
{
    struct log *log = &self->logs[self->round % self->log_count];
    const unsigned length = log->tail - log->head;
    if (below(self, length) < BATCH / 2) {
        trim(self, log, length);
        save(self);
        for (unsigned i = 1; i <= length; i++) {
            append(self, log, 1);
            if (i % BATCH == 0 && i < length)
                save(self);
        }
    }
    update_uniformly(self);
}

static const struct workload {
    const char *name;
    void (*round)(struct application *self);
} workloads[] = {{"uniform", update_uniformly}, {"skewed", update_with_skew},
                 {"appending", append_to_logs}, {"trimming", trim_logs},
                 {"queues", work_off_queues},   {"polling", poll_ranges},
                 {"scanning", scan_everywhere}, {"mass expiry", expire_in_masses},
                 {"prefixes", delete_prefixes}};

enum { WORKLOADS = sizeof workloads / sizeof *workloads, TRIMMING = 3 };

/* --- measuring -------------------------------------------------------------------------------- */

static void load(struct application *self)
{
    uint64_t id;
    self->disk = memory_disk_new(UINT32_MAX);
    self->is_live = wire_calloc((size_t)SPACING * self->size, sizeof *self->is_live);
    self->changes = wire_calloc((size_t)SPACING * self->size, 1);
    const struct sorted_config config = {memory_disk_interface(self->disk), sizes, 1};
    ck_assert_int_eq(sorted_open(&config, span_of(NULL, 0), &self->sorted, &id), WIRE_OK);
    for (unsigned i = 0; i < self->log_count; i++) {
        self->logs[i].head = self->logs[i].tail = i * (SPACING * self->size / self->log_count);
        for (unsigned k = 0; k < self->size / self->log_count; k++) {
            append(self, &self->logs[i], 1);
            if (self->pairs % BATCH == 0)
                save(self);
        }
    }
    settle(self);
}

/* Returns the cost of writing one and a half times the state. */
static double cost_of(const struct workload *workload, struct application self)
{
    load(&self);
    const uint64_t merged = sorted_figures(self.sorted).merged_bytes;
    for (self.written_bytes = 0; self.written_bytes < 3ULL * self.size * RECORD_BYTES / 2;
         self.round++) {
        workload->round(&self);
        save(&self);
        settle(&self);
    }
    const double cost =
        (double)(sorted_figures(self.sorted).merged_bytes - merged) / (double)self.written_bytes;
    if (getenv("MADKV_SHOW_COSTS") != NULL)
        (void)printf("%-12s %6u pairs, %3u logs, step %2u: cost %.2f, up to %zu slices\n",
                     workload->name, self.size, self.log_count, self.step, cost, self.slices_max);
    ck_assert_msg(cost <= COST_MAX, "%s costs %.1f with %u logs and a step of %u", workload->name,
                  cost, self.log_count, self.step);
    ck_assert_uint_le(self.slices_max, 100 + 8 * self.size / BATCH);
    sorted_close(&self.sorted, false);
    memory_disk_free(&self.disk);
    wire_writer_free(&self.keys);
    free(self.is_live);
    free(self.changes);
    return cost;
}

TEST_CASE("sorted", "costs", .timeout_s = 120);

TEST_LOOP(test_workload_costs_little_more_at_ten_times_the_size, 0, WORKLOADS)
{
    struct application drawn = {.dice.state = (uint64_t)_i + 1, .size = SMALL_KEYS};
    for (int i = 0; i < 3; i++) {
        drawn.log_count = 1U << below(&drawn, 9);
        drawn.step = 1 + below(&drawn, 4 * CUT_KEYS);
        cost_of(&workloads[_i], drawn);
    }
    const double small = cost_of(&workloads[_i], drawn);
    drawn.size *= 10;
    ck_assert_double_le(cost_of(&workloads[_i], drawn), small + 2.5);
}

/* The steps cross the length of a cut, and the logs' lengths cross the size of a fragment. */
TEST_LOOP(test_trimming_has_no_cliff, 2, 10)
{
    static const unsigned steps[] = {CUT_KEYS - 1, CUT_KEYS, CUT_KEYS + 1, 2 * CUT_KEYS};
    struct application drawn = {.size = SMALL_KEYS, .log_count = 1U << _i};
    double last = 0;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        drawn.step = steps[i];
        const double cost = cost_of(&workloads[TRIMMING], drawn);
        ck_assert(i == 0 || (cost < last + 2 && last < cost + 2));
        last = cost;
    }
}
