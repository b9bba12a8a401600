/* Keys, values and versions in JSON, over Jansson.
 *
 * Bytes that are UTF-8 stand in a field such as "value", and others in "value_base64". A version is
 * a string of digits, because JavaScript rounds numbers above 2^53. */
#ifndef MADKV_HTTP_JSON_H
#define MADKV_HTTP_JSON_H

#include <jansson.h>

#include "client/madkv.h"
#include "wire/base/pack.h"

enum { PROBLEM_BYTES = 256 }; /* room for a line that says what is wrong with a request */

/* Call it before any other use of Jansson. Lack of memory then ends the program. */
void json_prepare(void);
/* Returns the caller's tree, or NULL and a problem. */
json_t *json_read(struct span text, char problem[PROBLEM_BYTES]);
/* Appends the tree as one line without its end, and frees the tree. */
void json_write(json_t *tree, struct wire_writer *out);

void json_set_bytes(json_t *object, const char *name, struct madkv_bytes bytes);
void json_set_version(json_t *object, const char *name, uint64_t version);
/* Adds "found", and those of "version", "ttl_ms" and "value" that the item has. Returns `object`.
 */
json_t *json_set_item(json_t *object, const struct madkv_item *item);

/* Replaces the string's text by the bytes that it spells. Returns false if it is no base64. */
bool json_decode_base64(json_t *string);
/* Reads `name` or its twin in base64. *bytes then points into the object; its data are NULL if
 * there is neither field. Returns false and a problem if they are malformed, or both there. */
bool json_get_bytes(json_t *object, const char *name, struct span *bytes,
                    char problem[PROBLEM_BYTES]);

/* Reads decimal digits and nothing else. Returns false if they are no number of 64 bits. */
bool digits_read(struct span text, uint64_t *number);

#endif
