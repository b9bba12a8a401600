/* Times as people type and read them. A time is in milliseconds since 1970. */
#ifndef MADKV_TOOLS_ADMIN_WHEN_H
#define MADKV_TOOLS_ADMIN_WHEN_H

#include <stdint.h>

enum { WHEN_BYTES = 48, WHEN_SPAN_BYTES = 80 };

/* Reads a length of time, such as "7d", "1h30m" or "90 seconds". It is not 0. */
bool when_parse_span(const char *text, uint64_t *span_ms);
/* Likewise, but the unit M is a month of 31 days, since systemd reads it as a month. */
bool when_parse_period(const char *text, uint64_t *span_ms);
/* Returns true if the text has the unit M, which all other functions read as minutes. */
bool when_has_capital_m(const char *text);
/* Writes a length of time exactly, such as "1 day 12 hours". Returns text. */
char *when_span_text(uint64_t span_ms, char text[WHEN_SPAN_BYTES]);
/* Reads a time that is not after now_ms. One without a zone is local. Returns NULL, or what is
 * expected in place of that text. */
const char *when_parse(const char *text, uint64_t now_ms, uint64_t *time_ms);
/* Writes a time in UTC, so that when_parse reads it back exactly. Returns text. */
char *when_text(uint64_t time_ms, char text[WHEN_BYTES]);

/* By this host's clock. */
uint64_t when_now_ms(void);
/* Likewise; 0 if that time is yet to come. */
uint64_t when_age_ms(uint64_t time_ms);

#endif
