/* Patterns as Redis has them: * any bytes, ? one byte, [a-z] and [^a-z] one of a set, \ takes the
 * next byte as it is. */
#ifndef MADKV_CLIENT_REDIS_GLOB_H
#define MADKV_CLIENT_REDIS_GLOB_H

#include "wire/base/span.h"

bool glob_fits(struct span pattern, struct span bytes);
/* Whether the pattern fits something that begins with these bytes and goes on. */
bool glob_fits_longer(struct span pattern, struct span begin);

/* The bytes that whatever fits begins with. */
struct span glob_prefix(struct span pattern);

#endif
