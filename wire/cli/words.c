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
