#include "server/store/kv_deals.h"

#include <assert.h>
#include <stdlib.h>
#include "wire/auth/prefix.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"
#include "wire/log/feature.h"

enum { KEY_VALUES = 6, PREPARED_VALUES = 5, SHOWN_KEY_BYTES = 24 };

/* An entry of the lock table: the locks on one key. */
struct kv_prepared_use {
    RB_ENTRY(kv_prepared_use) link;        /* in kv_deals.uses */
    struct span key;                       /* points into bytes */
    size_t uses;                           /* locks, one for each guard and effect */
    size_t alone;                          /* how many of them are exclusive */
    size_t writes;                         /* how many of those change the pair */
    const struct kv_prepared *reservation; /* of the key, or NULL */
    uint8_t bytes[];                       /* the key */
};

static int use_compare(const struct kv_prepared_use *a, const struct kv_prepared_use *b)
{
    return span_compare(a->key, b->key);
}

RB_PROTOTYPE(kv_prepared_uses, kv_prepared_use, link, use_compare)
RB_GENERATE(kv_prepared_uses, kv_prepared_use, link, use_compare)

void kv_deals_init(struct kv_deals *self)
{
    *self = (struct kv_deals){0};
    TAILQ_INIT(&self->open);
    TAILQ_INIT(&self->kept);
    RB_INIT(&self->uses);
    kv_lock_queue_init(&self->lock_queue);
}

/* --- the lock table --------------------------------------------------------------------------- */

/* The tree's macros take no const root, although a search changes nothing. */
static struct kv_prepared_use *find_use(const struct kv_deals *self, struct span key)
{
    struct kv_prepared_use probe = {.key = key};
    return RB_FIND(kv_prepared_uses, (struct kv_prepared_uses *)&self->uses, &probe);
}

bool kv_deals_is_kept(const struct kv_deals *self, struct span key, bool changes)
{
    for (size_t i = 0; changes && i < self->range_count; i++)
        if (wire_bounds_have(&self->ranges[i], key))
            return true;
    const struct kv_prepared_use *use = find_use(self, key);
    return use != NULL && (changes || use->alone > 0);
}

bool kv_deals_will_change(const struct kv_deals *self, struct span key)
{
    const struct kv_prepared_use *use = find_use(self, key);
    return use != NULL && use->writes > 0;
}

bool kv_deals_name_key(const struct kv_deals *self, struct span key)
{
    return find_use(self, key) != NULL;
}

const struct kv_prepared *kv_deals_reservation(const struct kv_deals *self, struct span key)
{
    const struct kv_prepared_use *use = find_use(self, key);
    return use == NULL ? NULL : use->reservation;
}

bool kv_deals_seek(const struct kv_deals *self, struct span *key, bool is_behind, struct span last)
{
    struct kv_prepared_use probe = {.key = *key};
    struct kv_prepared_use *use =
        RB_NFIND(kv_prepared_uses, (struct kv_prepared_uses *)&self->uses, &probe);
    for (; use != NULL && span_compare(use->key, last) <= 0;
         use = RB_NEXT(kv_prepared_uses, NULL, use)) {
        if (use->alone == 0 || (is_behind && span_equal(use->key, *key)))
            continue;
        *key = use->key;
        return true;
    }
    return false;
}

static void add_range(struct kv_deals *self, const struct kv_prepared_key *key)
{
    self->ranges = wire_realloc(self->ranges, (self->range_count + 1) * sizeof *self->ranges);
    self->ranges[self->range_count++] = (struct wire_bounds){.from = key->key, .to = key->value};
}

static void drop_range(struct kv_deals *self, const struct kv_prepared_key *key)
{
    size_t at = 0;
    while (at < self->range_count && self->ranges[at].from.data != key->key.data)
        at++;
    assert(at < self->range_count);
    self->ranges[at] = self->ranges[--self->range_count];
}

static void add_use(struct kv_deals *self, const struct kv_prepared *part,
                    const struct kv_prepared_key *key)
{
    struct kv_prepared_use *use = find_use(self, key->key);
    if (use == NULL) {
        use = wire_calloc(1, sizeof *use + key->key.size);
        memcpy(use->bytes, key->key.data, key->key.size);
        use->key = span_of(use->bytes, key->key.size);
        RB_INSERT(kv_prepared_uses, &self->uses, use);
    }
    if (key->use == KV_USE_RESERVES)
        use->reservation = part;
    use->uses++;
    use->alone += key->use != KV_USE_READS;
    use->writes += kv_prepared_changes(key);
}

