/* madkv-admin restore: writes the pairs of a backup into an empty cluster of any shape, through its
 * clients' port (wire/kv/fill.h). */
#include <inttypes.h>
#include <stdlib.h>

#include "client/net/net.h"
#include "server/store/kv_value.h"
#include "smr/snapshot/snapshot.h"
#include "tools/admin/admin.h"
#include "tools/admin/backup/archive.h"
#include "tools/admin/backup/earlier.h"
#include "tools/admin/backup/floor.h"
#include "tools/admin/backup/restore_clients.h"
#include "tools/admin/backup/restore_lock.h"
#include "tools/admin/backup/restore_prefix.h"
#include "tools/admin/backup/summary.h"
#include "tools/admin/cluster/reshape.h"
#include "tools/admin/follow/until.h"
#include "tools/admin/follow/when.h"
#include "tools/admin/progress.h"
#include "wire/cli/say.h"
#include "wire/cluster/origin.h"
#include "wire/kv/fill.h"
#include "wire/kv/kv.h"

enum {
    FILL_BYTES = 256 * 1024, /* of pairs in one command; a single pair may exceed it */
    OPEN_MAX = 16,           /* commands under way */
    KEY_BYTES = 16,
};

static_assert(WIRE_KEY_BYTES_MAX + WIRE_VALUE_BYTES_MAX + 1024 < WIRE_COMMAND_BYTES_MAX,
              "a pair of any size fits a command of its own");

static bool without_tags, without_clients, cancels;
static struct restore_prefix_flags of_prefix;

struct restore {
    const struct admin *admin;      /* the command line */
    struct client_net *net;         /* the new cluster */
    const struct archive *archive;  /* what is restored */
    const struct wire_shape *shape; /* of the new cluster */
    struct restore_clients clients; /* the lists of clients */
    bool is_repeated;               /* an earlier command was interrupted */
    uint32_t count;                 /* partitions of the new cluster */
    uint64_t floor;                 /* new versions begin above it */
    bool is_unfinished; /* the cluster may hold a part of the backup, and a repetition can go on */
    uint64_t revived;   /* keys whose TTL would have ended by now */
    uint64_t age_ms;    /* of the backup */
    uint64_t parted;    /* keys outside the partition of their {tag} */
    struct wire_writer pairs[WIRE_PARTITION_COUNT_MAX]; /* by partition: not yet sent */
    unsigned open;                                      /* commands under way */
    uint32_t over;                                      /* partitions that were restored already */
    int status; /* exit status; a failure is reported once */
};

static void fail(struct restore *self, const char *why)
{
    if (self->status == WIRE_EXIT_OK)
        wire_say("%s", why);
    self->status = WIRE_EXIT_FAILED;
}

/* Fails in a way that repeating the command cannot mend. */
static void fail_for_good(struct restore *self, const char *why)
{
    fail(self, why);
    self->is_unfinished = false;
}

/* Waits for the end of one command. */
static void take_one(struct restore *self)
{
    struct client_done done;
    if (client_net_wait(self->net, WIRE_NEVER, &done) != CLIENT_NET_DONE)
        return;
    self->open--;
    uint8_t outcome =
        done.outcome == CLIENT_OK && done.value.size == 1 ? done.value.data[0] : WIRE_FILL_OUTCOMES;
    if (outcome == WIRE_FILL_REFUSED)
        fail_for_good(self, "the cluster holds other data, and nothing of that was changed: "
                            "restore into a new, empty cluster, or give --prefix");
    else if (done.reason == CLIENT_REASON_OLDER)
        fail(self, "a replica of the cluster is down, or of a version that knows no restores: "
                   "start all of its replicas "
                   "with this version");
    else if (done.reason == CLIENT_REASON_DENIED)
        fail(self, wire_admin_outcome_text(WIRE_ADMIN_DENIED));
    else if (outcome >= WIRE_FILL_OUTCOMES)
        fail(self, "the cluster did not take the pairs; repeat the command");
    self->over += outcome == WIRE_FILL_OVER;
    buf_unref(&done.result);
}

/* Waits for all open commands. Stops at a failure, as a partition may be down. */
static void drain(struct restore *self)
{
    while (self->open > 0 && self->status == WIRE_EXIT_OK)
        take_one(self);
}

