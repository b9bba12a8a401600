/* Which version this program is. */
#ifndef MADKV_WIRE_VERSION_H
#define MADKV_WIRE_VERSION_H

#include "wire/base/span.h"

/* The version and commit, as tools/version prints them. Monitors cut it after 47 bytes. */
extern const char wire_version[];

/* Returns true if `version`, without its commit, is that release: 0.6.0+1a2b3c4 is of 0.6.0. */
static inline bool wire_version_is_of(const char *version, const char *release)
{
    return span_equal(span_of(version, strcspn(version, "+")), span_text(release));
}

#endif
