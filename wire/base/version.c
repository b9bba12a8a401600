/* The only file that is compiled anew for each commit. */
#include "wire/base/version.h"

#ifndef MADKV_VERSION /* given where this is compiled by hand */
#include "wire/version_text.h"
#endif

const char wire_version[] = MADKV_VERSION;