/* Returns some key that the partition owns, to route a command there. */
static struct span key_of(const struct restore *self, uint32_t partition, char text[KEY_BYTES])
{
    struct span key = span_of(NULL, 0);
    for (uint32_t i = 0; key.size == 0 || wire_shape_owner(self->shape, key) != partition; i++)
        key = span_of(text, (size_t)snprintf(text, KEY_BYTES, "%" PRIu32, i));
    return key;
}

static void send_fill(struct restore *self, uint32_t partition, bool last)
{
    char text[KEY_BYTES];
    struct wire_writer body = {0}, *pairs = &self->pairs[partition];
    struct wire_fill fill = {.id = self->archive->id,
                             .floor = self->floor,
                             .last = last,
                             .pairs = wire_writer_span(pairs)};
    wire_fill_encode(&fill, &body);
    struct client_call call = {.op = WIRE_KV_FILL,
                               .key = key_of(self, partition, text),
                               .value = wire_writer_span(&body),
                               .unordered = true};
    while (self->open >= OPEN_MAX && self->status == WIRE_EXIT_OK)
        take_one(self);
    if (client_net_submit(self->net, client_clock(), &call) != 0)
        self->open++;
    else
        fail(self, "the client takes no more commands");
    wire_writer_free(&body);
    wire_writer_clear(pairs);
}

/* Fails if clients may have changed pairs since an interrupted restore: sending all pairs again
 * could undo their changes. */
static void check_earlier(struct restore *self)
{
    enum earlier earlier = earlier_look(self->shape, self->count); /* retiring ones may be down */
    self->is_repeated = earlier != EARLIER_NONE;
    if (earlier == EARLIER_CHANGED)
        fail_for_good(self, "clients have changed pairs since an earlier restore into this cluster "
                            "was interrupted, and going on could undo that: restore into a new, "
                            "empty cluster");
    else if (earlier == EARLIER_UNKNOWN)
        fail(self, "an earlier restore into this cluster was interrupted, and it cannot be told "
                   "whether clients have changed pairs since, because servers were restarted or do "
                   "not answer: restore into a new, empty cluster");
}

/* Waits for all open commands, then sends a FILL to each partition. */
static void send_to_all(struct restore *self, bool last)
{
    drain(self);
    if (last && self->is_repeated)
        check_earlier(self); /* clients may have come in during this run */
    for (uint32_t i = 0; i < self->count && self->status == WIRE_EXIT_OK; i++)
        send_fill(self, i, last);
    drain(self);
}

static void add_pair(struct restore *self, const struct archive_part *part, struct span key,
                     struct span stored)
{
    struct kv_head head;
    struct wire_fill_pair pair = {.key = key, .value = kv_value_read(stored, &head)};
    uint32_t partition = wire_shape_owner(self->shape, key);
    if (head.expiry != 0 && head.expiry <= part->log_time_ms)
        return; /* it had expired at the time of the backup */
    self->parted += partition != wire_table_partition(&self->shape->table, key, true);
    pair.version = head.version;
    pair.life = head.expiry == 0 ? 0 : head.expiry - part->log_time_ms;
    self->revived += pair.life != 0 && pair.life <= self->age_ms;
    if (self->pairs[partition].size > 0 &&
        self->pairs[partition].size + key.size + pair.value.size > FILL_BYTES)
        send_fill(self, partition, false);
    wire_fill_add(&pair, &self->pairs[partition]);
}

static void send_part(struct restore *self, const struct archive_place *place, uint32_t partition)
{
    const struct archive_part *part = &self->archive->parts[partition];
    struct archive_file file;
    struct span pairs = {0}, key, value;
    int status = archive_file_open(place, partition, &file);
    while (status == WIRE_EXIT_OK && self->status == WIRE_EXIT_OK) {
        status = archive_file_read(&file, part, &pairs);
        if (status != WIRE_EXIT_OK || pairs.size == 0)
            break;
        struct wire_reader in = wire_reader_of(pairs);
        while (smr_snapshot_next(&in, &key, &value) && self->status == WIRE_EXIT_OK)
            add_pair(self, part, key, value);
        wire_say_fleeting("partition %" PRIu32 " of %" PRIu32 " of the backup: %" PRIu64 " MB",
                          partition, self->archive->partition_count, file.part.bytes / 1000000);
    }
    archive_file_close(&file);
    self->status = self->status == WIRE_EXIT_OK ? status : self->status;
}

