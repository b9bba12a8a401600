#include "server/machine/kv_contenders.h"

#include <stdlib.h>
#include "wire/base/hash.h"
#include "wire/base/limits.h"

enum {
    NEAR_MAX = 32,     /* a call waits only behind so few contenders ... */
    WAITING_MAX = 256, /* ... and while so few calls wait in all: each takes a place in the API */
    WAIT_MS = 250,     /* it is answered by the first batch after this time */
    RETURN_MS = 400,   /* a client may take so long to ask again */
    PAUSE_MS_MAX = 1000,
    TEND_MS = 50,
};

struct kv_contender {
    struct kv_contender *next; /* in its bucket */
    uint64_t key_hash, ticket;
    uint64_t joined_ms;    /* when it first asked, ... */
    uint64_t joined_ahead; /* ... and how many were ahead of it then */
    uint64_t answer_ms;    /* its call waits until then; 0: it does not wait */
    uint64_t until_ms;     /* then it is dropped */
    bool is_granted;       /* it was told that it has the turn */
    bool is_bypassed;      /* as in its answers */
    bool has_left;         /* it stays only so that its waiting call does not join anew */
};

static void set_answer_time(struct kv_contenders *self, struct kv_contender *one, uint64_t time_ms)
{
    self->waiting += (size_t)(time_ms != 0) - (size_t)(one->answer_ms != 0);
    one->answer_ms = time_ms;
}

static void drop(struct kv_contenders *self, struct kv_contender **link)
{
    struct kv_contender *one = *link;
    self->changes += self->waiting > 0;
    set_answer_time(self, one, 0);
    self->count--;
    *link = one->next;
    free(one);
}

/* Returns the link to the contender, or the last link of its bucket. */
static struct kv_contender **find(struct kv_contenders *self, const struct wire_turn *turn,
                                  uint64_t now_ms, uint64_t *ahead)
{
    const uint64_t hash = wire_hash(turn->key);
    struct kv_contender **link = &self->buckets[hash % KV_CONTENDER_BUCKETS];
    *ahead = 0;
    while (*link != NULL && ((*link)->key_hash != hash || (*link)->ticket != turn->ticket)) {
        if ((*link)->until_ms <= now_ms) {
            drop(self, link);
        } else {
            *ahead += (*link)->key_hash == hash && !(*link)->has_left;
            link = &(*link)->next;
        }
    }
    return link;
}

/* Half of the time that the rest of the queue would take at its pace so far. */
static uint64_t pause_of(const struct kv_contender *own, uint64_t ahead, uint64_t now_ms)
{
    const uint64_t waited_ms = now_ms > own->joined_ms ? now_ms - own->joined_ms : 0;
    const uint64_t served = own->joined_ahead - ahead;
    const uint64_t pause_ms = served < 4 ? waited_ms + ahead / 4 : ahead * waited_ms / served / 2;
    return pause_ms < PAUSE_MS_MAX ? pause_ms + 1 : PAUSE_MS_MAX;
}

bool kv_contenders_ask(struct kv_contenders *self, const struct wire_turn *turn, uint64_t now_ms,
                       struct wire_turn_answer *answer)
{
    uint64_t ahead;
    struct kv_contender **link = find(self, turn, now_ms, &ahead), *own = *link;
    *answer = (struct wire_turn_answer){.is_granted = ahead == 0};
    if (turn->hold_ms == 0 && own != NULL && own->answer_ms != 0 && !own->has_left) {
        own->has_left = true;
        self->changes++;
        return true;
    }
    if (turn->hold_ms == 0 || (own != NULL && own->has_left) ||
        (own == NULL && self->count == WIRE_CONTENDERS_MAX)) {
        answer->pause_ms = own == NULL ? PAUSE_MS_MAX : 0;
        if (own != NULL)
            drop(self, link);
        return true;
    }
    if (own == NULL) {
        own = *link = wire_alloc(sizeof *own);
        *own = (struct kv_contender){.key_hash = wire_hash(turn->key),
                                     .ticket = turn->ticket,
                                     .joined_ms = now_ms,
                                     .joined_ahead = ahead};
        self->count++;
    }
    if (own->answer_ms == 0 && ahead <= NEAR_MAX && self->waiting < WAITING_MAX)
        set_answer_time(self, own, now_ms + WAIT_MS);
    if (ahead > 0 && now_ms < own->answer_ms) {
        own->until_ms = own->answer_ms + WIRE_LOG_TIME_STEP_MS_MAX;
        return false;
    }
    own->is_granted = answer->is_granted;
    answer->is_bypassed = own->is_bypassed;
    answer->pause_ms = own->answer_ms == 0 ? pause_of(own, ahead, now_ms) : 0;
    own->until_ms = now_ms + (ahead == 0 ? turn->hold_ms : answer->pause_ms + RETURN_MS);
    set_answer_time(self, own, 0);
    return true;
}

