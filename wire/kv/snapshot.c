#include "wire/kv/snapshot.h"

#include "wire/base/codec.h"
#include "wire/base/hash.h"

enum { ID_BYTES = 17 }; /* number, reign and home */

/* --- READ and READ_PART ----------------------------------------------------------------------- */

/* No view ends so: it ends with an empty bin, or with an id, whose reign is not 0. */
static const uint8_t FLAG[9];

static void code_read(struct wire_codec codec, struct wire_read *read)
{
    wire_code_array(codec, 3);
    WIRE_CODE_UINT(codec, read->mode, WIRE_READ_MODES - 1);
    wire_code_bin(codec, &read->views, WIRE_VIEWS_BYTES_MAX);
    wire_code_bin(codec, &read->check, WIRE_LARGE_COMMAND_BYTES_MAX);
}

void wire_read_encode(const struct wire_read *read, struct wire_writer *out)
{
    struct wire_read flagged = *read;
    struct wire_writer views = {0};
    if ((read->is_local || read->renews) &&
        read->views.size + sizeof FLAG <= WIRE_VIEWS_BYTES_MAX) {
        wire_write_raw(&views, read->views);
        wire_write_raw(&views, span_of(FLAG, sizeof FLAG));
        flagged.views = wire_writer_span(&views);
    }
    code_read(wire_writing(out), &flagged);
    wire_writer_free(&views);
}

static void decode_read(struct wire_reader *in, struct wire_read *read)
{
    code_read(wire_reading(in), read);
    struct span *views = &read->views;
    const bool has_flag = !in->bad && views->size >= sizeof FLAG &&
                          memcmp(views->data + views->size - sizeof FLAG, FLAG, sizeof FLAG) == 0;
    views->size -= has_flag ? sizeof FLAG : 0;
    read->is_local = has_flag && read->mode == WIRE_READ_OPEN;
    read->renews = has_flag && read->mode == WIRE_READ_AT;
}

enum wire_error wire_read_decode(struct span bytes, struct wire_read *read,
                                 struct wire_check *check)
{
    struct wire_reader in = wire_reader_of(bytes);
    decode_read(&in, read);
    check->guard_count = check->effect_count = 0;
    if (wire_read_end(&in) != WIRE_OK ||
        (read->check.size > 0 && wire_check_decode(read->check, check) != WIRE_OK))
        return WIRE_MALFORMED;
    return wire_check_changes(check) ? WIRE_MALFORMED : WIRE_OK;
}

struct wire_read wire_read_of(struct span bytes)
{
    struct wire_reader in = wire_reader_of(bytes);
    struct wire_read read = {0};
    decode_read(&in, &read);
    assert(!in.bad);
    return read;
}

static void code_answer(struct wire_codec codec, struct wire_read_answer *answer)
{
    const bool has_flags = !codec.reads && (answer->is_outdated || answer->lacks_bytes);
    const uint32_t more = wire_code_open_array(codec, has_flags ? 6 : 4);
    WIRE_CODE_UINT(codec, answer->state, WIRE_READ_STATES - 1);
    wire_code_bin(codec, &answer->checked, WIRE_RESULT_BYTES_MAX);
    wire_code_bin(codec, &answer->snapshot, WIRE_RESULT_BYTES_MAX);
    wire_code_bin(codec, &answer->contended, WIRE_RESULT_BYTES_MAX);
    if (has_flags || more >= 2) {
        wire_code_bool(codec, &answer->is_outdated);
        wire_code_bool(codec, &answer->lacks_bytes);
    }
    wire_code_skip(codec, more >= 2 ? more - 2 : more);
}

WIRE_ENCODER(wire_read_answer_encode, wire_read_answer, code_answer)
WIRE_DECODER(wire_read_answer_decode, wire_read_answer, code_answer)

/* --- ids -------------------------------------------------------------------------------------- */

static struct span id_of(const struct wire_deal *deal, uint8_t id[ID_BYTES])
{
    wire_put_u64(id, deal->number);
    wire_put_u64(id + 8, deal->reign);
    id[ID_BYTES - 1] = (uint8_t)deal->home;
    return span_of(id, ID_BYTES);
}

static bool has_id(struct span ids, const uint8_t id[ID_BYTES])
{
    for (size_t at = 0; at < ids.size; at += ID_BYTES)
        if (memcmp(ids.data + at, id, ID_BYTES) == 0)
            return true;
    return false;
}

void wire_ids_add(struct wire_writer *ids, const struct wire_deal *deal)
{
    uint8_t id[ID_BYTES];
    wire_write_raw(ids, id_of(deal, id));
}

