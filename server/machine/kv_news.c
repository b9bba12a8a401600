#include "server/machine/kv_news.h"

/* An answer while it fills. */
struct page {
    struct kv_store *store;               /* what it tells of */
    const struct wire_question *question; /* what was asked for */
    const struct kv_topic *topic;         /* the index of its changes; NULL: there is none */
    struct wire_writer *answer;           /* events so far */
    struct wire_progress progress;        /* of a watcher that has taken them */
    uint8_t cursor[WIRE_KEY_BYTES_MAX];   /* the last key that was listed */
    size_t looked;                        /* bytes of changes that were passed over */
    uint64_t scanned_max; /* the list ends once the store's scanned_bytes exceed it */
    size_t pairs;         /* listed here */
};

bool kv_news_await_deal(const struct kv_store *store, struct wire_topic topic, uint64_t time_ms)
{
    const struct kv_prepared *prepared;
    struct kv_prepared_key key;
    TAILQ_FOREACH(prepared, &store->deals.kept, link)
    {
        struct wire_reader keys = wire_reader_of(prepared->keys);
        while (prepared->since_ms <= time_ms && kv_prepared_next(&keys, &key))
            if (kv_prepared_changes(&key) && wire_topic_has(topic, key.key))
                return true;
    }
    return false;
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Skips a key that is not listed yet: the list will have its newest value. */
static bool is_wanted(const struct wire_question *question, struct span key)
{
    return wire_topic_has(question->topic, key) &&
           (question->progress.listed || span_compare(key, question->progress.cursor) <= 0);
}

/* Returns the first change from that number on that the watcher wants, or the history's `next`. */
static uint64_t next_wanted(struct page *page, uint64_t number)
{
    const struct kv_history *history = &page->store->history;
    for (;; number++) {
        if (page->topic != NULL && number >= page->topic->since)
            number = kv_topic_seek(page->topic, number);
        if (number >= history->next)
            return history->next;
        const struct kv_change *change = kv_history_at(history, number);
        if (change->kind != KV_CHANGE_RENEWED && is_wanted(page->question, kv_change_key(change)))
            return number;
        page->looked += sizeof *change + change->key_size;
    }
}

/* Returns false if the watcher wants the value, and the history has dropped it. */
static bool add_change(struct page *page, uint64_t number, bool continues)
{
    const struct kv_history *history = &page->store->history;
    const struct kv_change *change = kv_history_at(history, number);
    struct wire_event event = {.kind = (enum wire_event_kind)change->kind,
                               .key = kv_change_key(change),
                               .version = change->version,
                               .life = kv_life_left(change->expiry, page->store->asked_ms),
                               .continues = continues,
                               .behind = change->behind};
    if (event.kind == WIRE_EVENT_PUT && !page->question->keys_only) {
        if (number < history->first_value)
            return false;
        event.value = kv_value_of(span_of(change->stored, change->stored_size));
    }
    wire_event_add(&event, page->answer);
    return true;
}

/* A page ends between two commands. Only a command that changes more than any command can carry is
 * cut, such as one that gives many large pairs another life. */
static bool is_full(const struct page *page, bool amid_command)
{
    size_t slack = amid_command ? WIRE_LARGE_COMMAND_BYTES_MAX : 0;
    return page->answer->size >= (size_t)WIRE_WATCH_PAGE_BYTES + slack;
}

static enum wire_watch_outcome add_changes(struct page *page, uint64_t from)
{
    const struct kv_history *history = &page->store->history;
    bool continues = false;
    for (uint64_t number = next_wanted(page, from); number < history->next;) {
        if (is_full(page, continues)) {
            page->progress.place = kv_history_before(history, number);
            return WIRE_WATCH_MORE;
        }
        uint64_t next = next_wanted(page, number + 1);
        continues = next < history->next && kv_history_at(history, next)->behind.position ==
                                                kv_history_at(history, number)->behind.position;
        if (!add_change(page, number, continues))
            return WIRE_WATCH_CUT;
        number = next;
    }
    return WIRE_WATCH_CURRENT;
}

/* The state has every change that any watcher was told. So a place later than the present either
 * has the present's hash, since only slots without changes lie between, or belongs to another
 * log. */
static enum wire_watch_outcome tell_changes(struct page *page)
{
    const struct kv_history *history = &page->store->history;
    const struct wire_progress *asked = &page->question->progress;
    uint64_t number;
    if (asked->place.position == 0 || (!asked->listed && asked->cursor.size == 0))
        return WIRE_WATCH_CURRENT;
    if (kv_history_is_parted(history, asked->place, page->question->topic,
                             page->store->share.now.tags))
        return WIRE_WATCH_CUT;
    if (wire_place_less(history->end, asked->place))
        return asked->place.hash == history->end.hash ? WIRE_WATCH_CURRENT : WIRE_WATCH_CUT;
    if (!kv_history_find(history, asked->place, &number))
        return WIRE_WATCH_CUT;
    return add_changes(page, number);
}

/* --- the list --------------------------------------------------------------------------------- */

static bool add_pair(void *context, struct span key, struct span stored)
{
    struct page *page = context;
    struct kv_head head;
    if (page->pairs > 0 && (is_full(page, false) || page->pairs == WIRE_SCAN_PAGE_COUNT ||
                            page->store->scanned_bytes > page->scanned_max)) {
        page->progress.listed = false;
        return false;
    }
    if (kv_share_hides(&page->store->share, key)) {
        page->looked += key.size + stored.size;
        return true;
    }
    struct wire_event event = {.kind = WIRE_EVENT_PAIR, .key = key};
    event.value = kv_value_read(stored, &head);
    event.version = head.version;
    event.life = kv_life_left(head.expiry, page->store->asked_ms);
    if (page->question->keys_only) {
        page->looked += event.value.size;
        event.value = span_of(NULL, 0);
    }
    wire_event_add(&event, page->answer);
    page->progress.cursor = span_of(memcpy(page->cursor, key.data, key.size), key.size);
    page->pairs++;
    return true;
}

/* Pairs that have expired are listed until they are swept: then EXPIRED follows a pair that the
 * watcher knows. */
static enum wire_watch_outcome tell_pairs(struct page *page)
{
    const struct wire_question *question = page->question;
    struct span key = question->topic.key, cursor = question->progress.cursor;
    uint8_t last[WIRE_KEY_BYTES_MAX];
    memset(last, 0xff, sizeof last);
    if (key.size > 0)
        memcpy(last, key.data, key.size);
    page->progress.listed = true;
    page->scanned_max = page->store->scanned_bytes + KV_PAGE_READ_BYTES;
    if (!page->store->share.owns_none) /* else it would pass over all copies */
        kv_store_walk(page->store, cursor.size > 0 ? cursor : key, cursor.size > 0,
                      question->topic.is_prefix ? span_of(last, sizeof last) : key, add_pair, page);
    if (!page->progress.listed)
        return WIRE_WATCH_MORE;
    page->progress.cursor = span_of(NULL, 0);
    return WIRE_WATCH_CURRENT;
}

size_t kv_news_answer(struct kv_store *store, const struct kv_topics *topics,
                      const struct wire_question *question, struct wire_writer *answer)
{
    assert(answer->size == 0);
    struct page page = {.store = store,
                        .question = question,
                        .topic = kv_topics_find(topics, question->topic),
                        .answer = answer,
                        .progress = question->progress};
    page.progress.place = store->history.end;
    enum wire_watch_outcome outcome = tell_changes(&page);
    if (outcome == WIRE_WATCH_CURRENT && !question->progress.listed)
        outcome = is_full(&page, false) ? WIRE_WATCH_MORE : tell_pairs(&page);
    if (outcome == WIRE_WATCH_CUT) {
        wire_writer_clear(answer);
        page.progress = (struct wire_progress){0};
    }
    wire_news_end(outcome, &page.progress, answer);
    assert(answer->size <= WIRE_RESULT_BYTES_MAX);
    return page.looked + answer->size;
}
