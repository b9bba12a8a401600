#include "wire/cli/text.h"

#include <stdio.h>
#include <string.h>

#include "wire/cli/json.h"

enum {
    MARK = 0xfeff,        /* the byte-order mark */
    REPLACEMENT = 0xfffd, /* stands for an unpaired surrogate */
};

static const uint8_t utf8_mark[] = {0xef, 0xbb, 0xbf};

static void write_character(uint32_t c, struct wire_writer *out)
{
    uint8_t bytes[4];
    size_t size = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
    for (size_t i = size - 1; i > 0; i--, c >>= 6)
        bytes[i] = (uint8_t)(0x80 | (c & 0x3f));
    bytes[0] = (uint8_t)(size == 1 ? c : (0xf00u >> size) | c);
    wire_write_raw(out, span_of(bytes, size));
}

static void take_unit(struct wire_text *self, uint32_t unit, struct wire_writer *out)
{
    bool is_low = unit >= 0xdc00 && unit < 0xe000;
    uint32_t high = self->high;
    self->high = 0;
    if (high != 0 && is_low) {
        write_character(0x10000 + ((high - 0xd800) << 10) + (unit - 0xdc00), out);
        return;
    }
    if (high != 0)
        write_character(REPLACEMENT, out);
    if (unit >= 0xd800 && unit < 0xdc00)
        self->high = unit;
    else
        write_character(is_low ? REPLACEMENT : unit, out);
}

/* Returns the encoding that the first bytes show; UNKNOWN if more are needed. *skip: bytes of the
 * mark. */
static enum wire_text_form form_of(const uint8_t *bytes, unsigned size, unsigned *skip)
{
    *skip = 0;
    if (size == 0)
        return WIRE_TEXT_UNKNOWN;
    if (bytes[0] == utf8_mark[0]) {
        unsigned same = 1;
        while (same < size && same < sizeof utf8_mark && bytes[same] == utf8_mark[same])
            same++;
        *skip = same == sizeof utf8_mark ? same : 0;
        return same == size && *skip == 0 ? WIRE_TEXT_UNKNOWN : WIRE_TEXT_AS_IT_IS;
    }
    /* Waiting for a second byte delays no call: a line of one byte is empty. */
    if (size == 1)
        return WIRE_TEXT_UNKNOWN;
    unsigned little = bytes[0] | (unsigned)bytes[1] << 8, big = (unsigned)bytes[0] << 8 | bytes[1];
    *skip = little == MARK || big == MARK ? 2 : 0;
    if (little == MARK || (bytes[0] != 0 && bytes[1] == 0))
        return WIRE_TEXT_UTF16_LITTLE;
    return big == MARK || (bytes[0] == 0 && bytes[1] != 0) ? WIRE_TEXT_UTF16_BIG
                                                           : WIRE_TEXT_AS_IT_IS;
}

static void take_units(struct wire_text *self, struct span piece, struct wire_writer *out)
{
    for (size_t i = 0; i < piece.size; i++) {
        self->held[self->held_size++] = piece.data[i];
        if (self->held_size < 2)
            continue;
        bool little = self->form == WIRE_TEXT_UTF16_LITTLE;
        take_unit(self, (uint32_t)self->held[little ? 1 : 0] << 8 | self->held[little ? 0 : 1],
                  out);
        self->held_size = 0;
    }
}

static void take_known(struct wire_text *self, struct span piece, struct wire_writer *out)
{
    if (self->form == WIRE_TEXT_AS_IT_IS)
        wire_write_raw(out, piece);
    else
        take_units(self, piece, out);
}

void wire_text_take(struct wire_text *self, struct span piece, struct wire_writer *out)
{
    uint8_t first[sizeof self->held];
    unsigned skip = 0;
    while (self->form == WIRE_TEXT_UNKNOWN && piece.size > 0) {
        self->held[self->held_size++] = piece.data[0];
        piece = span_of(piece.data + 1, piece.size - 1);
        self->form = form_of(self->held, self->held_size, &skip);
        if (self->form == WIRE_TEXT_UNKNOWN)
            continue;
        unsigned size = self->held_size - skip;
        memcpy(first, self->held + skip, size);
        self->held_size = 0;
        take_known(self, span_of(first, size), out);
    }
    if (piece.size > 0)
        take_known(self, piece, out);
}

void wire_text_end(struct wire_text *self, struct wire_writer *out)
{
    if (self->high != 0)
        write_character(REPLACEMENT, out);
    wire_write_raw(out, span_of(self->held, self->held_size));
    self->high = self->held_size = 0;
}