bool wire_ids_have(struct span ids, const struct wire_deal *deal)
{
    uint8_t id[ID_BYTES];
    return has_id(ids, id_of(deal, id).data);
}

static void code_ids(struct wire_codec codec, struct span *ids)
{
    wire_code_bin(codec, ids, (size_t)WIRE_DEALS_OPEN_MAX * ID_BYTES);
    WIRE_EXPECT(codec, ids->size % ID_BYTES == 0);
}

/* --- marks and views -------------------------------------------------------------------------- */

static void code_mark(struct wire_codec codec, struct wire_read_mark *mark)
{
    wire_code_array(codec, 7);
    wire_code_u64(codec, &mark->undo_id);
    wire_code_u64(codec, &mark->place);
    wire_code_u64(codec, &mark->gone_ms);
    wire_code_u64(codec, &mark->alive_ms);
    wire_code_u64(codec, &mark->forgotten_at);
    code_ids(codec, &mark->committed);
    code_ids(codec, &mark->prepared);
}

WIRE_ENCODER(wire_read_mark_encode, wire_read_mark, code_mark)
WIRE_DECODER(wire_read_mark_decode, wire_read_mark, code_mark)

static void code_view(struct wire_codec codec, struct wire_view *view)
{
    wire_code_array(codec, 8);
    WIRE_CODE_UINT(codec, view->partition, WIRE_PARTITION_COUNT_MAX - 1);
    wire_code_u64(codec, &view->undo_id);
    wire_code_u64(codec, &view->first);
    wire_code_u64(codec, &view->last);
    wire_code_u64(codec, &view->gone_ms);
    wire_code_u64(codec, &view->alive_ms);
    code_ids(codec, &view->visible);
    code_ids(codec, &view->uncertain);
}

WIRE_ENCODER(wire_view_write, wire_view, code_view)

bool wire_views_are_several(struct span views)
{
    struct wire_reader in = wire_reader_of(views);
    code_view(wire_reading(&in), &(struct wire_view){0});
    return wire_read_more(&in);
}

bool wire_view_find(struct span views, uint32_t partition, struct wire_view *view)
{
    for (struct wire_reader in = wire_reader_of(views); wire_read_more(&in);) {
        code_view(wire_reading(&in), view);
        if (!in.bad && view->partition == partition)
            return true;
    }
    return false;
}

struct wire_view wire_view_between(uint32_t partition, const struct wire_read_mark *first,
                                   const struct wire_read_mark *last)
{
    return (struct wire_view){.partition = partition,
                              .undo_id = first->undo_id,
                              .first = first->place,
                              .last = last->place,
                              .gone_ms = first->gone_ms,
                              .alive_ms = last->alive_ms};
}

/* Sorts prepared parts by the marks of their homes. */
struct sorter {
    const struct wire_read_marks *homes[WIRE_PARTITION_COUNT_MAX]; /* NULL: not in the snapshot */
    struct wire_writer visible, uncertain;
};

/* A commit record may have come and gone between the marks, but only by a FORGET. */
static void sort_parts(struct sorter *self, struct span prepared, struct span sorted)
{
    for (size_t at = 0; at < prepared.size; at += ID_BYTES) {
        const uint8_t *id = prepared.data + at;
        const struct wire_read_marks *home = self->homes[id[ID_BYTES - 1]];
        if (has_id(sorted, id))
            continue;
        if (home != NULL && has_id(home->first.committed, id))
            wire_write_raw(&self->visible, span_of(id, ID_BYTES));
        else if (home == NULL || has_id(home->last.committed, id) ||
                 home->last.forgotten_at > home->first.place)
            wire_write_raw(&self->uncertain, span_of(id, ID_BYTES));
    }
}

void wire_views_write(const struct wire_read_marks *marks, size_t count, struct wire_writer *out)
{
    static_assert(WIRE_PARTITION_COUNT_MAX == UINT8_MAX + 1, "a byte of an id names its home");
    struct sorter sorter = {0};
    for (size_t i = 0; i < count; i++)
        sorter.homes[marks[i].partition] = &marks[i];
    for (const struct wire_read_marks *own = marks; own < marks + count; own++) {
        struct wire_view view = wire_view_between(own->partition, &own->first, &own->last);
        wire_writer_clear(&sorter.visible);
        wire_writer_clear(&sorter.uncertain);
        sort_parts(&sorter, own->last.prepared, span_of(NULL, 0));
        sort_parts(&sorter, own->first.prepared, own->last.prepared);
        view.visible = wire_writer_span(&sorter.visible);
        view.uncertain = wire_writer_span(&sorter.uncertain);
        wire_view_write(&view, out);
    }
    wire_writer_free(&sorter.visible);
    wire_writer_free(&sorter.uncertain);
}
