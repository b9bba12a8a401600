#include "tests/unit/actors/store_stand.h"
#include "tests/unit/support/remove.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/log/batch.h"

void store_stand_reopen(struct store_stand *self)
{
    char problem[STORE_PROBLEM_BYTES];
    struct store_config config = {.path = self->path,
                                  .self = {.group = 2, .replica = 1, .replica_count = 3},
                                  .journal_bytes = self->journal_bytes};
    store_close(&self->store);
    enum wire_error error = store_open(&config, &self->store, problem);
    ck_assert_msg(error == WIRE_OK, "%s: %s", wire_error_text(error), problem);
    self->log = store_log(self->store);
}

void store_stand_begin(struct store_stand *self)
{
    snprintf(self->directory, sizeof self->directory, "/tmp/madkv-store-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(self->directory));
    snprintf(self->path, sizeof self->path, "%s/backer", self->directory);
    store_stand_reopen(self);
}

void store_stand_end(struct store_stand *self)
{
    store_close(&self->store);
    remove_all(self->directory);
}

void store_stand_put(struct store_stand *self, wire_slot slot, struct wire_ballot ballot, size_t size,
                     uint8_t fill)
{
    struct wire_batch head = {.origin = 1, .origin_start = 1};
    struct wire_command command = {.kind = WIRE_CALL_PLAIN, .tag = 1};
    struct wire_writer entry = {0};
    uint8_t *bytes;
    struct buf *body = buf_new(size, &bytes);
    memset(bytes, fill, size);
    command.body = buf_span(body);
    wire_command_encode(&command, &entry);
    struct buf *encoded = wire_writer_take(&entry);
    struct smr_log_entry put = {.slot = slot, .ballot = ballot};
    put.batch = wire_batch_build(&head, &encoded, 1);
    self->log.ops->put_slot(self->log.self, &put);
    buf_unref(&put.batch);
    buf_unref(&encoded);
    buf_unref(&body);
    wire_writer_free(&entry);
}

void store_stand_commit(struct store_stand *self)
{
    ck_assert_int_eq(self->log.ops->commit(self->log.self), WIRE_OK);
}
