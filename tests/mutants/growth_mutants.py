"""Mistakes in the expiry index, and in writes that do not read the old value."""

WRITE = "actors/storage/tree/expiry_write.c"
RUNS = "actors/storage/tree/expiry_runs.c"
STORE = "server/store/kv_store.c"
SWEEP = "server/machine/kv_sweep.c"
CHECK = "server/machine/kv_check.c"
KNOWN = "server/store/kv_known.c"
EXPIRING = "server/store/kv_expiring.c"

GROWTH_MUTANTS = [(f"growth: {name}", *rest) for name, *rest in [
    ("older programs get an expiry index", WRITE, "WIRE_RECORD_FORMAT_EXPIRIES", "0", "unit-expiries"),
    ("older programs get hashes of heads", "actors/storage/db/state_db_write.c", "WIRE_RECORD_FORMAT_EXPIRIES",
     "0", "unit-expiries"),
    ("key is indexed twice during a build", WRITE, "if (list->is_whole ||", "if (true ||", "unit-expiries"),
    ("merge keeps outdated entries", WRITE, "code == 0 && is_odd", "code == 0", "unit-expiries"),
    ("index outlives its state", WRITE, "delete_block(self, 0, 0);", "delete_block(self, 0, 1);", "unit-expiries"),
    ("missing block ends its run", RUNS, "code == MDB_NOTFOUND ? MDB_CORRUPTED : code", "code", "unit-expiries"),
    ("hash of a head omits the size", "actors/storage/records/state_record.c", "key, bytes.size", "key, 0",
     "unit-expiries"),
    ("second change forgets the saved expiry", STORE, "found->active->old_expiry", "found->expiry", "unit-kv"),
    ("failed checkpoint forgets the saved expiry", STORE, "active->old_expiry = change->old_expiry;",
     "active->old_expiry = 0;", "unit-kv"),
    ("refill takes outdated entries", SWEEP, " && !kv_store_is_unsaved(walk->store, entry.key)", "", "unit-kv"),
    ("refill omits unsaved keys", SWEEP, "add_unsaved(store, &store->active);", "", "unit-kv"),
    ("refill omits a key that kept its TTL", STORE, "expiry != 0 || found->expiry != 0", "expiry != found->expiry",
     "unit-kv"),
    ("table evicts unsaved keys", KNOWN, " || kv_known_change(self, entry) != NULL", "", "unit-kv"),
    ("table evicts busy keys", KNOWN, "entry->is_used = true;", "entry->is_used = false;", "unit-kv"),
    ("grown table hides changes from gets", KNOWN, "self->bucket_count++] = *low;",
     "self->bucket_count++] = (struct kv_bucket){0};", "unit-kv"),
    ("table outlives a snapshot", STORE, "    kv_known_clear(&self->known);\n", "", "unit-kv"),
    ("table misses a failed checkpoint", STORE,
     "kv_known_note(&self->known, kv_known_fingerprint(&self->known, change->key), active);", "", "unit-kv"),
    ("write changes a frozen record", STORE, "entry->epoch == self->known.epoch ? change : NULL", "change", "unit-kv"),
    ("renewal trusts an index that dropped keys", SWEEP, "return self->refill == KV_REFILL_DONE ? store->due.dropped",
     "return self->refill == KV_REFILL_DONE ? UINT64_MAX", "unit-kv"),
    ("renewal omits frozen keys", EXPIRING, "add_unsaved(page, store, &store->frozen, after);", "", "unit-kv"),
    ("renewal skips the rest of a full list", EXPIRING, "page->end = page->entries[page->count - 1];", "", "unit-kv"),
    ("page reads without a bound", STORE, " + KV_PAGE_READ_BYTES};", " + UINT32_MAX};", "unit-kv"),
    ("gathered reads wait for the next batch", "smr/applier/applier_reads.c", "self->has_gathered |= gathers;", "",
     "unit-smr"),
    ("sweeps outrun checkpoints", SWEEP, "waits = store->is_frozen", "waits = false", "unit-kv"),
    ("effect takes a guard's head for the value", CHECK, "(reads && before->lacks_value)", "false", "unit-kv"),
    ("renewal drops the value", CHECK, "look(store, effect->key, true, before);", "", "unit-kv"),
    ("leader waits for a caller after END", "smr/proposer/rounds.c", "command.kind == WIRE_CALL_PLAIN", "0",
     "unit-smr"),
]]
