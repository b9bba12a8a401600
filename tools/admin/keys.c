/* madkv-admin keys: makes and changes a directory of keys (wire/auth/keys.h). It replaces each file
 * atomically, and orders its writes so that repeating an interrupted command completes it.
 *
 * Each change is recorded in the file `clients`. Given the managers, the command merges the recorded
 * changes into their access list (wire/auth/access.h), and writes the result back. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/net/key.h"
#include "client/net/clock.h"
#include "tools/admin/keys_nodes.h"
#include "tools/admin/keys_ring.h"
#include "wire/cli/json.h"
#include "wire/auth/key_files.h"
#include "wire/auth/prefix.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

static bool finishes;      /* --finish */
static const char *prefix; /* --prefix; NULL: not given */
static bool replaces;      /* --replace_key */
static bool is_edited;     /* --edited */
static bool is_dry;        /* --dry_run */
static bool is_strict;     /* --strict */
static const char *before; /* --before; NULL: not given */

static const struct wire_flag flags[] = {
    {.name = "finish",
     .help = "keys rotate: drop the old pair, once no node or client uses it",
     .on = &finishes},
    {.name = "prefix",
     .argument = "PREFIX",
     .help = "keys add: the right covers only keys that begin with this",
     .is_single = true,
     .text = &prefix},
    {.name = "replace_key",
     .help = "keys add: remove the client's key, and make a new one",
     .on = &replaces},
    {.name = "edited",
     .help = "keys sync: DIR has all clients, whatever the cluster has",
     .on = &is_edited},
    {.name = "dry_run", .help = "keys sync: only print the changes", .on = &is_dry},
    {.name = "strict", .help = "keys list: fail unless the managers answer", .on = &is_strict},
    {.name = "before",
     .argument = "FILE",
     .help = "keys sync: the file `clients` that the nodes have now",
     .text = &before},
};

/* Makes the directory's admin.key the default for questions to the nodes. */
static void use_admin_key(const struct ring *self)
{
    static char own[PATH_MAX];
    if (client_key_file == NULL)
        client_key_file = ring_path(self, "admin", ".key", own);
    client_key_take(self->admin->program);
}

/* `write`, or `write billing/`. The text lasts until the next call. */
static const char *right_text(const struct wire_listed *client)
{
    static char text[sizeof "keyless " + WIRE_PREFIX_BYTES];
    snprintf(text, sizeof text, "%s%s%s", wire_right_text(client->right),
             client->prefix[0] == '\0' ? "" : " ", client->prefix);
    return text;
}

static int __attribute__((format(printf, 2, 3))) tell(const struct ring *self, const char *format,
                                                      ...)
{
    struct wire_writer line = {0};
    struct json json = {.out = &line};
    va_list arguments;
    va_start(arguments, format);
    struct buf *text = wire_say_format(format, arguments);
    va_end(arguments);
    if (self->admin->json) {
        json_open(&json, '{');
        json_name(&json, span_text("done"));
        json_text(&json, buf_span(text));
        json_close(&json, '}');
    } else {
        wire_write_raw(&line, buf_span(text));
    }
    admin_print_line(&line);
    buf_unref(&text);
    return WIRE_EXIT_OK;
}

static void remove_client(struct wire_list *list, struct wire_listed *client)
{
    wire_list_add_removed(list, &client->key);
    list->count--;
    memmove(client, client + 1, (size_t)(list->clients + list->count - client) * sizeof *client);
}

static const char *consult_to_change(struct ring *self, bool needs_answer)
{
    const char *unlogged = ring_consult(self, needs_answer), *doubt = ring_judge(self);
    if (doubt != NULL)
        wire_warn("%s; such differences do not count, and the directory gets the cluster's list",
                  doubt);
    return unlogged;
}

/* Loads the directory for `add` or `remove`. Returns NULL, or why only the directory can change
 * although the managers were given. */
static const char *load_to_change(struct ring *self)
{
    ring_load(self);
    return self->admin->managers.count == 0 ? NULL
                                            : consult_to_change(self, self->list.version != 0);
}