/* --- tags ------------------------------------------------------------------------------------- */

static bool lacks_tags(const struct restore *self)
{
    return self->archive->tags == ARCHIVE_TAGS_ON && !self->shape->has_tags && !without_tags;
}

/* Turns tags on. A single partition does not need them yet, but it may grow or be backed up. */
static void take_tags_on(const struct admin *admin)
{
    const struct wire_shape_call call = {.op = WIRE_SHAPE_TAGS};
    const char *problem = "the managers did not answer";
    struct cluster cluster;
    if (cluster_learn(admin, &cluster)) {
        problem = reshape_order(admin, &cluster, &call);
        cluster_free(&cluster);
    }
    if (problem == NULL)
        wire_say("the backup is of a cluster with tags, so this one has tags from now on");
    else
        wire_say("the backup is of a cluster with tags: order `madkv-admin tags on` before this "
                 "one grows. That failed now: %s",
                 problem);
}

static void tell_parted(const struct restore *self)
{
    if (self->parted > 0 && self->archive->tags == ARCHIVE_TAGS_UNKNOWN)
        wire_say("this cluster has no tags, so keys with the same {tag} are in different "
                 "partitions. The backup does not say whether its cluster had tags: if so, restore "
                 "it into one whose managers have --key_tags on");
}

/* --- the whole -------------------------------------------------------------------------------- */

/* Sets *is_over, and changes nothing, if the cluster has restored this backup before. */
static void restore(struct restore *self, const struct archive_place *place, bool *is_over)
{
    send_to_all(self, false); /* does each partition take this backup? */
    *is_over = self->over == self->count;
    if (self->status == WIRE_EXIT_OK && !*is_over)
        check_earlier(self);
    if (self->status != WIRE_EXIT_OK || *is_over)
        return;
    self->is_unfinished = true;
    self->status =
        restore_clients_order(&self->clients, place); /* before there is anything to read */
    if (lacks_tags(self))
        take_tags_on(self->admin);
    for (uint32_t i = 0; i < self->archive->partition_count && self->status == WIRE_EXIT_OK; i++)
        send_part(self, place, i);
    for (uint32_t i = 0; i < self->count && self->status == WIRE_EXIT_OK; i++)
        send_fill(self, i, false);
    drain(self);
    if (self->status == WIRE_EXIT_OK)
        send_to_all(self, true);
    if (self->status == WIRE_EXIT_OK)
        tell_parted(self);
    if (self->status == WIRE_EXIT_OK && self->revived > 0)
        wire_say("%" PRIu64 " keys, such as locks or sessions, would have expired by now; they are "
                 "back with the TTL that they had left",
                 self->revived);
}

static uint64_t choose_floor(const struct archive *archive)
{
    struct floor floor = floor_choose(archive, (uint64_t)client_date() * 1000);
    if (floor.is_doubtful)
        wire_say("the backup is ahead of this host's clock. New versions will be above those in "
                 "the backup, but may repeat others that were given since it was made");
    return floor.version;
}

/* Runs under the managers' lock, so the shape cannot change. */
static void restore_locked(struct restore *self, const struct archive_place *place, bool *is_over)
{
    struct client_net_config config = {.core = self->admin->managers.core,
                                       .notice = client_say_notice};
    config.core.cluster = client_cluster_id(self->admin->cluster);
    struct wire_shape shape = {0};
    if (!admin_learn_shape(self->admin, &shape)) {
        self->status = WIRE_EXIT_FAILED;
        return;
    }
    self->shape = &shape;
    self->count = shape.wished_partitions;
    if (lacks_tags(self) && self->count > 1) {
        fail(self, "the backup is of a cluster with tags, and this one has none, so keys with the "
                   "same {tag} would part: found it anew with --key_tags on for its managers, or "
                   "give --without_tags");
    } else {
        self->floor = choose_floor(self->archive);
        self->age_ms = when_age_ms(archive_time_ms(self->archive));
        self->net = client_net_new(&config);
        restore(self, place, is_over);
        client_net_destroy(&self->net);
    }
    for (uint32_t i = 0; i < self->count; i++)
        wire_writer_free(&self->pairs[i]);
    self->shape = NULL;
    wire_shape_free(&shape);
}

