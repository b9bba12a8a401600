#include "tests/unit/sorted/world.h"

#include <check.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "smr/machine.h"

enum { LARGE_VALUE_EVERY = 97, KEY_BYTES = 5, STEPS_MAX = 20000 };

/* Check's assertions cost a system call each, so the loops here only fail through it. */
#define REQUIRE(condition)                                                                         \
    do {                                                                                           \
        if (!(condition))                                                                          \
            ck_abort_msg("%s", #condition);                                                        \
    } while (0)

/* --- pairs ------------------------------------------------------------------------------------ */

struct span world_key(unsigned number, uint8_t room[WIRE_KEY_BYTES_MAX])
{
    const size_t size = number % WORLD_LONG_KEY_EVERY == 7 ? WIRE_KEY_BYTES_MAX : KEY_BYTES;
    memset(room, UINT8_MAX, size);
    room[0] = 'k';
    for (int i = KEY_BYTES - 1; i > 0; i--, number /= 10)
        room[i] = (uint8_t)('0' + number % 10);
    return span_of(room, size);
}

static unsigned number_of(struct span key)
{
    unsigned number = 0;
    for (int i = 1; i < KEY_BYTES; i++)
        number = 10 * number + key.data[i] - '0';
    return number;
}

struct span world_value(uint32_t version, uint8_t room[WORLD_VALUE_BYTES_MAX])
{
    const size_t size = version == 0                       ? 0
                        : version % LARGE_VALUE_EVERY == 0 ? WORLD_VALUE_BYTES_MAX
                                                           : 4 + version % 60;
    memset(room, (uint8_t)version, size);
    wire_put_u32(room, version);
    return span_of(room, size);
}

/* Half of the values have no expiry, and many share one. */
static uint64_t expiry_of(uint32_t version)
{
    return version % 2 == 0 ? 0 : version % 1000;
}

static uint64_t expiry_in(struct span head)
{
    return expiry_of(wire_get_u32(head.data));
}

unsigned world_below(struct world *self, unsigned end)
{
    REQUIRE(end > 0);
    return (unsigned)wire_random_below(&self->dice, end);
}

uint32_t world_draw_version(struct world *self)
{
    return 1 + world_below(self, INT_MAX);
}

static struct smr_totals totals_of(const struct world *self, const struct model *model)
{
    uint8_t key[WIRE_KEY_BYTES_MAX];
    uint8_t value[WORLD_VALUE_BYTES_MAX];
    struct smr_totals totals = {0};
    for (unsigned i = 0; i < self->keys; i++) {
        totals.pairs += model->versions[i] != 0;
        if (model->versions[i] != 0)
            totals.bytes += world_key(i, key).size + world_value(model->versions[i], value).size;
    }
    return totals;
}

uint64_t world_live_bytes(const struct world *self, const struct model *model)
{
    const struct smr_totals totals = totals_of(self, model);
    return sorted_live_bytes(totals.pairs, totals.bytes);
}

/* --- comparing -------------------------------------------------------------------------------- */

bool world_check_gets(const struct world *self, const struct sorted_list *list,
                      const struct model *model)
{
    uint8_t key[WIRE_KEY_BYTES_MAX];
    uint8_t room[WORLD_VALUE_BYTES_MAX];
    bool is_sound = true;
    for (unsigned i = 0; i < self->keys; i++) {
        struct sorted_record record;
        const struct span value = world_value(model->versions[i], room);
        const enum wire_error error =
            sorted_table_find(&list->tables[SORTED_PAIRS], world_key(i, key), &record);
        REQUIRE(error == WIRE_DAMAGED || (error == WIRE_OK) == (value.size > 0));
        if (error == WIRE_OK) {
            REQUIRE(record.value.size == value.size &&
                    record.hash == smr_pair_hash(world_key(i, key), value) &&
                    memcmp(record.value.data, value.data,
                           value.size < SMR_HEAD_BYTES ? value.size : SMR_HEAD_BYTES) == 0);
            REQUIRE(sorted_record_is_sound(&record) == span_equal(record.value, value));
        }
        is_sound &=
            error == WIRE_NOT_FOUND || (error == WIRE_OK && span_equal(record.value, value));
    }
    return is_sound;
}

struct expected {
    const struct world *world;
    const struct model *model;
    int next;      /* the key that may come next */
    int direction; /* 1 or -1 */
    unsigned left; /* pairs that are wanted */
};

/* Returns false if no key is left. */
static bool find_next(struct expected *self)
{
    while (self->next >= 0 && self->next < (int)self->world->keys) {
        if (self->model->versions[self->next] != 0)
            return true;
        self->next += self->direction;
    }
    return false;
}

static bool visit_pair(void *context, struct span key, struct span value)
{
    struct expected *self = context;
    uint8_t key_room[WIRE_KEY_BYTES_MAX];
    uint8_t value_room[WORLD_VALUE_BYTES_MAX];
    REQUIRE(find_next(self) && span_equal(key, world_key((unsigned)self->next, key_room)) &&
            span_equal(value, world_value(self->model->versions[self->next], value_room)));
    self->next += self->direction;
    return --self->left > 0;
}

bool world_check_scan(struct world *self, const struct sorted_list *list, const struct model *model,
                      unsigned from, struct sorted_walk walk, unsigned count)
{
    uint8_t key[WIRE_KEY_BYTES_MAX];
    const int direction = walk.reverse ? -1 : 1;
    struct expected expected = {self, model, (int)from + direction * walk.after, direction, count};
    const struct sorted_visitor visitor = {NULL, visit_pair, &expected, &self->waste};
    walk.from = world_key(from, key);
    if (!sorted_scan(list, &walk, &visitor))
        return false;
    REQUIRE(expected.left == 0 || !find_next(&expected));
    return true;
}

struct entries {
    const struct model *model;
    uint64_t last; /* its time and its key's number, as one number */
    unsigned count;
};

static bool visit_entry(void *context, struct smr_expiry entry, bool holds)
{
    struct entries *self = context;
    uint8_t key[WIRE_KEY_BYTES_MAX];
    const unsigned number = number_of(entry.key);
    REQUIRE(span_equal(entry.key, world_key(number, key)) &&
            entry.time_ms * WORLD_KEYS_MAX + number > self->last &&
            holds == (entry.time_ms == expiry_of(self->model->versions[number])));
    self->last = entry.time_ms * WORLD_KEYS_MAX + number;
    self->count += holds;
    return true;
}

bool world_check_expiries(const struct world *self, const struct sorted_list *list,
                          const struct model *model)
{
    struct entries entries = {.model = model};
    const enum wire_error error =
        sorted_scan_expiries(list, (struct sorted_walk){.checks_index = true},
                             (struct smr_expiry){0}, visit_entry, &entries);
    for (unsigned i = 0; i < self->keys; i++)
        entries.count -= expiry_of(model->versions[i]) != 0;
    REQUIRE(error != WIRE_OK || entries.count == 0);
    return error != WIRE_DAMAGED;
}

void world_assert(struct world *self, const struct sorted_list *list, const struct model *model)
{
    const struct smr_totals totals = totals_of(self, model);
    REQUIRE(list->facts.state.pairs == totals.pairs && list->facts.state.bytes == totals.bytes);
    REQUIRE(world_check_gets(self, list, model));
    REQUIRE(world_check_scan(self, list, model, 0, (struct sorted_walk){.checks_index = true},
                             UINT_MAX));
    REQUIRE(world_check_scan(self, list, model, self->keys - 1,
                             (struct sorted_walk){.reverse = true}, UINT_MAX));
    REQUIRE(world_check_expiries(self, list, model));
}

/* --- lives ------------------------------------------------------------------------------------ */

enum wire_error world_open(struct world *self, struct memory_disk *disk, struct sorted **opened)
{
    uint64_t id;
    const struct sorted_config config = {memory_disk_interface(disk), self->sizes,
                                         wire_random_next(&self->dice)};
    const enum wire_error error = sorted_open(&config, wire_writer_span(&disk->list), opened, &id);
    if (error != WIRE_OK)
        return error;
    sorted_set_expiry_of(*opened, expiry_in);
    for (size_t i = 0; i < MEMORY_FILES_MAX; i++)
        if (disk->files[i].id != 0 && !sorted_needs_file(*opened, disk->files[i].id))
            memory_disk_remove(disk, &disk->files[i]);
    return WIRE_OK;
}

struct world *world_new(uint64_t seed, unsigned keys, uint64_t disk_bytes)
{
    struct world *self = wire_calloc(1, sizeof *self);
    self->dice.state = seed;
    self->keys = keys;
    self->sizes = (struct sorted_sizes){.file_bytes_min = 2000,
                                        .file_bytes_max = 16000,
                                        .small_bytes = 300,
                                        .step_bytes = 1500,
                                        .cut_keys = 4,
                                        .piece_bytes = 4096};
    self->disk = memory_disk_new(disk_bytes);
    REQUIRE(world_open(self, self->disk, &self->sorted) == WIRE_OK);
    return self;
}

static void close_view(struct world *self)
{
    if (self->view != NULL)
        atomic_fetch_sub(&self->view->readers, 1);
    self->view = NULL;
}

static void end_life(struct world *self)
{
    close_view(self);
    self->disk->on_write = NULL;
    sorted_close(&self->sorted, false);
    memory_disk_free(&self->disk);
}

void world_free(struct world **self)
{
    end_life(*self);
    free(*self);
    *self = NULL;
}

void world_restart(struct world *self)
{
    struct memory_disk *left = memory_disk_cut_power(self->disk, &self->dice);
    left->writes = self->disk->writes;
    left->fails_from = self->disk->fails_from;
    left->fails_until = self->disk->fails_until;
    left->on_write = self->disk->on_write;
    end_life(self);
    self->disk = left;
    REQUIRE(world_open(self, left, &self->sorted) == WIRE_OK);
}

/* It leaves the world's dice and counts as they are, so a run is the same with and without it. */
void world_assert_power_cut(struct world *self)
{
    const struct wire_random dice = self->dice;
    const struct sorted_waste waste = self->waste;
    struct memory_disk *left = memory_disk_cut_power(self->disk, &self->dice);
    const uint64_t image = left->image.size == 0 ? 0 : wire_get_u64(left->image.data);
    struct sorted *opened;
    REQUIRE(world_open(self, left, &opened) == WIRE_OK && !sorted_has_lost_expiries(opened));
    REQUIRE(image == self->image || image == self->image + 1);
    world_assert(self, sorted_newest(opened), image == self->image ? &self->saved : &self->next);
    REQUIRE(sorted_newest(opened)->tables[SORTED_STAGED].bytes ==
                sorted_newest(self->sorted)->tables[SORTED_STAGED].bytes &&
            span_equal(sorted_newest(opened)->facts.mark, sorted_newest(self->sorted)->facts.mark));
    sorted_close(&opened, false);
    memory_disk_free(&left);
    self->dice = dice;
    self->waste = waste;
}

/* --- changes ---------------------------------------------------------------------------------- */

static enum wire_error note_saved(struct world *self, enum wire_error error)
{
    if (error == WIRE_OK) {
        self->saved = self->next;
        self->image++;
    }
    self->next = self->saved;
    return error;
}

enum wire_error world_save(struct world *self)
{
    static uint8_t keys[WORLD_KEYS_MAX][WIRE_KEY_BYTES_MAX];
    static struct smr_expiry_change entries[2 * WORLD_KEYS_MAX];
    struct smr_expiry_changes changes = {.entries = entries, .had_none = true};
    const struct smr_totals totals = totals_of(self, &self->next);
    uint8_t value[WORLD_VALUE_BYTES_MAX];
    uint8_t image[sizeof self->image];
    sorted_begin(self->sorted, totals.pairs, totals.bytes);
    for (unsigned i = 0; i < self->keys; i++) {
        const uint32_t versions[] = {self->saved.versions[i], self->next.versions[i]};
        const struct span key = world_key(i, keys[i]);
        changes.had_none &= expiry_of(versions[0]) == 0;
        if (versions[0] != versions[1])
            sorted_put(self->sorted, key, world_value(versions[1], value));
        for (int k = 0; k < 2 && expiry_of(versions[0]) != expiry_of(versions[1]); k++)
            if (expiry_of(versions[k]) != 0)
                entries[changes.count++] =
                    (struct smr_expiry_change){{expiry_of(versions[k]), key}, k == 1};
    }
    wire_put_u64(image, self->image + 1);
    return note_saved(self, sorted_commit(self->sorted, &changes, span_of(image, sizeof image)));
}

static void draw_snapshot(struct world *self)
{
    const uint32_t mask = world_below(self, 2) == 0 ? UINT32_MAX : ~1U; /* the second has no TTLs */
    for (unsigned i = 0; i < self->keys; i++)
        self->snapshot.versions[i] =
            world_below(self, 4) == 0 ? 0 : world_draw_version(self) & mask;
}

/* A merge may take a step amid the puts, as on the checkpointer's thread. */
enum wire_error world_fetch(struct world *self)
{
    const struct span mark = sorted_newest(self->sorted)->facts.mark;
    unsigned done = mark.size == 0 ? 0 : wire_get_u32(mark.data);
    uint8_t key[WIRE_KEY_BYTES_MAX];
    uint8_t value[WORLD_VALUE_BYTES_MAX];
    uint8_t number[sizeof self->image];
    if (done == self->keys) {
        self->next = self->snapshot;
        wire_put_u64(number, self->image + 1);
        return note_saved(self, sorted_install(self->sorted, span_of(number, sizeof number)));
    }
    const bool afresh = done == 0 || world_below(self, 20) == 0;
    const struct model before = self->snapshot;
    if (afresh)
        draw_snapshot(self);
    done = afresh ? 0 : done;
    sorted_stage(self->sorted, afresh);
    for (unsigned left = 1 + world_below(self, self->keys / 2); left > 0 && done < self->keys;
         left--, done++) {
        if (self->snapshot.versions[done] != 0)
            sorted_put(self->sorted, world_key(done, key),
                       world_value(self->snapshot.versions[done], value));
        if (world_below(self, 50) == 0)
            world_step(self);
    }
    wire_put_u32(number, done);
    const enum wire_error error = sorted_stage_commit(self->sorted, span_of(number, sizeof done));
    if (error != WIRE_OK)
        self->snapshot = before;
    return error;
}

enum wire_error world_step(struct world *self)
{
    sorted_take_waste(self->sorted, &self->waste);
    return sorted_step(self->sorted);
}

void world_settle(struct world *self)
{
    for (int steps = 0; world_step(self) == WIRE_OK; steps++)
        REQUIRE(steps < STEPS_MAX);
}

/* Scattered keys or a range; a few or all are deleted. */
static void draw_changes(struct world *self)
{
    const bool is_range = world_below(self, 3) == 0;
    const unsigned every = is_range ? 1 : 2 + world_below(self, 30);
    const unsigned from = is_range ? world_below(self, self->keys) : 0;
    const unsigned end = is_range ? from + world_below(self, self->keys - from + 1) : self->keys;
    const unsigned deletes = (unsigned[]){0, 0, 0, 10, 30, 100}[world_below(self, 6)];
    for (unsigned i = from; i < end; i++)
        if (world_below(self, every) == 0)
            self->next.versions[i] =
                world_below(self, 100) < deletes ? 0 : world_draw_version(self);
}

static void open_or_close_view(struct world *self)
{
    if (self->view != NULL) {
        world_assert(self, self->view, &self->viewed);
        close_view(self);
        return;
    }
    self->view = sorted_newest(self->sorted);
    self->viewed = self->saved;
    atomic_fetch_add(&self->view->readers, 1);
}

/* As after many scans of these keys. */
static void ask_for_range(struct world *self)
{
    uint8_t key[WIRE_KEY_BYTES_MAX];
    const unsigned from = world_below(self, self->keys);
    sorted_key_set(&self->waste.from, world_key(from, key));
    sorted_key_set(&self->waste.to, world_key(from + world_below(self, self->keys / 3), key));
}

void world_act(struct world *self)
{
    const unsigned kind = world_below(self, 40);
    enum wire_error error = WIRE_OK;
    if (kind < 16) {
        draw_changes(self);
        error = world_save(self);
    } else if (kind < 26) {
        for (unsigned steps = world_below(self, 6); steps > 0 && error != WIRE_DAMAGED; steps--)
            error = world_step(self);
    } else if (kind < 31) {
        error = world_fetch(self);
    } else if (kind < 35) {
        ask_for_range(self);
        self->waste.seeks.count *= kind == 31 ? 100 : 1;
    } else if (kind < 37) {
        open_or_close_view(self);
    } else if (kind == 37) {
        error = world_below(self, 4) == 0 ? sorted_unstage(self->sorted) : WIRE_OK;
    } else if (kind == 38) {
        sorted_lose_expiries(self->sorted);
    } else {
        world_restart(self);
    }
    REQUIRE(error != WIRE_DAMAGED && self->disk->damaged[SORTED_PAIRS] == 0);
    const unsigned from = world_below(self, self->keys);
    const struct sorted_walk walk = {.after = kind % 2 == 0, .reverse = from % 2 == 0};
    REQUIRE(world_check_scan(self, sorted_newest(self->sorted), &self->saved, from, walk, 3));
}
