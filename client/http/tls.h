/* The certificate and its key, for libmicrohttpd's TLS.
 *
 * A renewal replaces the two files one after the other. So the program reads them again and again,
 * and changes over only to a pair that fits. Open connections keep the certificate that they have.
 * GnuTLS gives its callback no argument, so a process has only one pair. */
#ifndef MADKV_HTTP_TLS_H
#define MADKV_HTTP_TLS_H

#include <microhttpd.h>

/* Reads the files, whose names it keeps. Bad ones end the program. */
void tls_open(const char *certificate_file, const char *key_file);
/* Returns the options for MHD_OPTION_ARRAY; an empty array without tls_open. */
const struct MHD_OptionItem *tls_options(void);
/* Reads the files again. If they have changed, it says whether it has taken them. */
void tls_refresh(void);

#endif
