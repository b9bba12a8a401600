/* Which version this program is. */
#ifndef MADKV_WIRE_VERSION_H
#define MADKV_WIRE_VERSION_H

/* The version and commit, as tools/version prints them. Monitors cut it after 47 bytes. */
extern const char wire_version[];

#endif
