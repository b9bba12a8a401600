#include "smr/snapshot/receiver.h"

#include "smr/applier/image.h"
#include "smr/applier/session.h"

static uint64_t place_of(const struct smr_mark *at, const struct wire_writer *image)
{
    return image != NULL ? image->size : smr_snapshot_place(smr_mark_key(at));
}

void smr_receiver_ask(const struct smr_mark *at, const struct wire_writer *image,
                      struct wire_message *ask)
{
    assert(ask->type == WIRE_MESSAGE_SNAPSHOT_ASK && ask->payload == NULL);
    ask->snapshot_ask.snapshot = at->snapshot;
    ask->snapshot_ask.image = image != NULL;
    ask->snapshot_ask.place = place_of(at, image);
    ask->payload = buf_copy(image != NULL ? span_of(NULL, 0) : smr_mark_key(at));
}

bool smr_receiver_is_next(const struct smr_mark *at, const struct wire_writer *image,
                          wire_slot from, const struct wire_snapshot_body *piece)
{
    bool is_wanted = at->snapshot == 0 ? piece->snapshot >= from : piece->snapshot == at->snapshot;
    return is_wanted && piece->image == (image != NULL) && piece->place == place_of(at, image);
}

static void add_pairs(struct smr_mark *at, struct span pairs)
{
    struct wire_reader in = wire_reader_of(pairs);
    struct span key;
    struct span value;
    struct span last = {0};
    while (smr_snapshot_next(&in, &key, &value)) {
        smr_totals_add(&at->totals, key, value);
        last = key;
    }
    if (last.size > 0) {
        memcpy(at->key, last.data, last.size);
        at->key_size = last.size;
    }
}

bool smr_receiver_take(struct smr_mark *at, struct wire_writer *image,
                       const struct wire_message *piece)
{
    struct span payload = buf_span(piece->payload);
    bool is_sound = image != NULL ? image->size + payload.size <= (size_t)WIRE_IMAGE_BYTES_MAX
                                  : smr_snapshot_check(payload, smr_mark_key(at)) == WIRE_OK;
    if (!is_sound || (payload.size == 0 && !piece->snapshot.last))
        return false;
    if (image != NULL) {
        wire_write_raw(image, payload);
    } else {
        add_pairs(at, payload);
        at->whole = piece->snapshot.last;
    }
    return true;
}

const char *smr_receiver_find_fault(const struct smr_mark *at, struct span image,
                                    const struct smr_machine_ops *machine)
{
    struct smr_image parts;
    if (smr_image_decode(image, &parts) != WIRE_OK)
        return "its image is malformed";
    if (parts.cluster != at->cluster || parts.group != at->group)
        return "it is of another group or cluster";
    if (parts.incarnation != at->incarnation)
        return "it is of another incarnation of the partition";
    if (parts.applied != at->snapshot)
        return "its image is of another slot";
    struct smr_sessions *sessions = smr_sessions_decode(parts.sessions);
    if (sessions == NULL)
        return "its sessions are malformed";
    smr_sessions_free(sessions);
    if (at->whole && !machine->fits(parts.part, &at->totals))
        return "its pairs are not those of its image";
    return NULL;
}