static void drop_use(struct kv_deals *self, const struct kv_prepared_key *key)
{
    struct kv_prepared_use *use = find_use(self, key->key);
    assert(use != NULL && use->uses > 0);
    use->alone -= key->use != KV_USE_READS;
    use->writes -= kv_prepared_changes(key);
    if (key->use == KV_USE_RESERVES)
        use->reservation = NULL;
    if (--use->uses > 0)
        return;
    RB_REMOVE(kv_prepared_uses, &self->uses, use);
    free(use);
}

/* --- prepared parts --------------------------------------------------------------------------- */

void kv_prepared_add(const struct kv_prepared_key *key, struct wire_writer *keys)
{
    wire_write_array(keys, KEY_VALUES);
    wire_write_uint(keys, key->use);
    wire_write_bin(keys, key->key);
    wire_write_bin(keys, key->value);
    wire_write_uint(keys, key->head.version);
    wire_write_uint(keys, key->head.expiry);
    wire_write_uint(keys, key->life);
}

bool kv_prepared_next(struct wire_reader *keys, struct kv_prepared_key *key)
{
    if (!wire_read_more(keys))
        return false;
    wire_read_array_of(keys, KEY_VALUES);
    key->use = (enum kv_use)wire_read_uint(keys, KV_USES - 1);
    key->key = wire_read_bin(keys, WIRE_KEY_BYTES_MAX);
    key->value = wire_read_bin(keys, (size_t)WIRE_VALUE_BYTES_MAX);
    key->head.version = wire_read_uint(keys, UINT64_MAX);
    key->head.expiry = wire_read_uint(keys, UINT64_MAX);
    key->life = wire_read_uint(keys, WIRE_LIFE_MS_MAX);
    keys->bad = keys->bad || key->key.size == 0;
    return !keys->bad;
}

bool kv_deals_have_room(const struct kv_deals *self, size_t size, uint64_t features)
{
    assert(self->kept_count > 0 || self->kept_bytes == 0);
    size_t more = (features & WIRE_FEATURE_LARGE_PARTS) != 0 ? (size_t)WIRE_PART_BYTES_MAX : 0;
    return self->kept_count < WIRE_DEALS_KEPT_MAX &&
           self->kept_bytes + size <= (size_t)WIRE_DEALS_KEPT_BYTES_MAX + more;
}

void kv_deals_put(struct kv_deals *self, const struct wire_deal *deal, uint64_t now_ms,
                  struct span keys)
{
    struct kv_prepared *part = wire_alloc(sizeof *part + keys.size);
    struct kv_prepared_key key;
    *part = (struct kv_prepared){.deal = *deal, .since_ms = now_ms};
    memcpy(part->bytes, keys.data, keys.size);
    part->keys = span_of(part->bytes, keys.size);
    TAILQ_INSERT_TAIL(&self->kept, part, link);
    self->kept_count++;
    self->kept_bytes += keys.size;
    struct wire_reader in = wire_reader_of(part->keys);
    while (kv_prepared_next(&in, &key)) {
        if (kv_prepared_is_range(&key))
            add_range(self, &key);
        else
            add_use(self, part, &key);
    }
}

/* Searches from `part` towards the oldest one. */
static struct kv_prepared *find_last(struct kv_prepared *part, struct span key, bool must_change,
                                     struct kv_prepared_key *found)
{
    for (; part != NULL; part = TAILQ_PREV(part, kv_prepared_list, link)) {
        struct wire_reader in = wire_reader_of(part->keys);
        while (kv_prepared_next(&in, found))
            if (span_equal(found->key, key) && !kv_prepared_is_range(found) &&
                (!must_change || kv_prepared_changes(found)))
                return part;
    }
    return NULL;
}

const struct kv_prepared *kv_deals_last_locker(const struct kv_deals *self, struct span key)
{
    return find_last(TAILQ_LAST(&self->kept, kv_prepared_list), key, false,
                     &(struct kv_prepared_key){0});
}

bool kv_deals_last_change(const struct kv_deals *self, struct span key,
                          struct kv_prepared_key *change)
{
    return kv_deals_will_change(self, key) &&
           find_last(TAILQ_LAST(&self->kept, kv_prepared_list), key, true, change) != NULL;
}

static struct kv_prepared *find_earlier_writer(const struct kv_deals *self,
                                               const struct kv_prepared *part)
{
    struct wire_reader keys = wire_reader_of(part->keys);
    struct kv_prepared_key key, change;
    struct kv_prepared *earlier = NULL;
    while (earlier == NULL && kv_prepared_next(&keys, &key)) {
        const struct kv_prepared_use *use =
            kv_prepared_changes(&key) ? find_use(self, key.key) : NULL;
        if (use != NULL && use->writes > 1)
            earlier = find_last(TAILQ_PREV(part, kv_prepared_list, link), key.key, true, &change);
    }
    return earlier;
}