void wire_text_convert(struct span saved, struct wire_writer *out)
{
    struct wire_text text = {0};
    wire_text_take(&text, saved, out);
    wire_text_end(&text, out);
}

/* What editors, web pages and word processors put in the place of plain characters. */
static const struct {
    uint32_t first, last; /* of the range */
    const char *name;     /* of all in it */
} strange[] = {
    {0x00, 0x00, "NUL"},
    {0x01, 0x08, "control character"},
    {0x0b, 0x1f, "control character"},
    {0x7f, 0x9f, "control character"},
    {0xa0, 0xa0, "no-break space"},
    {0xad, 0xad, "soft hyphen"},
    {0x2000, 0x200a, "wide or narrow space"},
    {0x200b, 0x200d, "zero-width space"},
    {0x200e, 0x200f, "direction mark"},
    {0x2010, 0x2015, "dash"},
    {0x2018, 0x201f, "curly quotation mark"},
    {0x2028, 0x202e, "line or direction mark"},
    {0x202f, 0x202f, "narrow no-break space"},
    {0x2060, 0x2064, "invisible character"},
    {0x2212, 0x2212, "minus sign"},
    {0x3000, 0x3000, "wide space"},
    {MARK, MARK, "byte-order mark"},
    {REPLACEMENT, REPLACEMENT, "character that was lost"},
};

/* Takes the first character of a text that is not empty. False: its first byte is not UTF-8. */
static bool take_character(struct span *text, uint32_t *character)
{
    uint8_t first = text->data[0];
    size_t size = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    bool whole = size <= text->size && (first < 0x80 || (first >= 0xc2 && first < 0xf5));
    uint32_t value = size == 1 ? first : first & (0x7fu >> size);
    for (size_t i = 1; whole && i < size; i++) {
        whole = (text->data[i] & 0xc0) == 0x80;
        value = value << 6 | (text->data[i] & 0x3f);
    }
    *character = whole ? value : first;
    *text = span_of(text->data + (whole ? size : 1), text->size - (whole ? size : 1));
    return whole;
}

bool wire_text_find_strange(struct span text, char name[WIRE_TEXT_NAME_BYTES])
{
    while (text.size > 0) {
        uint32_t character;
        if (!take_character(&text, &character)) {
            snprintf(name, WIRE_TEXT_NAME_BYTES, "byte 0x%02X (not UTF-8)", (unsigned)character);
            return true;
        }
        for (size_t i = 0; i < sizeof strange / sizeof strange[0]; i++) {
            if (character < strange[i].first || character > strange[i].last)
                continue;
            snprintf(name, WIRE_TEXT_NAME_BYTES, "U+%04X (%s)", (unsigned)character,
                     strange[i].name);
            return true;
        }
    }
    return false;
}

size_t wire_text_printable(struct span bytes)
{
    if (bytes.data[0] < 0x80)
        return bytes.data[0] >= ' ' && bytes.data[0] != 0x7f;
    for (size_t size = 2; size <= 4 && size <= bytes.size; size++) {
        if (!json_is_utf8(span_of(bytes.data, size)))
            continue;
        /* U+0080 to U+009F are control characters, too. */
        return bytes.data[0] == 0xc2 && bytes.data[1] < 0xa0 ? 0 : size;
    }
    return 0;
}

void wire_text_hide_controls(char *text, size_t size)
{
    for (size_t at = 0; at < size;) {
        size_t printable = wire_text_printable(span_of(text + at, size - at));
        if (printable == 0)
            text[at++] = '?';
        at += printable;
    }
}

void wire_text_escape(struct span bytes, struct wire_writer *out)
{
    static const char digits[] = "0123456789abcdef";
    if (bytes.size == 0)
        wire_write_raw(out, span_text("\\e"));
    for (size_t at = 0; at < bytes.size;) {
        uint8_t byte = bytes.data[at];
        size_t size = wire_text_printable(span_of(bytes.data + at, bytes.size - at));
        if (byte == '\\') {
            wire_write_raw(out, span_text("\\\\"));
        } else if (size > 0 && byte != ' ') {
            wire_write_raw(out, span_of(bytes.data + at, size));
        } else {
            const char escape[] = {'\\', 'x', digits[byte >> 4], digits[byte & 15]};
            wire_write_raw(out, span_of(escape, sizeof escape));
            size = 1;
        }
        at += size;
    }
}
