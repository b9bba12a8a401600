#include "tests/unit/support/access.h"

#include "tests/unit/support/seeds.h"
#include "wire/auth/access.h"

void seed_access(struct wire_random *random, struct wire_writer *out)
{
    struct wire_access access = {.cluster = wire_random_next(random) | 1, .version = 9};
    for (uint8_t i = 0; i < 3; i++) {
        const struct wire_access_entry entry = {.client = {.name = {(char)('a' + i)},
                                                           .key.bytes = {i},
                                                           .date = i,
                                                           .right = WIRE_RIGHT_WRITE,
                                                           .prefix = {i == 0 ? 'p' : '\0'}},
                                                .version =
                                                    wire_random_below(random, access.version),
                                                .is_removed = wire_random_below(random, 2) != 0};
        wire_access_add(&access, &entry);
    }
    wire_access_encode(&access, out);
    wire_access_free(&access);
}

/* Nodes look keys up by bisection. */
enum wire_error run_access(struct span input)
{
    struct wire_access access = {0};
    enum wire_error error = wire_access_decode(input, &access);
    for (size_t i = 0; i < access.count; i++)
        assert(wire_access_find(&access, &access.entries[i].client.key) == &access.entries[i]);
    wire_access_free(&access);
    return error;
}
