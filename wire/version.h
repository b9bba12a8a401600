/* Which version this program is. */
#ifndef MADKV_WIRE_VERSION_H
#define MADKV_WIRE_VERSION_H

/* Of which commit the program was built, as tools/version says it. Monitors cut what is longer than
 * 47 bytes. */
extern const char wire_version[];

#endif