/* Reads the shape first, as that reports wrong addresses of the managers. */
static bool read_lock(const struct admin *admin, struct wire_restore_lock *lock)
{
    struct wire_shape shape = {0};
    bool is_founded = admin_learn_shape(admin, &shape);
    wire_shape_free(&shape);
    return is_founded && restore_lock_read(admin, lock);
}

/* Lets the source's running clients in. A failure is a warning, since all pairs are restored. */
static void tell_origin(const struct restore *self)
{
    const struct wire_origin origin = {.cluster = self->archive->cluster,
                                       .date_ms = (uint64_t)(client_date() / WIRE_MS)};
    struct wire_writer body = {0}, answer = {0};
    wire_origin_encode(&origin, &body);
    const char *problem =
        admin_ask(self->admin, WIRE_CALL_PLAIN, wire_writer_span(&body), ADMIN_QUEST_TIME, &answer);
    if (problem != NULL)
        wire_warn("the restore is complete, but running clients of the old cluster cannot follow "
                  "it; restart them: %s",
                  problem);
    wire_writer_free(&body);
    wire_writer_free(&answer);
}

static void restore_into(struct restore *self, const struct archive_place *place, bool *is_over)
{
    struct wire_restore_lock lock = {0};
    self->status = archive_check_pairs(place, self->archive); /* before anything is written */
    if (self->status == WIRE_EXIT_OK && !without_clients &&
        archive_check_access(place, self->archive) != WIRE_EXIT_OK) {
        wire_say("--without_clients restores only the pairs");
        self->status = WIRE_EXIT_STORAGE;
    }
    if (self->status != WIRE_EXIT_OK)
        return;
    bool is_read = read_lock(self->admin, &lock);
    const bool was_locked = self->is_unfinished = lock.backup != 0;
    if (is_read && !without_clients)
        is_read = restore_clients_check(&self->clients, place, self->archive) == WIRE_EXIT_OK;
    if (!is_read || !restore_lock_take(self->admin, self->archive->id, &lock)) {
        self->status = WIRE_EXIT_FAILED;
        return;
    }
    restore_locked(self, place, is_over);
    bool ends_now = !*is_over || was_locked; /* else an old copy would pass for a new restore */
    if (self->status == WIRE_EXIT_OK && ends_now && self->archive->cluster != 0)
        tell_origin(self);
    bool keeps_lock = self->status != WIRE_EXIT_OK && self->is_unfinished;
    if (!keeps_lock && !restore_lock_free(self->admin, &lock))
        self->status = WIRE_EXIT_FAILED;
}

static int cancel(const struct admin *admin)
{
    struct wire_restore_lock lock;
    if (!read_lock(admin, &lock) || (lock.backup != 0 && !restore_lock_free(admin, &lock)))
        return WIRE_EXIT_FAILED;
    PROGRESS_TELL(admin, "done", "%s",
                  lock.backup == 0 ? "No restore is under way."
                                   : "The restore is given up. The pairs that it wrote stay.");
    return WIRE_EXIT_OK;
}

/* An unfinished restore could not go on after other writes. */
static int run_for_prefix(const struct admin *admin, const char *path)
{
    const size_t size = of_prefix.prefix == NULL ? 0 : strlen(of_prefix.prefix);
    struct wire_restore_lock lock;
    if (size == 0 || size > WIRE_KEY_BYTES_MAX)
        wire_flags_fail(admin->program, "prefix", of_prefix.prefix,
                        "the first 1 to %d bytes of the keys to bring back", WIRE_KEY_BYTES_MAX);
    if (cancels)
        wire_flags_fail(admin->program, "cancel", "it and --prefix", "only one of them");
    restore_prefix_check(admin, &of_prefix);
    if (!read_lock(admin, &lock))
        return WIRE_EXIT_FAILED;
    if (lock.backup == 0)
        return restore_prefix(admin, path, &of_prefix);
    wire_say("a full restore is under way, or was interrupted: let it end, repeat it, or give it "
             "up with --cancel");
    return WIRE_EXIT_FAILED;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    if (count != (cancels ? 0 : 1))
        wire_flags_fail(admin->program, NULL, count == 0 ? NULL : arguments[0], "%s",
                        cancels ? "no argument beside --cancel" : "DIR");
    if (cancels && until_given != NULL)
        wire_flags_fail(admin->program, "cancel", "it and --until", "only one of them");
    if (of_prefix.prefix != NULL || of_prefix.replaces || of_prefix.is_dry ||
        of_prefix.replaces_held || of_prefix.skips_expired || of_prefix.locks != NULL)
        return run_for_prefix(admin, arguments[0]);
    if (cancels)
        return cancel(admin);
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct restore *self = wire_calloc(1, sizeof *self);
    struct archive_place place;
    wire_time begun = client_clock();
    bool is_over = false;
    self->admin = self->clients.log.admin = admin;
    self->archive = archive;
    self->status = until_open(arguments[0], until_take(admin), &place, archive);
    if (self->status == WIRE_EXIT_OK) {
        restore_into(self, &place, &is_over);
        archive_close(&place);
    }
    if (is_over)
        wire_say("this backup was restored into this cluster before; nothing was changed");
    if (self->status == WIRE_EXIT_OK && (!is_over || admin->json))
        summary_print(admin, "restored", arguments[0], archive, client_clock() - begun);
    int status = self->status;
    restore_clients_free(&self->clients);
    free(self);
    free(archive);
    return status;
}

