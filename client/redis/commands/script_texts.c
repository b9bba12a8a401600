#include "client/redis/commands/script_texts.h"

#include <czmq.h>

#include "client/redis/commands/command.h"
#include "wire/base/random.h"

struct text {
    char sha[SCRIPT_SHA_BYTES]; /* of it */
    struct buf *bytes;          /* the text */
    uint64_t used;              /* when it was, as turns count */
    bool is_loaded;             /* SCRIPT LOAD brought it */
};

struct script_texts {
    struct text all[SCRIPTS_MAX]; /* in any order */
    size_t count;                 /* how many */
    size_t bytes;                 /* of them */
    uint64_t turn;                /* the last one */
    struct wire_random seeds;     /* for math.random */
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

void script_texts_resolve(struct statement *said)
{
    if (said->count == 3 && strcmp(said->command->name, "script") == 0 &&
        command_word_is(said->words[1], "load"))
        said->command = &COMMAND_SCRIPT_LOAD;
}

size_t script_texts_word(const struct statement *said)
{
    return said->command == &COMMAND_SCRIPT_LOAD ? 2 : 1;
}

struct script_texts *script_texts_new(uint64_t seed)
{
    struct script_texts *self = wire_calloc(1, sizeof *self);
    self->seeds.state = seed;
    return self;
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

/* Returns NULL if it is unknown. Upper or lower case. */
static struct text *find(struct script_texts *self, struct span sha)
{
    char lower[SCRIPT_SHA_BYTES - 1];
    if (sha.size != sizeof lower)
        return NULL;
    for (size_t i = 0; i < sizeof lower; i++)
        lower[i] = (char)tolower(sha.data[i]);
    for (size_t i = 0; i < self->count; i++)
        if (memcmp(lower, self->all[i].sha, sizeof lower) == 0)
            return &self->all[i];
    return NULL;
}

struct buf *script_texts_find(struct script_texts *self, struct span sha)
{
    struct text *text = find(self, sha);
    if (text == NULL)
        return NULL;
    text->used = ++self->turn;
    return text->bytes;
}

static bool goes_sooner(const struct text *one, const struct text *other)
{
    return one->is_loaded != other->is_loaded ? other->is_loaded : one->used < other->used;
}

static void make_room(struct script_texts *self, size_t bytes)
{
    while (self->count == SCRIPTS_MAX ||
           (self->count > 0 && self->bytes + bytes > SCRIPTS_BYTES_MAX)) {
        struct text *first = &self->all[0];
        for (size_t i = 1; i < self->count; i++)
            if (goes_sooner(&self->all[i], first))
                first = &self->all[i];
        forget(self, first);
    }
}

void script_texts_keep(struct script_texts *self, const struct statement *said)
{
    const struct statement_script *script = &said->script;
    struct text *text = find(self, span_text(script->sha));
    if (text == NULL) {
        make_room(self, script->text->size);
        text = &self->all[self->count++];
        *text = (struct text){.bytes = buf_ref(script->text)};
        memcpy(text->sha, script->sha, sizeof text->sha);
        self->bytes += text->bytes->size;
    }
    text->is_loaded |= said->command == &COMMAND_SCRIPT_LOAD;
    text->used = ++self->turn;
}

bool script_texts_take(struct script_texts *self, struct statement *said)
{
    struct statement_script *script = &said->script;
    struct span word = said->words[script_texts_word(said)];
    bool has_text = strncmp(said->command->name, "evalsha", strlen("evalsha")) != 0;
    if (has_text)
        script_sha(word, script->sha);
    const struct text *known = find(self, has_text ? span_text(script->sha) : word);
    if (known == NULL && !has_text)
        return false;
    if (known != NULL)
        memcpy(script->sha, known->sha, sizeof script->sha);
    script->is_new = known == NULL;
    script->text = known == NULL ? buf_copy(word) : buf_ref(known->bytes);
    script->seed = wire_random_next(&self->seeds);
    script_texts_keep(self, said);
    return true;
}
