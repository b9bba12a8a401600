#include "client/cli/watch.h"

#include <errno.h>
#include "client/cli/place_file.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

/* The place is saved even without events: it advances anyway, and an old one would cause a new
 * list. */
enum { SAVE_EVERY_MS = 5000 };

struct printer {
    struct madkv *kv;             /* the service */
    const struct line_call *call; /* what is watched */
    enum show_form form;          /* of the lines */
    uint64_t watch;               /* its number */
    struct place_file *place;     /* NULL: there is none */
    struct wire_writer line;      /* the one at hand */
    uint64_t lines;               /* printed so far */
};

static bool fits_line(const struct printer *self, struct madkv_bytes bytes)
{
    return self->form == SHOW_SAFE || show_can_list(bytes, self->form);
}

static bool save_place(struct printer *self)
{
    return self->place == NULL || place_file_save(self->place, madkv_place(self->kv, self->watch));
}

/* Prints the line before it saves the place: a run that dies in between repeats the line, and loses
 * none. */
static bool print(struct printer *self, const struct madkv_event *event)
{
    bool has_value = show_event_has_value(event) && !self->call->keys_only;
    if ((event->key.size > 0 && !fits_line(self, event->key)) ||
        (has_value && !fits_line(self, event->value))) {
        wire_say("the next key or its value " SHOW_BARE);
        return false;
    }
    wire_writer_clear(&self->line);
    show_event(event, has_value, self->form, &self->line);
    place_file_defer_signals(self->place);
    bool is_printed = wire_print(wire_writer_span(&self->line));
    if (!is_printed && errno != EPIPE)
        wire_say("cannot write to stdout: %s", strerror(errno));
    bool is_done = is_printed && save_place(self);
    place_file_take_signals(self->place);
    self->lines++;
    return is_done;
}

static bool follow(struct printer *self)
{
    for (;;) {
        struct madkv_result result;
        struct madkv_event event;
        enum madkv_outcome outcome =
            madkv_wait(self->kv, self->place == NULL ? -1 : SAVE_EVERY_MS, &result);
        if (outcome == MADKV_OK && result.outcome != MADKV_OK)
            wire_say("%s", madkv_problem(self->kv));
        if (outcome == MADKV_LATE ? !save_place(self)
                                  : outcome != MADKV_OK || result.outcome != MADKV_OK)
            return false;
        while (madkv_next_event(self->kv, &event)) {
            if (!print(self, &event))
                return false;
            if (self->lines == self->call->limit)
                return true;
        }
    }
}

int watch_run(struct madkv *kv, const struct line_call *call, enum show_form form,
              const char *place_path)
{
    struct printer self = {.kv = kv, .call = call, .form = form};
    struct madkv_watching what = {.key = call->key.size > 0 ? call->key.data : NULL,
                                  .key_size = call->key.size,
                                  .prefix = call->prefix.data,
                                  .prefix_size = call->prefix.size,
                                  .keys_only = call->keys_only};
    int status = WIRE_EXIT_USAGE;
    if (place_path != NULL)
        self.place = place_file_open(place_path, &what.place);
    if (madkv_watch(kv, &what, &self.watch) == MADKV_OK)
        status = follow(&self) ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
    else if (what.place != NULL)
        wire_say("--place: given '%s': %s; without the file the watch begins with a list",
                 place_path, madkv_problem(kv));
    else
        wire_say("%s", madkv_problem(kv));
    madkv_unwatch(kv, self.watch);
    place_file_close(&self.place);
    wire_writer_free(&self.line);
    return status;
}
