#include "tools/admin/progress.h"

#include <inttypes.h>
#include <stdio.h>

#include "client/net/clock.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"

static void print(const struct progress *self, const struct progress_pace *pace)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    if (!self->admin->json) {
        wire_write_raw(&out, span_text(self->text));
        admin_print_line(&out);
        return;
    }
    json_open(&json, '{');
    json_text_member(&json, "step", self->step);
    json_text_member(&json, "partition", self->partition[0] == '\0' ? NULL : self->partition);
    json_text_member(&json, "text", self->text);
    if (pace != NULL) {
        json_number_member(&json, "read_bytes", pace->read_bytes);
        json_number_member(&json, "total_bytes", pace->total_bytes);
        json_number_member(&json, "bytes_per_s", pace->bytes_per_s);
    }
    json_close(&json, '}');
    admin_print_line(&out);
}

void progress_show(struct progress *self, const char *step, const struct progress_pace *pace,
                   const char *format, ...)
{
    char text[PROGRESS_LINE_BYTES];
    wire_time now = client_clock();
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (self->step != NULL && strcmp(self->step, step) == 0 &&
        (strcmp(self->text, text) == 0 || now < self->printed_at + self->pause))
        return;
    self->step = step;
    self->printed_at = now;
    snprintf(self->text, sizeof self->text, "%s", text);
    print(self, pace);
}

void progress_leave(const struct admin *admin, const char *command, uint32_t number)
{
    PROGRESS_TELL(admin, "ordered",
                  "The cluster goes on by itself. `madkv-admin %s %" PRIu32
                  "` shows how far it is.",
                  command, number);
}

void progress_refuse(const struct admin *admin, const char *problem)
{
    wire_say("%s", problem);
    if (admin->json)
        PROGRESS_TELL(admin, "refused", "%s", problem);
}