/* Returns an exit status. */
static int await_nodes(const struct ring *self)
{
    const char *problem = keys_log_await(&self->log, true);
    if (problem != NULL)
        wire_say("the managers have the new list, but %s; copy %s/clients to the nodes", problem,
                 self->directory);
    return problem == NULL ? WIRE_EXIT_OK : WIRE_EXIT_UNHEALTHY;
}

static void warn_if_unlogged(const char *why)
{
    if (why != NULL)
        wire_warn("only the directory has changed: %s", why);
}

/* --- new, add, remove ------------------------------------------------------------------------- */

/* Returns the client's file if it is here and has the listed key, else NULL. */
static struct wire_keys *read_listed(struct ring *self, const struct wire_listed *client)
{
    struct wire_keys *keys =
        ring_lacks(self, client->name, ".key") ? NULL : ring_read_keys(self, client->name, false);
    if (keys != NULL && !wire_key_equal(&keys->ways[0].own.public, &client->key))
        wire_keys_free(&keys);
    return keys;
}

/* A listed client keeps its key. Any other client gets a new one, so that a removed key never
 * returns. Returns what became of the key file, in words. */
static const char *add_client(struct ring *self, const char *name, enum wire_right right)
{
    static char outcome[PATH_MAX + 2 * WIRE_KEYS_NAME_BYTES];
    struct wire_listed client = {.right = right, .date = (uint64_t)(client_date() / WIRE_MS)};
    struct wire_listed *listed = wire_list_find_name(&self->list, name);
    const bool keeps = listed != NULL && !replaces;
    struct wire_keys *keys = keeps ? read_listed(self, listed) : wire_keys_new();
    snprintf(client.name, sizeof client.name, "%s", name);
    snprintf(client.prefix, sizeof client.prefix, "%s", prefix == NULL ? "" : prefix);
    if (keeps) {
        client.key = listed->key;
        client.date = client.date > listed->date ? client.date : listed->date + 1;
        if (keys == NULL && wire_listed_equal(listed, &client)) /* the operator wants a key file */
            wire_flags_fail(self->admin->program, NULL, name,
                            "a new name, another right or --replace_key: this client has that "
                            "right already, and its key is not in '%s'",
                            self->directory);
        *listed = client;
    } else {
        wire_key_pair_make(&keys->ways[0].own);
        client.key = keys->ways[0].own.public;
        if (listed != NULL)
            remove_client(&self->list, listed);
        wire_list_add(&self->list, &client);
    }
    snprintf(outcome, sizeof outcome, "kept the key of %s", name);
    if (keys != NULL) {
        ring_write_client(self, name, keys);
        snprintf(outcome, sizeof outcome, "%s %s/%s.key", keeps ? "kept" : "made", self->directory,
                 name);
    }
    wire_keys_free(&keys);
    ring_save(self);
    listed = wire_list_find_name(&self->list, name);
    if (listed == NULL || !wire_listed_equal(listed, &client))
        wire_say_die(WIRE_EXIT_FAILED, "another command has just changed %s; see `keys list`",
                     name);
    return outcome;
}

static void put_new_pair_first(struct ring *self)
{
    struct wire_keys *cluster = self->cluster;
    cluster->ways[1] = cluster->ways[0];
    cluster->count++;
    wire_key_pair_make(&cluster->ways[0].own);
    cluster->ways[0].cluster = cluster->ways[0].own.public;
    ring_write_keys(self, "cluster", cluster);
}

static int run_new(struct ring *self, char **arguments)
{
    (void)arguments;
    if (mkdir(self->directory, 0755) != 0 && errno != EEXIST)
        wire_say_die(WIRE_EXIT_STORAGE, "'%s' cannot be made: %s", self->directory,
                     strerror(errno));
    ring_lock(self);
    if (!ring_lacks(self, KEY_FILES_LIST, ""))
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "'%s' has keys already; give another directory, or renew them with "
                     "`madkv-admin keys rotate`",
                     self->directory);
    if (ring_lacks(self, KEY_FILES_CLUSTER, "")) {
        self->cluster = wire_keys_new();
        self->cluster->is_node = true;
        put_new_pair_first(self);
    } else {
        self->cluster = ring_read_keys(self, "cluster", true);
    }
    add_client(self, "admin", WIRE_RIGHT_ADMIN);
    return tell(
        self,
        "made cluster.key, clients and admin.key in %s; the nodes need the first two, and --keys",
        self->directory);
}

