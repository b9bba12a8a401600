/* The handshake with keys, and the files of keys, under libFuzzer.
 *
 * Random bytes would never open a box, so the input is a plan for a real connection between a
 * client and a door. Its first byte chooses the keys. Then four bytes at a time say what happens to
 * the next flight of bytes: it arrives as it is, changed, cut, twice, at its own sender, or the
 * rest of the input arrives in its place. An open side also seals the rest, as a listed but hostile
 * client can. */
#include <assert.h>

#include "tests/fuzz/fuzz_decoders.h"
#include "tests/unit/keys/talk.h"

enum { CARRY, CHANGE, CUT, DOUBLE, REFLECT, REPLACE, SAY, SEAL, STEPS };
enum { STEP_BYTES = 4, STEPS_MAX = 16 };

static void parse_as_files(struct span text)
{
    struct wire_list list = {0};
    size_t line;
    for (int is_node = 0; is_node < 2; is_node++) {
        struct wire_keys keys = {.is_node = is_node};
        assert(wire_keys_parse(text, &keys) != NULL ||
               (keys.count >= 1 && keys.count <= WIRE_KEYS_PAIRS_MAX));
    }
    wire_list_parse(text, &list, &line);
    wire_list_free(&list);
}

/* Returns how many messages the sender may have made by it. */
static size_t step(struct talk_side *from, struct talk_side *to, const uint8_t *plan,
                   struct span rest)
{
    size_t at = from->out.size == 0 ? 0 : (size_t)(plan[1] << 8 | plan[2]) % from->out.size,
           made = 0;
    bool is_open = from->zmtp.stage == ZMTP_OPEN;
    unsigned what = plan[0] % STEPS;
    if (what == CHANGE && from->out.size > 0) {
        from->out.data[at] ^= plan[3];
    } else if (what == CUT) {
        from->out.size = at;
    } else if (what == DOUBLE) {
        talk_hear(to, wire_writer_span(&from->out));
    } else if (what == REFLECT) {
        talk_carry(from, from);
    } else if (what == REPLACE) {
        from->out.size = at;
        wire_write_raw(&from->out, rest);
    } else if (what == SAY && is_open) {
        talk_say(from, plan[3], rest);
        made = 1;
    } else if (what == SEAL && is_open) {
        zmtp_send_written(&from->zmtp, rest, &from->out);
        made = rest.size;
    }
    talk_carry(from, to);
    return made;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct wire_keys *cluster, *clients[WIRE_KEYS_PAIRS_MAX];
    struct talk talk;
    size_t made[2] = {0};
    if (cluster == NULL) {
        cluster = talk_cluster_keys(WIRE_KEYS_PAIRS_MAX);
        for (size_t i = 0; i < WIRE_KEYS_PAIRS_MAX; i++)
            clients[i] = talk_client_keys(cluster, i);
    }
    if (size == 0)
        return 0;
    parse_as_files(span_of(data, size));
    bool is_listed = (data[0] & 1) == 0, is_plain = (data[0] & 12) == 12;
    cluster->is_optional = (data[0] & 2) != 0;
    talk_begin(&talk, cluster, is_plain ? NULL : clients[data[0] >> 7]);
    talk.listed.bytes[0] ^= !is_listed;
    struct talk_side *sides[] = {&talk.client, &talk.door};
    for (size_t i = 0, at = 1; i < STEPS_MAX && at + STEP_BYTES <= size; i++, at += STEP_BYTES)
        made[i % 2] += step(sides[i % 2], sides[1 - i % 2], data + at,
                            span_of(data + at + STEP_BYTES, size - at - STEP_BYTES));
    bool door_is_plain = talk.door.zmtp.keys == NULL;
    assert(!door_is_plain || cluster->is_optional);
    assert(door_is_plain || talk.door.zmtp.stage != ZMTP_OPEN || (is_listed && !is_plain));
    assert(door_is_plain || talk.door.messages <= made[0]);
    assert(is_plain || talk.client.messages <= made[1]);
    talk_end(&talk);
    return 0;
}
