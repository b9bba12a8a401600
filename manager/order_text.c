#include "manager/order_text.h"

#include <inttypes.h>

#include "wire/auth/access.h"
#include "wire/cli/text.h"
#include "wire/cli/words.h"
#include "wire/cluster/note.h"
#include "wire/cluster/restore.h"
#include "wire/cluster/shape.h"

enum { CHANGES_NAMED = 8 };

static void write_change(const struct wire_access_entry *entry, struct wire_writer *out)
{
    const struct wire_listed *client = &entry->client;
    if (entry->is_removed) {
        wire_write_format(out, "; a key of %s is removed", client->name);
        return;
    }
    wire_write_format(out, "; %s has the right %s", client->name, wire_right_text(client->right));
    if (client->prefix[0] != '\0')
        wire_write_format(out, " for %s", client->prefix);
}

/* An order holds the whole list, so only its answer shows what has changed. All of the first list is new. */
static void write_changes(const struct wire_access_call *call, struct span bytes,
                          struct wire_writer *out)
{
    struct wire_access_answer answer;
    struct wire_access list = {0};
    size_t changes = 0;
    if (wire_access_answer_decode(bytes, &answer) == WIRE_OK && answer.verdict == WIRE_ACCESS_OK &&
        wire_access_decode(answer.list, &list) == WIRE_OK && list.version > call->seen) {
        wire_write_format(
            out, "has ordered version %" PRIu64 " of the list of clients: credentials are %s",
            list.version, list.is_required ? "required" : "optional");
        for (size_t i = 0; i < list.count; i++) {
            if ((call->seen == 0 || list.entries[i].version == list.version) &&
                changes++ < CHANGES_NAMED)
                write_change(&list.entries[i], out);
        }
    }
    if (changes > CHANGES_NAMED)
        wire_write_format(out, "; and %zu more", changes - CHANGES_NAMED);
    wire_access_free(&list);
}

static void write_shape_order(const struct wire_shape_call *call, struct wire_writer *out)
{
    if (call->op == WIRE_SHAPE_TAGS)
        wire_write_text(out, "orders `tags on`");
    else if (call->op == WIRE_SHAPE_MANAGERS)
        wire_write_format(out, "orders `managers %u`", call->replicas);
    else if (call->partitions != 0)
        wire_write_format(out, "orders `partitions %" PRIu32 "`", call->partitions);
    else
        wire_write_format(out, "orders `replicas %u`", call->replicas);
}

/* Taking the operators' lease is no order, and its holder renews it all the time. */
static void write_order(struct span body, struct wire_writer *out)
{
    struct wire_shape_call shape;
    struct wire_seat_call move;
    struct wire_restore_call restore;
    struct wire_note_call note;
    char node[WIRE_NODE_TEXT_MAX];
    if (wire_shape_call_decode(body, &shape) == WIRE_OK) {
        write_shape_order(&shape, out);
        wire_shape_call_free(&shape);
    } else if (wire_seat_call_decode(body, &move) == WIRE_OK) {
        wire_write_format(out, "orders the replacement of %s by ",
                          wire_node_text(move.seat.group, move.seat.replica, node));
        wire_text_escape(span_text(move.seat.api), out);
    } else if (wire_restore_call_decode(body, &restore) == WIRE_OK) {
        wire_write_text(out, restore.op == WIRE_RESTORE_BEGIN ? "orders a restore"
                                                              : "orders the end of a restore");
    } else if (wire_note_call_decode(body, &note) == WIRE_OK && note.op != WIRE_NOTE_TAKE) {
        wire_write_text(out, note.op == WIRE_NOTE_BACKUP ? "has made a backup"
                                                         : "asks to free the operators' lease");
    }
}

void order_text_write(struct span body, struct span answer, struct wire_writer *out)
{
    struct wire_access_call access;
    const bool is_of_access = wire_access_call_decode(body, &access) == WIRE_OK;
    if (is_of_access && answer.size > 0)
        write_changes(&access, answer, out);
    else if (is_of_access)
        wire_write_text(out, "orders a change of the list of clients");
    else if (answer.size == 0)
        write_order(body, out);
}
