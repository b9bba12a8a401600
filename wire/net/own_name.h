/* Waits for host names that a program needs before it can listen. A container often starts before
 * DNS has its name, or while DNS still has the address of its predecessor. */
#ifndef MADKV_WIRE_OWN_NAME_H
#define MADKV_WIRE_OWN_NAME_H

/* If host:port begins with this host's name, waits up to a minute until DNS leads it here. The
 * caller then listens, and reports a failure. */
void wire_own_name_await(const char *flag, const char *address);

/* Pauses before the next look-up, and warns before the first pause. Returns false at once if the
 * host is no name, or if `tries` earlier pauses have taken a minute. */
bool wire_own_name_pause(const char *flag, const char *address, int tries);

#endif