struct kv_prepared *kv_deals_first_to_commit(const struct kv_deals *self,
                                             const struct kv_prepared *part)
{
    struct kv_prepared *first = NULL;
    for (struct kv_prepared *at = find_earlier_writer(self, part); at != NULL;
         at = find_earlier_writer(self, at))
        first = at;
    return first;
}

struct kv_prepared *kv_deals_find(const struct kv_deals *self, const struct wire_deal *deal)
{
    struct kv_prepared *part;
    TAILQ_FOREACH(part, &self->kept, link)
    if (wire_deal_equal(&part->deal, deal))
        return part;
    return NULL;
}

static void drop_uses(struct kv_deals *self, const struct kv_prepared *part)
{
    struct kv_prepared_key key;
    struct wire_reader in = wire_reader_of(part->keys);
    while (kv_prepared_next(&in, &key))
        (kv_prepared_is_range(&key) ? drop_range : drop_use)(self, &key);
}

void kv_deals_end(struct kv_deals *self, struct kv_prepared *part)
{
    drop_uses(self, part);
    TAILQ_REMOVE(&self->kept, part, link);
    self->kept_count--;
    self->kept_bytes -= part->keys.size;
    self->turns++;
    free(part);
}

/* --- open transactions ------------------------------------------------------------------------ */

/* Searches from the oldest: transactions are mostly looked up and forgotten in that order. */
static struct kv_open *find_open(const struct kv_deals *self, uint64_t reign, uint64_t number)
{
    struct kv_open *open;
    TAILQ_FOREACH(open, &self->open, link)
    if (open->deal.reign == reign && open->deal.number == number)
        return open;
    return NULL;
}

void kv_deals_open(struct kv_deals *self, const struct wire_deal *deal,
                   const struct wire_partitions *partitions)
{
    struct kv_open *open = wire_alloc(sizeof *open);
    *open = (struct kv_open){.deal = *deal, .partitions = *partitions};
    TAILQ_INSERT_TAIL(&self->open, open, link);
    self->open_count++;
}

bool kv_deals_is_open(const struct kv_deals *self, uint64_t reign, uint64_t number)
{
    return find_open(self, reign, number) != NULL;
}

uint64_t kv_deals_open_members(const struct kv_deals *self, const struct wire_deal *reservation)
{
    const struct kv_open *open;
    uint64_t members = 0;
    TAILQ_FOREACH(open, &self->open, link)
    {
        uint64_t index = open->deal.number - reservation->number;
        if (open->deal.reign == reservation->reign && index <= WIRE_MEMBERS_MAX)
            members |= UINT64_C(1) << index;
    }
    return members;
}

bool kv_deals_forget(struct kv_deals *self, uint64_t reign, uint64_t number)
{
    struct kv_open *open = find_open(self, reign, number);
    if (open == NULL)
        return false;
    TAILQ_REMOVE(&self->open, open, link);
    self->open_count--;
    free(open);
    return true;
}

void kv_deals_clear(struct kv_deals *self)
{
    uint64_t turns = self->turns;
    for (struct kv_prepared *part = TAILQ_FIRST(&self->kept), *next; part != NULL; part = next) {
        next = TAILQ_NEXT(part, link);
        drop_uses(self, part);
        free(part);
    }
    for (struct kv_open *open = TAILQ_FIRST(&self->open), *next; open != NULL; open = next) {
        next = TAILQ_NEXT(open, link);
        free(open);
    }
    free(self->ranges);
    kv_lock_queue_clear(&self->lock_queue);
    kv_deals_init(self);
    self->turns = turns;
}

/* --- figures ---------------------------------------------------------------------------------- */

/* A key that a part both guards and changes counts once. Counts at most 128. */
static size_t count_keys(const struct kv_prepared *part)
{
    struct wire_reader in = wire_reader_of(part->keys);
    struct kv_prepared_key key;
    struct kv_lock_request all = {0};
    while (all.count < sizeof all.keys / sizeof all.keys[0] && kv_prepared_next(&in, &key))
        kv_lock_request_add(&all, key.key, false);
    return all.count;
}

/* Writes the beginning of the part's first key, with `?` for each unprintable byte. */
static void show_key(const struct kv_prepared *part, char text[SHOWN_KEY_BYTES + 1])
{
    struct wire_reader in = wire_reader_of(part->keys);
    struct kv_prepared_key key = {0};
    size_t size = 0;
    kv_prepared_next(&in, &key);
    for (; size < key.key.size && size < SHOWN_KEY_BYTES; size++)
        text[size] =
            (char)(key.key.data[size] >= ' ' && key.key.data[size] <= '~' ? key.key.data[size]
                                                                          : '?');
    text[size] = '\0';
}

