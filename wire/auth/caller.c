#include "wire/auth/caller.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "wire/base/hash.h"

struct wire_caller wire_caller_of(const struct wire_client *client)
{
    const struct span key_id = wire_client_key_id(client);
    struct wire_caller self = {.has_key = key_id.size > 0, .address = client->address};
    memcpy(self.key_id, key_id.data, key_id.size);
    return self;
}

uint64_t wire_caller_id(const struct wire_client *client)
{
    const struct span key_id = wire_client_key_id(client);
    return wire_hash(key_id.size > 0 ? key_id
                                     : span_of(client->address.host, sizeof client->address.host));
}

bool wire_caller_is(const struct wire_caller *self, const struct wire_client *client)
{
    return self->has_key &&
           span_equal(span_of(self->key_id, WIRE_KEY_ID_BYTES), wire_client_key_id(client));
}

static void describe_address(const struct wire_client_address *address,
                             struct wire_activity *record)
{
    char host[INET6_ADDRSTRLEN] = "(unknown)";
    const int port = wire_client_port(address);
    const size_t mapped = sizeof WIRE_MAPPED_IPV4 - 1;
    const bool is_ipv4 = memcmp(address->host, WIRE_MAPPED_IPV4, mapped) == 0;
    if (port != 0)
        inet_ntop(is_ipv4 ? AF_INET : AF_INET6, address->host + (is_ipv4 ? mapped : 0), host,
                  sizeof host);
    if (port == 0 || record->kind == WIRE_ACTIVITY_CLIENT)
        snprintf(record->address, sizeof record->address, "%s", host);
    else
        snprintf(record->address, sizeof record->address, is_ipv4 ? "%s:%d" : "[%s]:%d", host,
                 port);
}

void wire_caller_describe(const struct wire_caller *self, const struct wire_admission *admission,
                          struct wire_activity *record)
{
    const struct span key_id = span_of(self->key_id, WIRE_KEY_ID_BYTES);
    if (self->has_key &&
        (admission->name == NULL ||
         !admission->name(admission->context, key_id, record->name, sizeof record->name)))
        snprintf(record->name, sizeof record->name, "(unlisted)");
    if (!self->has_key || record->kind != WIRE_ACTIVITY_CLIENT)
        describe_address(&self->address, record);
}
