/* Resolves host names to IP addresses, here called *numbers*. Each look-up has its own thread, so a
 * slow or dead name server blocks no caller for long. Any thread. After a fork, the child repeats
 * the look-ups that its parent had under way.
 *
 * A name that is in use is looked up again every 1.5 s. The addresses of an unused name
 * expire, since they may belong to other machines by now: they are withheld until the next look-up
 * ends, or for WIRE_NAMES_HOLD_MS if that comes first. A failed look-up keeps the old addresses, so
 * a cluster outlives its name server. */
#ifndef MADKV_WIRE_NAMES_H
#define MADKV_WIRE_NAMES_H

#include <stddef.h>

#define WIRE_NUMBER_BYTES 64       /* room for an IPv4 or IPv6 address */
#define WIRE_NUMBERS_MAX 16        /* of a host; more are left out */
#define WIRE_NAMES_PATIENCE_MS 100 /* the first call for a name waits this long at most */
#define WIRE_NAMES_LIFE_MS 5000    /* addresses expire this long after the last look-up */
#define WIRE_NAMES_HOLD_MS 300     /* expired addresses are withheld this long at most */

/* Returns how many IP addresses the name's last successful look-up found, and copies the one with
 * index `turn`, modulo that count. IPv4 addresses come first. Returns 0 if none is known yet, or
 * while expired ones are withheld; a look-up is then under way. */
size_t wire_names_find(const char *name, size_t turn, char number[WIRE_NUMBER_BYTES]);

/* Begins a new look-up of the name. Addresses that have not expired stay valid until it ends. */
void wire_names_renew(const char *name);

/* Returns a static text that says why the name has no address; NULL if it has one, or during the
 * first look-up. */
const char *wire_names_problem(const char *name);

#endif