void kv_deals_figures(const struct kv_deals *self, uint64_t now_ms, struct wire_writer *out)
{
    const struct kv_prepared *oldest = TAILQ_FIRST(&self->kept), *part;
    char key[SHOWN_KEY_BYTES + 1];
    size_t keys = 0;
    wire_figure_number(out, "deals.open", self->open_count);
    wire_figure_number(out, "deals.kept", self->kept_count);
    wire_figure_number(out, "deals.in_line", self->lock_queue.count);
    wire_figure_number(out, "deals.oldest_ms", oldest == NULL ? 0 : now_ms - oldest->since_ms);
    if (oldest == NULL)
        return;
    TAILQ_FOREACH(part, &self->kept, link)
    {
        keys += part->deal.home == oldest->deal.home ? count_keys(part) : 0;
    }
    show_key(oldest, key);
    wire_figure_text(out, WIRE_PREFIX_HIDDEN_FIGURE, key);
    wire_figure_number(out, "deals.oldest_home", oldest->deal.home);
    wire_figure_number(out, "deals.oldest_home_keys", keys);
}

/* --- in a checkpoint -------------------------------------------------------------------------- */

/* [reign, open count, prepared count, open ..., prepared ..., lock queue, fences if any] */
void kv_deals_encode(const struct kv_deals *self, struct wire_writer *out)
{
    const struct kv_open *open;
    const struct kv_prepared *part;
    wire_write_array(out, 4 + (uint32_t)(self->open_count + self->kept_count) + self->has_fences);
    wire_write_uint(out, self->reign);
    wire_write_uint(out, self->open_count);
    wire_write_uint(out, self->kept_count);
    TAILQ_FOREACH(open, &self->open, link)
    {
        struct wire_known_deal deal = {.deal = open->deal, .partitions = open->partitions};
        wire_deals_add(out, &deal);
    }
    TAILQ_FOREACH(part, &self->kept, link)
    {
        wire_write_array(out, PREPARED_VALUES);
        wire_deal_write(&part->deal, out);
        wire_write_uint(out, part->since_ms);
        wire_write_bin(out, part->keys);
    }
    kv_lock_queue_encode(&self->lock_queue, out);
    if (self->has_fences)
        wire_fences_write(&self->fences, out);
}

uint64_t kv_deals_digest(const struct kv_deals *self, uint64_t digest)
{
    struct wire_writer all = {0};
    kv_deals_encode(self, &all);
    digest = wire_hash_seeded(wire_writer_span(&all), digest);
    wire_writer_free(&all);
    return digest;
}

static void decode_prepared(struct kv_deals *self, struct wire_reader *in)
{
    struct kv_prepared_key key;
    wire_read_array_of(in, PREPARED_VALUES);
    struct wire_deal deal = wire_deal_read(in);
    uint64_t since_ms = wire_read_uint(in, UINT64_MAX);
    struct span keys = wire_read_bin(in, (size_t)WIRE_DEALS_KEPT_BYTES_MAX + WIRE_PART_BYTES_MAX);
    struct wire_reader all = wire_reader_of(keys);
    while (kv_prepared_next(&all, &key))
        continue;
    in->bad = in->bad || wire_read_end(&all) != WIRE_OK;
    if (!in->bad)
        kv_deals_put(self, &deal, since_ms, keys);
}

bool kv_deals_decode(struct kv_deals *self, struct span bytes)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_known_deal deal;
    kv_deals_clear(self);
    if (bytes.size == 0)
        return true;
    uint32_t values = wire_read_array(&in);
    self->reign = wire_read_uint(&in, UINT64_MAX);
    uint64_t open = wire_read_uint(&in, WIRE_DEALS_OPEN_MAX);
    uint64_t prepared = wire_read_uint(&in, WIRE_DEALS_KEPT_MAX);
    for (uint64_t i = 0; i < open && wire_deals_next(&in, &deal); i++)
        kv_deals_open(self, &deal.deal, &deal.partitions);
    for (uint64_t i = 0; i < prepared && !in.bad; i++)
        decode_prepared(self, &in);
    kv_lock_queue_decode(&self->lock_queue, &in);
    if (values > 4 + open + prepared) {
        wire_fences_read(&in, &self->fences);
        self->has_fences = !wire_fences_are_none(&self->fences);
    }
    return wire_read_end(&in) == WIRE_OK && values == 4 + open + prepared + self->has_fences &&
           self->open_count == open && self->kept_count == prepared;
}
