#include "client/redis/script_texts.h"

#include <czmq.h>

#include "client/redis/kinds.h"

struct text {
    char sha[SCRIPT_SHA_BYTES]; /* of it */
    struct buf *bytes;          /* the text */
    uint64_t used;              /* when it was, as turns count */
};

struct script_texts {
    struct text all[SCRIPTS_MAX]; /* in any order */
    size_t count;                 /* how many */
    size_t bytes;                 /* of them */
    uint64_t turn;                /* the last one */
};

void script_sha(struct span text, char sha[SCRIPT_SHA_BYTES])
{
    zdigest_t *digest = zdigest_new();
    if (digest == NULL)
        abort();
    if (text.size > 0)
        zdigest_update(digest, text.data, text.size);
    const byte *bytes = zdigest_data(digest);
    for (size_t i = 0; i < zdigest_size(digest); i++)
        snprintf(sha + 2 * i, 3, "%02x", bytes[i]);
    zdigest_destroy(&digest);
}

bool script_texts_loads(const struct statement *said)
{
    return said->count == 3 && kind_word_is(said->words[0], "script") &&
           kind_word_is(said->words[1], "load");
}

struct script_texts *script_texts_new(void)
{
    return wire_calloc(1, sizeof(struct script_texts));
}

static void forget(struct script_texts *self, struct text *text)
{
    self->bytes -= text->bytes->size;
    buf_unref(&text->bytes);
    *text = self->all[--self->count];
}

void script_texts_clear(struct script_texts *self)
{
    while (self->count > 0)
        forget(self, &self->all[0]);
}

void script_texts_free(struct script_texts **self)
{
    script_texts_clear(*self);
    free(*self);
    *self = NULL;
}

/* NULL: it is not known. */
static struct text *find(struct script_texts *self, struct span sha)
{
    for (size_t i = 0; i < self->count; i++)
        if (kind_word_is(sha, self->all[i].sha))
            return &self->all[i];
    return NULL;
}

bool script_texts_has(struct script_texts *self, struct span sha)
{
    return find(self, sha) != NULL;
}

static void make_room(struct script_texts *self, size_t bytes)
{
    while (self->count == SCRIPTS_MAX ||
           (self->count > 0 && self->bytes + bytes > SCRIPTS_BYTES_MAX)) {
        struct text *oldest = &self->all[0];
        for (size_t i = 1; i < self->count; i++)
            if (self->all[i].used < oldest->used)
                oldest = &self->all[i];
        forget(self, oldest);
    }
}

static void add(struct script_texts *self, struct span bytes)
{
    char sha[SCRIPT_SHA_BYTES];
    script_sha(bytes, sha);
    struct text *text = find(self, span_text(sha));
    if (text == NULL) {
        make_room(self, bytes.size);
        text = &self->all[self->count++];
        text->bytes = buf_copy(bytes);
        memcpy(text->sha, sha, sizeof sha);
        self->bytes += bytes.size;
    }
    text->used = ++self->turn;
}

/* The kind that takes a text where this one takes a SHA-1; NULL: it takes a text itself. */
static const struct kind *with_text(const struct kind *kind)
{
    return kind_word_is(span_text(kind->name), "evalsha")      ? kind_find(span_text("eval"))
           : kind_word_is(span_text(kind->name), "evalsha_ro") ? kind_find(span_text("eval_ro"))
                                                               : NULL;
}

bool script_texts_take(struct script_texts *self, struct statement **said_p)
{
    struct statement *said = *said_p;
    const struct kind *kind = with_text(said->kind);
    if (kind == NULL) {
        add(self, said->words[script_texts_loads(said) ? 2 : 1]);
        return true;
    }
    struct text *text = find(self, said->words[1]);
    if (text == NULL)
        return false;
    text->used = ++self->turn;
    said->words[0] = span_text(kind->name);
    said->words[1] = buf_span(text->bytes);
    *said_p = statement_of(kind, said->words, said->count);
    statement_enter(*said_p, said->database);
    statement_free(&said);
    return true;
}