static const struct wire_flag flags[] = {
    {.name = "prefix",
     .argument = "P",
     .help = "of dump and restore: only keys that begin so",
     .text = &of_prefix.prefix},
    {.name = "replace",
     .help = "of restore --prefix: also replace keys that have another value",
     .on = &of_prefix.replaces},
    {.name = "dry_run",
     .help = "of restore --prefix: only count the keys",
     .on = &of_prefix.is_dry},
    {.name = "replace_with_ttl",
     .help = "of restore --prefix: as --replace, and also keys with a TTL, which may be locks",
     .on = &of_prefix.replaces_held},
    {.name = "locks",
     .argument = "short|all|none",
     .help = "of restore --prefix: which keys that look like locks are left out (default: short)",
     .text = &of_prefix.locks},
    {.name = "without_expired",
     .help = "of restore --prefix: leave out keys whose TTL would have ended by now",
     .on = &of_prefix.skips_expired},
    {.name = "yes",
     .help = "of restore --prefix: write another cluster's keys without asking",
     .on = &of_prefix.is_confirmed},
    UNTIL_FLAG,
    {.name = "without_tags",
     .help = "go on although keys with the same {tag} may part",
     .on = &without_tags},
    {.name = "without_clients",
     .help = "of restore: leave the cluster's list of clients as it is",
     .on = &without_clients},
    {.name = "cancel",
     .help = "of restore, in place of DIR: give up a restore that was interrupted",
     .on = &cancels},
};

const struct admin_command admin_restore = {
    .name = "restore",
    .arguments = "DIR",
    .argument_max = 1,
    .purpose =
        "write a backup into a new, empty cluster of any size, or one prefix into a serving one",
    .more =
        "With --prefix the cluster goes on serving. The command creates the backup's keys that\n"
        "are absent, with their TTLs, by ordinary writes. That includes keys of leases, and keys\n"
        "in Redis' databases 1 to 15, but neither MadKV's locks nor Redis engines. --replace\n"
        "also overwrites values that clients have just written, unless they have a TTL.\n"
        "A key looks like a lock if it has a TTL, and its value ends with # and 32 hex digits.\n"
        "--locks short leaves it out if that TTL ends within an hour.\n"
        "\n" UNTIL_HELP "\n"
        "\n"
        "The rest of this text is about a full restore.\n"
        "\n"
        "Running clients of the backup's cluster follow once it is done; start others only\n"
        "then.\n"
        "\n"
        "If the command was interrupted, repeat it: it goes on, unless a client has written\n"
        "meanwhile. Until it has ended, the cluster is not healthy, and refuses a backup,\n"
        "another number of partitions and the restore of another backup. --cancel gives it\n"
        "up, and leaves the keys that it wrote.\n"
        "\n"
        "Keys keep their versions and remaining TTLs. New versions begin at this host's\n"
        "clock, in nanoseconds, so that none repeats; the clock has to be right. Such\n"
        "versions need all 64 bits: do not read them from JSON as floating-point numbers.\n"
        "\n"
        "If the cluster has the backup's credentials, it gets the backup's clients, rights\n"
        "and removed keys. Changes that were made after the backup stay.\n"
        "\n"
        "If the backup's cluster had hash tags, a single partition turns them on, and\n"
        "several partitions without tags refuse it. If the backup does not tell, the\n"
        "command warns when keys with the same tag end up in different partitions.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
