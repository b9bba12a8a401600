/* The numbers of host names. Each name is looked up by a thread of its own, so that a name server
 * that is slow or down delays nothing but connections to hosts whose number was never known. Any
 * thread; and after a fork the child looks up what its parent was looking up. */
#ifndef MADKV_WIRE_NAMES_H
#define MADKV_WIRE_NAMES_H

#include <stddef.h>

#define WIRE_NUMBER_BYTES 64       /* room for an IPv4 or IPv6 address */
#define WIRE_NUMBERS_MAX 16        /* of a host; more are left out */
#define WIRE_NAMES_PATIENCE_MS 100 /* the first question for a name waits so long at most */

/* How many numbers the name had at its last look-up that found any, and one of them: `turn` 0 is
 * the first, an IPv4 address if it has one, and behind the last one comes the first again. 0: none
 * is known yet, and a look-up is under way. */
size_t wire_names_find(const char *name, size_t turn, char number[WIRE_NUMBER_BYTES]);

/* Begins to look the name up again; until that ends its last numbers are the answer. */
void wire_names_renew(const char *name);

/* Why no number of the name is known: a static text. NULL: one is, or the first look-up is under
 * way. */
const char *wire_names_problem(const char *name);

#endif
