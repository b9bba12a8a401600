/* The *placard* answers a challenge: with it, a server that does not serve yet proves at its client
 * port that it has a new disk. Without keys the managers ask for that proof before they register
 * that disk (manager/registration.h).
 *
 *     manager   the word of the disk, 8 bytes
 *     server    the word with every bit flipped, if it is the word of its own disk
 *
 * The server closes every other connection without a byte, and clients and peers try again.
 *
 * Thread: a placard has its own; the functions block their caller's. */
#ifndef MADKV_ACTORS_PLACARD_H
#define MADKV_ACTORS_PLACARD_H

#include "wire/base/types.h"

struct placard;

enum placard_sight {
    PLACARD_SHOWN,  /* a placard of that disk */
    PLACARD_OTHER,  /* another answer or silence, as from a running node */
    PLACARD_VACANT, /* no connection, or one that ends without a byte, as a forwarded port's does */
};

/* Listens on host:port and answers for the disk. Logs `overdue`, which must outlive the placard,
 * once if it stays up for seconds. Returns NULL if the port is taken, or the system gives no
 * thread. */
struct placard *placard_raise(const char *listens, struct wire_birth birth, const char *overdue);
/* Frees the port. *placard becomes NULL; NULL is ignored. */
void placard_lower(struct placard **placard);

/* Looks at host:port for at most timeout_ms. */
enum placard_sight placard_look(const char *address, struct wire_birth birth, int timeout_ms);

#endif
