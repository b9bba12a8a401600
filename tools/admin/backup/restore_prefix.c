#include "tools/admin/backup/restore_prefix.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "client/cli/loader.h"
#include "client/lease/lease.h"
#include "client/net/key.h"
#include "client/redis/engine/rules/pairs.h"
#include "tools/admin/backup/merge.h"
#include "tools/admin/broadcast.h"
#include "tools/admin/follow/until.h"
#include "tools/admin/follow/when.h"
#include "tools/monitor/words.h"
#include "wire/auth/prefix.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

enum { SHORT_MS = 3600 * 1000 }; /* a lock's TTL is 10 s by default, and a session's is hours */

struct restore {
    const struct restore_prefix_flags *flags;
    const char *path;
    const struct archive *archive;
    const struct wire_shape *shape;
    struct loader loader;
    uint64_t count;                   /* of the backup's pairs with the prefix */
    uint64_t locks, engines, expired; /* of those, the pairs that are left out */
    uint64_t lookalikes;              /* and those that are taken although they look like locks */
    uint64_t others;                  /* pairs without the prefix */
    bool is_declined;                 /* the user does not want them */
};

static bool has_locks(const struct restore_prefix_flags *flags, const char *word)
{
    return strcmp(flags->locks == NULL ? "short" : flags->locks, word) == 0;
}

void restore_prefix_check(const struct admin *admin, const struct restore_prefix_flags *flags)
{
    if (!has_locks(flags, "short") && !has_locks(flags, "all") && !has_locks(flags, "none"))
        wire_flags_fail(admin->program, "locks", flags->locks, "short, all or none");
    until_take(admin);
}

static bool looks_like_lock(struct span value)
{
    size_t end = lease_holder(value).size + 1;
    while (end < value.size && isxdigit(value.data[end]))
        end++;
    return end == value.size;
}

/* A lock's holder or waiter has gone, and would block others until its TTL ends. The value alone
 * cannot tell, so the first key of each guess is named. Returns true if the pair is left out. */
static bool judge_lock(struct restore *self, struct span key, struct span value, uint64_t life_ms)
{
    const bool is_waiter = span_begins(key, span_text(QUEUE_PREFIX));
    if (life_ms == 0 || (!is_waiter && !looks_like_lock(value)))
        return false;
    const bool is_lock = has_locks(self->flags, "all") ||
                         (has_locks(self->flags, "short") && (is_waiter || life_ms <= SHORT_MS));
    if ((is_lock ? self->locks++ : self->lookalikes++) == 0 && self->flags->locks == NULL) {
        struct wire_writer name = {0};
        wire_write_key(&name, "", key);
        wire_say("%.*s looks like a lock%s", (int)name.size, (const char *)name.data,
                 is_lock ? ", so such keys are left out; --locks none takes them"
                         : ", but has a TTL of over an hour, so such keys are taken; --locks all "
                           "leaves them out");
        wire_writer_free(&name);
    }
    return is_lock;
}

/* Servers of 0.5.0 ignore the message. */
static void tell_nodes(const struct restore *self)
{
    struct wire_message notice = {.type = WIRE_MESSAGE_RESTORING,
                                  .restoring = {.cluster = self->archive->cluster,
                                                .time_s = self->archive->time_s,
                                                .replaces = self->loader.mode == LOADER_REPLACE},
                                  .payload = buf_copy(span_text(self->flags->prefix))};
    if (!self->flags->is_dry && broadcast_to_servers(self->shape, &notice).answered == 0)
        wire_warn("no server has logged this restore: they run 0.5.0 or older, or this key may "
                  "not write");
    wire_message_clear(&notice);
}