/* A forgotten --prefix must not give a client the whole store. */
static void judge_prefix(const struct ring *self, const char *name, enum wire_right right)
{
    const struct wire_program *program = self->admin->program;
    const struct wire_listed *listed = wire_list_find_name(&self->list, name);
    if (prefix == NULL && listed != NULL && listed->prefix[0] != '\0')
        wire_flags_fail(program, "prefix", NULL,
                        "one, since %s has the prefix '%s'; for the whole store, remove %s first",
                        name, listed->prefix, name);
    if (prefix != NULL && !wire_prefix_ok(span_text(prefix)))
        wire_flags_fail(program, "prefix", prefix,
                        "1 to %d visible ASCII characters, without # and not beginning with ~",
                        WIRE_PREFIX_BYTES - 1);
    if (prefix != NULL && right == WIRE_RIGHT_ADMIN)
        wire_flags_fail(program, NULL, "admin", "read or write, the rights that take a --prefix");
}

static void warn_of_prefix(const struct ring *self, const struct wire_listed *client)
{
    if (strchr(client->prefix, '*') != NULL)
        wire_warn("a prefix is no pattern: '%s' covers only keys that have this very `*`",
                  client->prefix);
    for (size_t i = 0; i < self->list.count; i++) {
        const struct wire_listed *other = &self->list.clients[i];
        const bool is_wider = strlen(client->prefix) < strlen(other->prefix);
        const struct wire_listed *wide = is_wider ? client : other,
                                 *narrow = is_wider ? other : client;
        const size_t size = strlen(wide->prefix);
        if (size > 0 && narrow->prefix[size] != '\0' &&
            strncmp(wide->prefix, narrow->prefix, size) == 0) {
            wire_warn("the prefix '%s' of %s also covers all keys of %s, whose prefix is '%s'",
                      wide->prefix, wide->name, narrow->name, narrow->prefix);
            return;
        }
    }
}

static int run_add(struct ring *self, char **arguments)
{
    const char *name = arguments[0];
    enum wire_right right;
    if (!wire_list_name_ok(span_text(name)))
        wire_flags_fail(self->admin->program, NULL, name,
                        "a name of up to %d letters, digits, - and _, other than cluster",
                        WIRE_KEYS_NAME_BYTES - 1);
    if (!wire_right_parse(span_text(arguments[1]), &right))
        wire_flags_fail(self->admin->program, NULL, arguments[1], "a right: read, write or admin");
    const char *unlogged = load_to_change(self);
    judge_prefix(self, name, right);
    if (prefix != NULL && self->admin->managers.count > 0 && !keys_nodes_know_prefixes(self->admin))
        return WIRE_EXIT_FAILED;
    const char *outcome = add_client(self, name, right);
    const struct wire_listed *listed = wire_list_find_name(&self->list, name);
    warn_of_prefix(self, listed);
    warn_if_unlogged(unlogged);
    if (!self->is_logged)
        return tell(self, "%s, with the right %s; now copy %s/clients to the nodes", outcome,
                    right_text(listed), self->directory);
    if (await_nodes(self) != WIRE_EXIT_OK)
        return WIRE_EXIT_UNHEALTHY;
    return tell(self, "%s, with the right %s; all nodes that answer admit it", outcome,
                right_text(listed));
}

/* Returns true if the managers have or had a client of that name. */
static bool was_logged(const struct ring *self, const char *name)
{
    for (size_t i = 0; i < self->log.access.count; i++) {
        if (strcmp(self->log.access.entries[i].client.name, name) == 0)
            return true;
    }
    return false;
}

