/* Decides which requests may reach the store.
 *
 * A browser sends a page's requests to any address, loopback included. It then names the page in
 * Origin, or says in Sec-Fetch-Site that the page is another site's. A page can also point its own
 * host name at 127.0.0.1, and so share our origin; its Host then gives it away. Where a token is
 * needed, any Host will do, because such a page lacks the token. */
#ifndef MADKV_HTTP_ACCESS_H
#define MADKV_HTTP_ACCESS_H

#include "client/http/request.h"

/* Checks Host and Origin, and sets request->origin. Returns false if it has replied: with a
 * refusal, or to a browser that asks what an allowed page may send. */
bool access_check_page(struct request *request, const char *method);
/* Returns the token in the header Authorization, or NULL. */
const char *access_bearer(const struct request *request);
/* Whether that text, which may be NULL, admits the request. */
bool access_is_token(const struct request *request, const char *given);
/* Returns false if it has refused the request for its token. */
bool access_check_token(struct request *request);

#endif
