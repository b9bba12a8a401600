#include "actors/storage/tree/run_filter.h"

#include <stdatomic.h>

#include "actors/storage/lmdb/runs.h"
#include "wire/base/buf.h"

/* With 22,000 keys in a run, one key in 4,000 that is not in the run passes its filter. */
enum { CELL_BITS = 20, CELLS = 1 << CELL_BITS, PROBES = 3 };

struct run_filter {
    _Atomic uint64_t used; /* the bits that some cell has */
    _Atomic uint64_t cells[CELLS];
};

struct run_filter *run_filter_new(void)
{
    return wire_calloc(1, sizeof(struct run_filter));
}

static size_t cell_of(uint64_t key_hash, int probe)
{
    return (key_hash >> (probe * CELL_BITS)) % CELLS;
}

static uint64_t read_cell(const struct run_filter *self, size_t cell)
{
    return atomic_load_explicit(&self->cells[cell], memory_order_relaxed);
}

static void write_cell(struct run_filter *self, size_t cell, uint64_t runs)
{
    atomic_store_explicit(&self->cells[cell], runs, memory_order_relaxed);
}

void run_filter_clear(struct run_filter *self, uint32_t run)
{
    if ((self->used & runs_bit(run)) == 0)
        return;
    self->used &= ~runs_bit(run);
    for (size_t cell = 0; cell < CELLS; cell++)
        if ((read_cell(self, cell) & runs_bit(run)) != 0)
            write_cell(self, cell, read_cell(self, cell) & ~runs_bit(run));
}

void run_filter_add(struct run_filter *self, uint32_t run, uint64_t key_hash)
{
    self->used |= runs_bit(run);
    for (int probe = 0; probe < PROBES; probe++) {
        size_t cell = cell_of(key_hash, probe);
        write_cell(self, cell, read_cell(self, cell) | runs_bit(run));
    }
}

uint64_t run_filter_find(const struct run_filter *self, uint64_t key_hash)
{
    uint64_t runs = RUNS_ANY;
    for (int probe = 0; probe < PROBES; probe++)
        runs &= read_cell(self, cell_of(key_hash, probe));
    return runs;
}
