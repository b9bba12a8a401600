/* Who makes a call, as an operator knows clients: by credential and by address. Pure. */
#ifndef MADKV_WIRE_CALLER_H
#define MADKV_WIRE_CALLER_H

#include "wire/auth/rights.h"
#include "wire/cluster/activity.h"

struct wire_caller {
    bool has_key;
    uint8_t key_id[WIRE_KEY_ID_BYTES];
    struct wire_client_address address;
};

struct wire_caller wire_caller_of(const struct wire_client *client);
/* Returns a hash of the client's key, or of its host if it has no key. */
uint64_t wire_caller_id(const struct wire_client *client);
/* Returns true if both have the same key. */
bool wire_caller_is(const struct wire_caller *self, const struct wire_client *client);
/* Fills in the name and the address, as the record's kind has them. */
void wire_caller_describe(const struct wire_caller *self, const struct wire_admission *admission,
                          struct wire_activity *record);

#endif
