#include "client/http/tls.h"

#include <errno.h>
#include <fcntl.h>
#include <gnutls/abstract.h>
#include <stdio.h>
#include <unistd.h>

#include "wire/base/error.h"
#include "wire/base/hash.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"

enum { FILE_BYTES_MAX = 64 * 1024, CHAIN_MAX = 16, LINE_BYTES = 1024 };
enum { CERTIFICATE, KEY, PARTS };

struct pair {
    struct wire_writer files[PARTS]; /* in UTF-8 */
    gnutls_datum_t texts[PARTS];     /* point at them */
};

static const char *const FLAGS[PARTS] = {"--tls_cert_file", "--tls_key_file"};

static struct {
    const char *paths[PARTS]; /* NULL: there is no TLS */
    struct pair pairs[2];     /* one is served, and the other takes what is read */
    size_t served;            /* which */
    uint64_t tried;           /* a hash of the files, or of the problem, at the last look */
} tls;

/* Each function here that returns false has written the problem. */
static bool read_part(struct pair *pair, size_t part, char *problem)
{
    static uint8_t saved[FILE_BYTES_MAX];
    struct wire_writer *text = &pair->files[part];
    const int file = open(tls.paths[part], O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const ssize_t size = file < 0 ? -1 : read(file, saved, sizeof saved);
    const char *why = size < 0 ? strerror(errno) : size == FILE_BYTES_MAX ? "it is larger" : NULL;
    if (file >= 0)
        close(file);
    wire_writer_clear(text);
    wire_text_convert(span_of(saved, why == NULL ? (size_t)size : 0), text);
    wire_write_raw(text, span_of("", 1)); /* so GnuTLS gets no NULL for an empty file */
    pair->texts[part] = (gnutls_datum_t){text->data, (unsigned)text->size - 1};
    if (why != NULL)
        snprintf(problem, LINE_BYTES,
                 "%s: given '%.300s', expected a file under 64 KiB that can be read (%s)",
                 FLAGS[part], tls.paths[part], why);
    return why == NULL;
}

/* Makes copies for one handshake, which GnuTLS frees. Returns its error, or 0. */
static int import(const struct pair *pair, gnutls_pcert_st **chain, unsigned *length,
                  gnutls_privkey_t *key)
{
    *length = CHAIN_MAX;
    *chain = wire_or_die(gnutls_calloc(CHAIN_MAX, sizeof **chain), sizeof **chain);
    *key = NULL;
    int error = gnutls_privkey_init(key);
    if (error >= 0)
        error =
            gnutls_privkey_import_x509_raw(*key, &pair->texts[KEY], GNUTLS_X509_FMT_PEM, NULL, 0);
    if (error >= 0)
        error = gnutls_pcert_list_import_x509_raw(*chain, length, &pair->texts[CERTIFICATE],
                                                  GNUTLS_X509_FMT_PEM, 0);
    if (error >= 0)
        return 0;
    gnutls_privkey_deinit(*key);
    gnutls_free(*chain);
    return error;
}

/* Only credentials check that the key is the certificate's. */
static bool fits(const struct pair *pair, char *problem)
{
    gnutls_certificate_credentials_t credentials;
    int error = gnutls_certificate_allocate_credentials(&credentials);
    if (error >= 0) {
        error = gnutls_certificate_set_x509_key_mem(credentials, &pair->texts[CERTIFICATE],
                                                    &pair->texts[KEY], GNUTLS_X509_FMT_PEM);
        gnutls_certificate_free_credentials(credentials);
    }
    if (error < 0)
        snprintf(problem, LINE_BYTES,
                 "%s and %s: given '%.300s' and '%.300s', expected a certificate and its key in "
                 "PEM, without a password (%s)",
                 FLAGS[CERTIFICATE], FLAGS[KEY], tls.paths[CERTIFICATE], tls.paths[KEY],
                 gnutls_strerror(error));
    return error >= 0;
}

/* Returns false if nothing has changed. Otherwise it serves the files, or writes the problem. */
static bool look(char problem[LINE_BYTES])
{
    struct pair *pair = &tls.pairs[1 - tls.served];
    problem[0] = '\0';
    const bool is_read = read_part(pair, CERTIFICATE, problem) && read_part(pair, KEY, problem);
    uint64_t hash = wire_hash(span_text(problem));
    for (size_t i = 0; is_read && i < PARTS; i++)
        hash = wire_hash_seeded(wire_writer_span(&pair->files[i]), hash);
    if (hash == tls.tried)
        return false;
    tls.tried = hash;
    if (is_read && fits(pair, problem))
        tls.served = 1 - tls.served;
    return true;
}

void tls_open(const char *certificate_file, const char *key_file)
{
    char problem[LINE_BYTES];
    if (MHD_is_feature_supported(MHD_FEATURE_HTTPS_CERT_CALLBACK2) != MHD_YES)
        wire_say_die(WIRE_EXIT_FAILED, "this libmicrohttpd was built without TLS");
    tls.paths[CERTIFICATE] = certificate_file;
    tls.paths[KEY] = key_file;
    if (look(problem) && problem[0] != '\0')
        wire_say_die(WIRE_EXIT_USAGE, "%s", problem);
}

void tls_refresh(void)
{
    char problem[LINE_BYTES];
    if (tls.paths[CERTIFICATE] == NULL || !look(problem))
        return;
    if (problem[0] == '\0')
        wire_say("serving the new certificate in %s", tls.paths[CERTIFICATE]);
    else
        wire_warn("keeping the old certificate: %s", problem);
}

static int retrieve(gnutls_session_t session, const struct gnutls_cert_retr_st *asked,
                    gnutls_pcert_st **chain, unsigned *length, gnutls_ocsp_data_st **staples,
                    unsigned *staple_count, gnutls_privkey_t *key, unsigned *flags)
{
    (void)session;
    (void)asked;
    *staples = NULL;
    *staple_count = 0;
    *flags = GNUTLS_CERT_RETR_DEINIT_ALL;
    return import(&tls.pairs[tls.served], chain, length, key) == 0 ? 0 : -1;
}

const struct MHD_OptionItem *tls_options(void)
{
    static char versions[] = "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1";
    static struct MHD_OptionItem options[] = {{MHD_OPTION_HTTPS_PRIORITIES, 0, versions},
                                              {MHD_OPTION_HTTPS_CERT_CALLBACK2, 0, NULL},
                                              {MHD_OPTION_END, 0, NULL}};
    gnutls_certificate_retrieve_function3 *callback = retrieve;
    memcpy(&options[1].ptr_value, &callback, sizeof callback); /* ISO C has no such cast */
    return tls.paths[CERTIFICATE] == NULL ? &options[2] : options;
}