static int run_remove(struct ring *self, char **arguments)
{
    char path[PATH_MAX];
    const char *name = arguments[0], *unlogged = load_to_change(self);
    struct wire_listed *listed = wire_list_find_name(&self->list, name);
    if (listed == NULL && !was_logged(self, name))
        wire_flags_fail(self->admin->program, NULL, name, "a name in '%s/clients'",
                        self->directory);
    if ((unlink(ring_path(self, name, ".key", path)) != 0 && errno != ENOENT) ||
        (errno = wire_flush_directory(self->directory)) != 0)
        wire_say_die(WIRE_EXIT_STORAGE, "'%s' cannot be removed: %s", path, strerror(errno));
    if (listed != NULL)
        remove_client(&self->list, listed);
    ring_save(self);
    warn_if_unlogged(unlogged);
    if (!self->is_logged)
        return tell(self,
                    "removed %s; its key works until you copy "
                    "%s/clients to the nodes",
                    name, self->directory);
    if (await_nodes(self) != WIRE_EXIT_OK)
        return WIRE_EXIT_UNHEALTHY;
    return tell(self, "removed %s; all nodes that answer refuse its key", name);
}

/* --- sync, mode ------------------------------------------------------------------------------- */

static void require_managers(const struct ring *self)
{
    if (self->admin->managers.count == 0)
        wire_flags_fail(self->admin->program, "manager_addrs", NULL, CLIENT_MANAGERS_EXPECTED);
}

/* lines: of keys_log_compare. */
static void show_changes(const struct ring *self, struct json *json, const char *place,
                         struct span lines)
{
    json_open_member(json, place, '[');
    while (lines.size > 0) {
        size_t size = (size_t)((const uint8_t *)memchr(lines.data, '\n', lines.size) - lines.data);
        json_text(json, span_of(lines.data, size));
        if (!self->admin->json)
            printf("%s: %.*s\n", place, (int)size, (const char *)lines.data);
        lines = span_of(lines.data + size + 1, lines.size - size - 1);
    }
    json_close(json, ']');
}

/* Prints what changes in the cluster and in the directory. */
static void show_sync(const struct ring *self, struct span changes)
{
    struct wire_writer taken = {0}, text = {0};
    struct json json = {.out = &text};
    keys_log_compare(&self->own, &self->list, &taken);
    if (ring_has_dropped_pair(self))
        wire_write_raw(&taken, span_text("drop the cluster's old key\n"));
    json_open(&json, '{');
    show_changes(self, &json, "cluster", changes);
    show_changes(self, &json, "directory", wire_writer_span(&taken));
    json_close(&json, '}');
    if (self->admin->json)
        admin_print_line(&text);
    wire_writer_free(&text);
    wire_writer_free(&taken);
}

/* Without the managers, it only merges the nodes' file into the directory. */
static int run_sync(struct ring *self, char **arguments)
{
    char path[PATH_MAX];
    struct wire_writer changes = {0};
    const bool has_managers = self->admin->managers.count > 0;
    (void)arguments;
    if (before == NULL)
        require_managers(self);
    ring_load(self);
    const char *unlogged = ring_consult(self, has_managers);
    const char *doubt = ring_judge(self);
    if (doubt != NULL)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "%s. If it is old, cut it down to its line `end`, and repeat "
                     "your changes; if you want all its differences, give --edited to "
                     "`madkv-cluster keys` or `keys sync`",
                     doubt);
    if (keys_log_compare(&self->in_force, &self->list, &changes) && has_managers &&
        !keys_nodes_know_prefixes(self->admin))
        wire_say_die(WIRE_EXIT_FAILED, "nothing was changed");
    show_sync(self, wire_writer_span(&changes));
    const bool is_idle = before != NULL && changes.size == 0 && self->log.access.version == 0;
    wire_writer_free(&changes);
    if (is_dry)
        return WIRE_EXIT_OK;
    self->is_logged &= !is_idle; /* a list would keep the managers from going back to 0.2.0 */
    if (self->is_logged || self->own.has_history || self->in_force.has_history ||
        self->own.count == 0)
        ring_save(self);
    if (is_idle || !has_managers)
        return WIRE_EXIT_OK;
    if (unlogged == NULL)
        return await_nodes(self);
    wire_say("the managers cannot keep the list yet: %s; copy %s to the nodes", unlogged,
             ring_path(self, KEY_FILES_LIST, "", path));
    return WIRE_EXIT_UNHEALTHY;
}

