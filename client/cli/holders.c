#include "client/cli/holders.h"

#include "wire/base/error.h"
#include "wire/cli/say.h"

/* The state of the lock's key, as the watch reported it. */
struct sighting {
    bool is_there;            /* the lock has a holder */
    struct wire_writer value; /* the key's value, if it has one */
};

struct follower {
    enum show_form form;   /* the output format */
    struct sighting seen;  /* the key after the last event */
    struct sighting shown; /* the key as the last line showed it */
    bool is_current;       /* no list is under way */
    uint64_t lines;        /* printed so far */
};

static void note(struct sighting *self, bool is_there, struct span value)
{
    self->is_there = is_there;
    wire_writer_clear(&self->value);
    if (is_there)
        wire_write_raw(&self->value, value);
}

/* Prints a line unless the event is a renewal. Returns false if stdout takes no more. */
static bool take_event(struct follower *self, const struct madkv_event *event)
{
    struct wire_writer line = {0};
    if (event->kind != MADKV_EVENT_CURRENT)
        note(&self->seen, show_event_has_value(event),
             span_of(event->value.data, event->value.size));
    if (event->kind == MADKV_EVENT_CURRENT || event->kind == MADKV_EVENT_RESET)
        self->is_current = event->kind == MADKV_EVENT_CURRENT;
    const struct span value = wire_writer_span(&self->seen.value);
    const bool is_same = self->seen.is_there == self->shown.is_there &&
                         span_equal(value, wire_writer_span(&self->shown.value));
    if (!self->is_current || (is_same && self->lines > 0))
        return true;
    note(&self->shown, self->seen.is_there, value);
    const struct madkv_bytes holder =
        madkv_lock_holder((struct madkv_bytes){(const char *)value.data, value.size});
    show_holder(self->seen.is_there ? &holder : NULL, self->form, &line);
    const bool is_printed = wire_print(wire_writer_span(&line));
    wire_writer_free(&line);
    self->lines++;
    return is_printed;
}

static bool follow(struct follower *self, struct madkv *kv, uint64_t limit)
{
    struct madkv_result result = {0};
    struct madkv_event event;
    while (madkv_wait(kv, -1, &result) == MADKV_OK && result.outcome == MADKV_OK) {
        while (madkv_next_event(kv, &event)) {
            if (!take_event(self, &event))
                return false;
            if (limit > 0 && self->lines == limit)
                return true;
        }
    }
    if (result.outcome != MADKV_OK)
        wire_say("%s", madkv_problem(kv));
    return false;
}

int holders_run(struct madkv *kv, const char *name, enum show_form form, uint64_t limit)
{
    const struct madkv_watching what = {.key = name, .key_size = strlen(name)};
    struct follower self = {.form = form};
    if (madkv_watch(kv, &what, NULL) != MADKV_OK)
        wire_say_die(WIRE_EXIT_USAGE, "%s", madkv_problem(kv));
    const bool is_done = follow(&self, kv, limit);
    wire_writer_free(&self.seen.value);
    wire_writer_free(&self.shown.value);
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}