/* Names the backup. Returns false if it is of another cluster, and the user does not want it. */
static bool introduce(const struct restore *self)
{
    char when[WHEN_BYTES], age[WORDS_BYTES], answer[16] = "";
    const uint64_t cluster = self->shape->map.cluster;
    wire_say("'%s' is a backup of %s cluster, %016" PRIx64 ", as of %s, %s ago", self->path,
             self->archive->cluster == cluster ? "this" : "another", self->archive->cluster,
             when_text(archive_time_ms(self->archive), when), words_age(age, self->loader.age_ms));
    if (self->archive->cluster == cluster || self->flags->is_confirmed)
        return true;
    wire_warn("this cluster is %016" PRIx64 ", and %s the keys of another one", cluster,
              self->flags->is_dry ? "would get" : "is about to get");
    if (self->flags->is_dry || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return true;
    (void)fputs("Write them? [y/N] ", stderr);
    if (fgets(answer, sizeof answer, stdin) != NULL &&
        (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0))
        return true;
    return false;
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
    if (self->count++ == 0) {
        self->is_declined = !introduce(self);
        if (self->is_declined)
            return false;
        tell_nodes(self);
        loader_catch_signals();
    }
    if (span_begins(key, span_text(ENGINE_MARK)))
        self->engines++;
    else if (self->flags->skips_expired && life_ms != 0 && life_ms <= self->loader.age_ms)
        self->expired++;
    else if (!judge_lock(self, key, value, life_ms))
        loader_add(&self->loader,
                   &(struct loader_pair){key, value,
                                         life_ms < WIRE_LIFE_MS_MAX ? life_ms : WIRE_LIFE_MS_MAX,
                                         self->count});
    return loader_goes_on(&self->loader);
}

static void report(const struct admin *admin, const struct restore *self)
{
    const uint64_t *fates = self->loader.fates;
    const bool is_dry = self->flags->is_dry, replaces = self->loader.mode == LOADER_REPLACE;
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
        {"replaced_ttl", replaces ? fates[LOADER_OTHER_TTL] : 0,
         is_dry ? "equal, with another TTL: would get the backup's"
                : "equal, with another TTL: got the backup's"},
        {"different_ttl", replaces ? 0 : fates[LOADER_OTHER_TTL],
         "equal, with another TTL: kept; --replace gives them the backup's"},
        {"equal", fates[LOADER_EQUAL], "equal"},
        {"different_with_ttl", fates[LOADER_HELD],
         "different, with a TTL: kept, since they may be locks; --replace_with_ttl replaces them"},
        {"changed_meanwhile", fates[LOADER_OVERTAKEN], "changed by clients meanwhile: kept"},
        {"of_locks", self->locks, "of locks and their waiters: left out"},
        {"of_engines", self->engines,
         "of Redis engines: left out; only a full restore brings an engine back"},
        {"expired", self->expired, "would have expired by now: left out"},
        {"like_locks", self->lookalikes, "of all these look like locks, and count as data"},
        {"revived", self->loader.revived,
         "of all these would have expired by now, and live again; --without_expired leaves them "
         "out"},
    };
    struct wire_writer line = {0};
    struct json json = {.out = &line};
    json_open(&json, '{');
    json_bool_member(&json, "dry_run", is_dry);
    json_number_member(&json, "missing_slots", self->archive->missing_slots);
    if (self->archive->moment_ms != 0)
        json_number_member(&json, "moment_ms", self->archive->moment_ms);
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

static int conclude(const struct admin *admin, const struct restore *self)
{
    if (self->is_declined) {
        wire_say("nothing was written");
        return WIRE_EXIT_FAILED;
    }
    if (self->loader.bad_number != 0) {
        wire_say("%s; %" PRIu64 " keys are done, and the same command does the rest",
                 self->loader.problem, self->loader.pairs);
        return WIRE_EXIT_FAILED;
    }
    if (self->count == 0) {
        wire_say("none of the %" PRIu64 " keys in '%s' begins with '%s'; try an older backup",
                 self->others, self->path, self->flags->prefix);
        return WIRE_EXIT_FAILED;
    }
    report(admin, self);
    return WIRE_EXIT_OK;
}

static int load(const struct admin *admin, struct restore *self, const struct archive_place *place)
{
    const struct madkv_options options = {admin->manager_addrs, .notice = client_say_notice};
    const char *problem;
    self->loader.age_ms = when_age_ms(archive_time_ms(self->archive));
    client_key_export();
    if (madkv_open(&options, &self->loader.kv, &problem) != MADKV_OK)
        wire_say_die(WIRE_EXIT_FAILED, "%s", problem);
    const int status = merge_backup(place, self->archive, (struct merge_visitor){add_pair, self});
    loader_finish(&self->loader, self->count + 1);
    madkv_close(&self->loader.kv);
    return status == WIRE_EXIT_OK ? conclude(admin, self) : status;
}

int restore_prefix(const struct admin *admin, const char *path,
                   const struct restore_prefix_flags *flags)
{
    struct wire_shape shape = client_cluster_shape(admin->cluster);
    struct archive *archive = wire_calloc(1, sizeof *archive);
    const bool replaces = flags->replaces || flags->replaces_held;
    struct restore self = {flags, path, archive, &shape,
                           .loader = {.mode = replaces ? LOADER_REPLACE : LOADER_CREATE,
                                      .is_dry = flags->is_dry,
                                      .replaces_held = flags->replaces_held}};
    struct archive_place place;
    int status = until_open(path, until_take(admin), &place, archive);
    if (status == WIRE_EXIT_OK) {
        status = load(admin, &self, &place);
        archive_close(&place);
    }
    free(archive);
    wire_shape_free(&shape);
    return status;
}