/* Returns NULL, or why credentials cannot be required. */
static const char *judge_required(const struct ring *self)
{
    if (self->log.access.version == 0)
        return "the managers keep no list of clients yet; run `madkv-admin keys sync` first";
    const struct keys_nodes nodes = keys_nodes_compare(self->admin, 0, 0);
    if (!nodes.are_known)
        return "the managers did not name the nodes";
    if (nodes.open[0] == '\0')
        return NULL;
    return admin_problem("%s admits clients without a key; restart it with --keys and without "
                         "--keys_optional first",
                         nodes.open);
}

static int run_mode(struct ring *self, char **arguments)
{
    const char *mode = self->directory; /* the first argument, whatever it is */
    const bool is_required = strcmp(mode, "required") == 0;
    (void)arguments;
    if (!is_required && strcmp(mode, "optional") != 0)
        wire_flags_fail(self->admin->program, NULL, mode, "required or optional");
    require_managers(self);
    client_key_take(self->admin->program);
    const char *problem = keys_log_read(&self->log, ADMIN_MANAGERS_MS);
    if (problem == NULL || problem == admin_unknown_call)
        problem = is_required ? judge_required(self) : NULL;
    if (problem == NULL && self->log.access.version > 0) {
        self->list = wire_access_clients(&self->log.access);
        while (is_required != self->log.access.is_required) {
            self->log.is_required = is_required;
            keys_log_order(&self->log, &self->list);
        }
        problem = keys_log_await(&self->log, false);
    }
    if (problem != NULL)
        wire_say_die(WIRE_EXIT_FAILED, "%s", problem);
    return tell(self, is_required ? "no node starts without credentials from now on"
                                  : "each node starts as its flags say from now on");
}

/* --- rotate, list, status --------------------------------------------------------------------- */

static int finish_rotation(struct ring *self)
{
    if (self->cluster->count == 1)
        return tell(self, "%s/cluster.key has one pair, so no rotation is under way",
                    self->directory);
    use_admin_key(self);
    if (!keys_nodes_have_rotated(self->admin, &self->cluster->ways[0].cluster))
        return WIRE_EXIT_FAILED;
    consult_to_change(self, true);
    self->is_logged = self->log.access.version > 0; /* a rotation begins no list */
    if (!ring_has_dropped_pair(self))
        wire_list_add_removed(&self->list, &self->cluster->ways[1].cluster);
    ring_save(self);
    return tell(
        self,
        "dropped the old pair; it works until you copy %s/cluster.key to the nodes and restart "
        "them "
        "one by one. Give the clients their key files once more, so that they stop trusting it",
        self->directory);
}

static int run_rotate(struct ring *self, char **arguments)
{
    (void)arguments;
    ring_load(self);
    if (finishes)
        return finish_rotation(self);
    ring_consult(self, false);
    ring_follow_rotation(self);
    if (self->cluster->count == 1)
        put_new_pair_first(self);
    ring_rewrite_clients(self);
    return tell(self,
                "%s/cluster.key has a new pair beside the old one. Copy it to the nodes and "
                "restart them one by "
                "one; restart the clients with their new key files; then repeat "
                "this with --finish",
                self->directory);
}

static int run_list(struct ring *self, char **arguments)
{
    struct wire_writer text = {0};
    struct json json = {.out = &text};
    (void)arguments;
    ring_load(self);
    const bool asks = self->admin->managers.count > 0 || is_strict;
    const char *problem = asks ? ring_consult(self, false) : NULL;
    if (problem != NULL && is_strict)
        wire_say_die(WIRE_EXIT_FAILED, "%s", problem);
    const struct wire_list *shown = self->is_logged ? &self->in_force : &self->own;
    if (problem != NULL)
        wire_warn("this is the directory's list, which may not be the cluster's: %s", problem);
    else if (wire_list_hash(shown) != wire_list_hash(&self->list))
        wire_warn("'%s' has changes that the cluster lacks; `keys sync` orders them",
                  self->directory);
    json_open(&json, '{');
    for (size_t i = 0; i < shown->count; i++) {
        const struct wire_listed *client = &shown->clients[i];
        json_text_member(&json, client->name, right_text(client));
        if (!self->admin->json)
            printf("%s %s\n", client->name, right_text(client));
    }
    json_close(&json, '}');
    if (self->admin->json)
        admin_print_line(&text);
    wire_writer_free(&text);
    return WIRE_EXIT_OK;
}

