/* Figures: what STATUS answers. A list of names and values, so that adding one is one line where it
 * is counted and nothing anywhere else.
 *
 *     per figure: [bin name, uint value] or [bin name, bin text]
 */
#ifndef MADKV_WIRE_FIGURES_H
#define MADKV_WIRE_FIGURES_H

#include "wire/base/pack.h"

#define WIRE_FIGURE_NAME_MAX 64   /* bytes */
#define WIRE_FIGURE_TEXT_MAX 1024 /* bytes */

struct wire_figure {
    struct span name; /* dotted, unit last: proposer.window_slots, log.commit_us_p99 */
    bool is_text;     /* text or number */
    uint64_t number;  /* if not text */
    struct span text; /* if text */
};

/* Something that happened, as STATUS shows it. */
struct wire_figure_event {
    wire_time age;             /* how long ago */
    const char *kind;          /* one word, to filter by */
    const char *text;          /* %b stands for the ballot, %n for the number */
    struct wire_ballot ballot; /* see there */
    uint64_t detail;           /* the number */
};

/* Joins two parts of a name. False: they did not fit, and the name was cut. */
bool wire_figure_name(char name[WIRE_FIGURE_NAME_MAX + 1], const char *first, char between,
                      const char *second);

void wire_figure_number(struct wire_writer *out, const char *name, uint64_t number);
/* The same for the name `prefix.name`. */
void wire_figure_number_of(struct wire_writer *out, const char *prefix, const char *name,
                           uint64_t number);
void wire_figure_text(struct wire_writer *out, const char *name, const char *text);
void wire_figure_bytes(struct wire_writer *out, const char *name, struct span text);
/* The figure `event.<role>.<number>` with the text "<age_ms> <kind> <text>". */
void wire_figure_event(struct wire_writer *out, const char *role, uint64_t number,
                       const struct wire_figure_event *event);
/* The next figure; false at the end or when the list is bad (then in->bad). */
bool wire_figure_next(struct wire_reader *in, struct wire_figure *figure);
/* The first one of that name in a list; false: there is none. */
bool wire_figure_find(struct span figures, const char *name, struct wire_figure *figure);
/* Whether there is a text of that name, and it is this one. */
bool wire_figure_says(struct span figures, const char *name, const char *text);

#endif