bool kv_contenders_delay(struct kv_contenders *self, const struct wire_turn *turn, uint64_t now_ms)
{
    uint64_t ahead;
    const struct kv_contender *own = *find(self, turn, now_ms, &ahead);
    return own != NULL && !own->has_left && ahead > 0 && now_ms < own->answer_ms;
}

/* Returns the link to the key's first contender, or the last link of its bucket. */
static struct kv_contender **find_first(struct kv_contenders *self, struct span key)
{
    const uint64_t hash = wire_hash(key);
    struct kv_contender **link = &self->buckets[hash % KV_CONTENDER_BUCKETS];
    while (*link != NULL && (*link)->key_hash != hash)
        link = &(*link)->next;
    return link;
}

/* The founder of a queue keeps its turn: the commit may be from before the queue. */
static void pass_turn(struct kv_contenders *self, struct span key)
{
    struct kv_contender **link = find_first(self, key);
    if (*link != NULL && (*link)->joined_ahead > 0 && (*link)->is_granted)
        drop(self, link);
}

void kv_contenders_note_commit(struct kv_contenders *self, const struct wire_check *part)
{
    for (size_t i = 0; part->guard_count > 0 && i < part->effect_count; i++)
        if (wire_effect_changes(part->effects[i].kind))
            pass_turn(self, part->effects[i].key);
}

void kv_contenders_note_write(struct kv_contenders *self, struct span key)
{
    struct kv_contender *first = *find_first(self, key);
    if (first != NULL)
        first->is_bypassed |= first->is_granted;
}

static bool has_guard(const struct wire_check *check, struct span key)
{
    for (size_t i = 0; i < check->guard_count; i++)
        if (check->guards[i].kind == WIRE_GUARD_RANGE || span_equal(check->guards[i].key, key))
            return true;
    return false;
}

void kv_contenders_note_writes(struct kv_contenders *self, const struct wire_check *check)
{
    for (size_t i = 0; i < check->effect_count; i++) {
        const struct span key = check->effects[i].key;
        if (wire_effect_changes(check->effects[i].kind) && *find_first(self, key) != NULL &&
            !has_guard(check, key))
            kv_contenders_note_write(self, key);
    }
}

bool kv_contenders_have(const struct kv_contenders *self, struct span key, uint64_t now_ms)
{
    const uint64_t hash = wire_hash(key);
    const struct kv_contender *one = self->buckets[hash % KV_CONTENDER_BUCKETS];
    while (one != NULL && (one->key_hash != hash || one->until_ms <= now_ms))
        one = one->next;
    return one != NULL;
}

void kv_contenders_tend(struct kv_contenders *self, uint64_t now_ms)
{
    if (self->count == 0 || now_ms - self->tended_ms < TEND_MS)
        return;
    self->tended_ms = now_ms;
    self->changes += self->waiting > 0;
    for (size_t i = 0; i < KV_CONTENDER_BUCKETS; i++) {
        for (struct kv_contender **link = &self->buckets[i]; *link != NULL;) {
            if ((*link)->until_ms <= now_ms)
                drop(self, link);
            else
                link = &(*link)->next;
        }
    }
}