static int run_status(struct ring *self, char **arguments)
{
    (void)arguments;
    client_key_take(self->admin->program);
    return keys_nodes_show(self->admin);
}

/* --- the command ------------------------------------------------------------------------------ */

#define ACTIONS                                                                                    \
    "new DIR, add DIR NAME RIGHT, remove DIR NAME, sync DIR, list DIR, rotate DIR, mode MODE or "  \
    "status"

static const struct {
    const char *name;
    int count; /* of its arguments */
    int (*run)(struct ring *self, char **behind_directory);
} actions[] = {{"new", 1, run_new},   {"add", 3, run_add},       {"remove", 2, run_remove},
               {"list", 1, run_list}, {"rotate", 1, run_rotate}, {"status", 0, run_status},
               {"sync", 1, run_sync}, {"mode", 1, run_mode}};

static void require_action(const struct admin *admin, const char *given, const char *action,
                           const char *flag, bool has_flag)
{
    if (has_flag && strcmp(given, action) != 0)
        wire_flags_fail(admin->program, flag, given, "%s, the action with this flag", action);
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct ring ring = {.admin = admin,
                        .directory = count > 1 ? arguments[1] : NULL,
                        .before = before,
                        .is_edited = is_edited,
                        .log.admin = admin};
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (strcmp(arguments[0], actions[i].name) != 0 || count != 1 + actions[i].count)
            continue;
        require_action(admin, arguments[0], "rotate", "finish", finishes);
        require_action(admin, arguments[0], "add", "prefix", prefix != NULL);
        require_action(admin, arguments[0], "add", "replace_key", replaces);
        require_action(admin, arguments[0], "sync", "dry_run", is_dry);
        require_action(admin, arguments[0], "sync", "before", before != NULL);
        require_action(admin, arguments[0], "sync", "edited", is_edited);
        require_action(admin, arguments[0], "list", "strict", is_strict);
        key_files_forbid_dumps();
        int status = actions[i].run(&ring, arguments + 2);
        wire_keys_free(&ring.cluster);
        wire_list_free(&ring.own);
        wire_list_free(&ring.list);
        wire_list_free(&ring.in_force);
        wire_access_free(&ring.log.access);
        return status;
    }
    wire_flags_fail(admin->program, NULL, arguments[0], ACTIONS);
}

const struct admin_command admin_keys = {
    .name = "keys",
    .arguments = "ACTION [DIR ...]",
    .argument_min = 1,
    .argument_max = 4,
    .purpose = "make, list and revoke the credentials that close a cluster to strangers",
    .more = "actions:\n"
            "  new DIR             make DIR with cluster.key, the list `clients`, and admin.key\n"
            "  add DIR NAME RIGHT  make DIR/NAME.key and list it, or change its right: read, write "
            "or admin\n"
            "  remove DIR NAME     take a client off the list\n"
            "  sync DIR            give the cluster DIR's changes, and DIR the cluster's\n"
            "  mode MODE           required: no node starts open; optional: its flags decide\n"
            "  list DIR            print each client with its right; given the managers, the "
            "cluster's\n"
            "  rotate DIR          give the cluster a new pair; with --finish, drop the old one\n"
            "  status              show which keys each running node and its connections use\n"
            "\n"
            "Copy cluster.key and clients to each node, and start it with --keys DIR. Given the "
            "managers,\n"
            "add and remove change the running cluster, too. Clients take --key_file or "
            "MADKV_KEY_FILE.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline = true,
    .run = run,
};
