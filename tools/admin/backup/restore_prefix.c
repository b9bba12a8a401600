#include "tools/admin/backup/restore_prefix.h"

#include <ctype.h>
#include <inttypes.h>

#include "client/cli/loader.h"
#include "client/lease/lease.h"
#include "client/net/key.h"
#include "client/redis/engine/rules/pairs.h"
#include "tools/admin/backup/merge.h"
#include "wire/auth/prefix.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"

struct restore {
    const struct restore_prefix_flags *flags;
    struct loader loader;
    uint64_t count;          /* of the backup's pairs with the prefix */
    uint64_t locks, engines; /* of those, the pairs that are left out */
    uint64_t others;         /* pairs without the prefix */
    uint32_t missing_slots;
};

/* Its holder or waiter has gone, and would block others until its TTL ends. */
static bool is_of_lock(struct span key, struct span value, uint64_t life_ms)
{
    const size_t holder_size = lease_holder(value).size;
    size_t end = holder_size + 1;
    while (end < value.size && isxdigit(value.data[end]))
        end++;
    return life_ms != 0 && (end == value.size || span_begins(key, span_text(QUEUE_PREFIX)));
}

static bool add_pair(void *context, struct span key, struct span value, uint64_t life_ms)
{
    struct restore *self = context;
    const char *prefix = self->flags->prefix;
    if (!span_begins(key, span_text(prefix)) && !wire_prefix_covers_key(prefix, key)) {
        if (++self->others % 100000 == 0)
            wire_say_fleeting("%" PRIu64 " pairs, and %" PRIu64 " of other prefixes", self->count,
                              self->others);
        if (self->others % 1000 == 0)
            loader_push(&self->loader);
        return loader_goes_on(&self->loader);
    }
    if (self->count++ == 0)
        loader_catch_signals();
    if (span_begins(key, span_text(ENGINE_MARK)))
        self->engines++;
    else if (is_of_lock(key, value, life_ms))
        self->locks++;
    else
        loader_add(&self->loader,
                   &(struct loader_pair){key, value,
                                         life_ms < WIRE_LIFE_MS_MAX ? life_ms : WIRE_LIFE_MS_MAX,
                                         self->count});
    return loader_goes_on(&self->loader);
}

static void report(const struct admin *admin, const struct restore *self)
{
    const uint64_t *fates = self->loader.fates;
    const bool is_dry = self->flags->is_dry, replaces = self->flags->replaces;
    const struct {
        const char *member;
        uint64_t count;
        const char *text;
    } lines[] = {
        {"created", fates[LOADER_STORED], is_dry ? "absent: would be created" : "absent: created"},
        {"replaced", replaces ? fates[LOADER_DIFFERENT] : 0,
         is_dry ? "different: would be replaced" : "different: replaced"},
        {"different", replaces ? 0 : fates[LOADER_DIFFERENT],
         "different: kept; --replace replaces them"},
        {"equal", fates[LOADER_EQUAL], "equal"},
        {"different_with_ttl", fates[LOADER_HELD],
         "different, with a TTL: kept, since such a key may be a lock"},
        {"changed_meanwhile", fates[LOADER_OVERTAKEN], "changed by clients meanwhile: kept"},
        {"of_locks", self->locks, "of locks and their waiters: left out"},
        {"of_engines", self->engines,
         "of Redis engines: left out; only a full restore brings an engine back"},
    };
    struct wire_writer line = {0};
    struct json json = {.out = &line};
    json_open(&json, '{');
    json_bool_member(&json, "dry_run", is_dry);
    json_number_member(&json, "missing_slots", self->missing_slots);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        json_number_member(&json, lines[i].member, lines[i].count);
        if (!admin->json && (i == 0 || lines[i].count > 0))
            printf("%9" PRIu64 " %s\n", lines[i].count, lines[i].text);
    }
    json_close(&json, '}');
    if (admin->json)
        admin_print_line(&line);
    wire_writer_free(&line);
}

static int conclude(const struct admin *admin, const struct restore *self, const char *path)
{
    if (self->loader.bad_number != 0) {
        wire_say("%s; %" PRIu64 " keys are done, and the same command does the rest",
                 self->loader.problem, self->loader.pairs);
        return WIRE_EXIT_FAILED;
    }
    if (self->count == 0) {
        wire_say("none of the %" PRIu64 " keys in '%s' begins with '%s'; try an older backup",
                 self->others, path, self->flags->prefix);
        return WIRE_EXIT_FAILED;
    }
    report(admin, self);
    return WIRE_EXIT_OK;
}

int restore_prefix(const struct admin *admin, const char *path,
                   const struct restore_prefix_flags *flags)
{
    struct restore self = {flags,
                           .loader = {.mode = flags->replaces ? LOADER_REPLACE : LOADER_CREATE,
                                      .is_dry = flags->is_dry}};
    const struct madkv_options options = {admin->manager_addrs, .notice = client_say_notice};
    const char *problem;
    client_key_export();
    if (madkv_open(&options, &self.loader.kv, &problem) != MADKV_OK)
        wire_say_die(WIRE_EXIT_FAILED, "%s", problem);
    const int status =
        merge_backup(path, (struct merge_visitor){add_pair, &self}, &self.missing_slots);
    loader_finish(&self.loader, self.count + 1);
    madkv_close(&self.loader.kv);
    return status == WIRE_EXIT_OK ? conclude(admin, &self, path) : status;
}
