#include "wire/cli/words.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void wire_write_format(struct wire_writer *out, const char *format, ...)
{
    char *text;
    va_list arguments;
    va_start(arguments, format);
    int size = vasprintf(&text, format, arguments);
    va_end(arguments);
    wire_write_text(out, wire_or_die(size < 0 ? NULL : text, strlen(format)));
    free(text);
}

void wire_write_key(struct wire_writer *out, const char *before, struct span key)
{
    enum { SHOWN_BYTES_MAX = 48 };
    size_t size = key.size < SHOWN_BYTES_MAX ? key.size : SHOWN_BYTES_MAX;
    while (size < key.size && size > 1 && key.data[size - 1] == UINT8_MAX)
        size--;
    wire_write_format(out, "%s'", before);
    for (size_t i = 0; i < size; i++) {
        if (key.data[i] >= ' ' && key.data[i] <= '~')
            wire_write_raw(out, span_of(key.data + i, 1));
        else
            wire_write_format(out, "\\x%02x", key.data[i]);
    }
    wire_write_text(out, size < key.size ? "...'" : "'");
}
