/* madkv-admin keys: makes and changes a directory of keys (wire/auth/keys.h). It replaces each file
 * atomically, and orders its writes so that repeating an interrupted command completes it.
 *
 * Given the managers, it also changes their access list (wire/auth/access.h). It then merges that
 * list with the directory's, orders the result, and writes it back with its version. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/net/key.h"
#include "tools/admin/keys_log.h"
#include "tools/admin/keys_nodes.h"
#include "wire/cli/json.h"
#include "wire/auth/key_files.h"
#include "wire/auth/prefix.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

enum { GLANCE_MS = 3000 }; /* for managers that the command can do without */

static bool finishes;      /* --finish */
static const char *prefix; /* --prefix; NULL: not given */
static bool is_dry;        /* --dry_run */
static const char *before; /* --before; NULL: not given */

static const struct wire_flag flags[] = {
    {.name = "finish",
     .help = "keys rotate: drop the old pair, once no node or client uses it",
     .on = &finishes},
    {.name = "prefix",
     .argument = "PREFIX",
     .help = "keys add: the right covers only keys that begin with this",
     .text = &prefix},
    {.name = "dry_run", .help = "keys sync: only print the changes", .on = &is_dry},
    {.name = "before",
     .argument = "FILE",
     .help = "keys sync: the file `clients` that the nodes have now",
     .text = &before},
};

/* A directory of keys, which this process has locked. */
struct ring {
    const struct admin *admin;
    const char *directory;
    struct wire_keys *cluster; /* of cluster.key */
    struct wire_list own;      /* of its file `clients` before this command */
    struct wire_list list;     /* of clients */
    struct wire_list in_force; /* in the cluster before this command, as far as is known */
    struct keys_log log;       /* the managers' list */
    bool is_logged;            /* the change goes to the managers */
    char problem[WIRE_KEYS_PROBLEM_BYTES];
};

/* --- files ------------------------------------------------------------------------------------ */

static const char *path_of(const struct ring *self, const char *name, const char *ending,
                           char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/%s%s", self->directory, name, ending);
    return path;
}

/* A file that cannot be examined counts as present, so that reading it reports the error. */
static bool is_missing(const struct ring *self, const char *name, const char *ending)
{
    char path[PATH_MAX];
    return access(path_of(self, name, ending, path), F_OK) != 0 && errno == ENOENT;
}

static void require(const struct ring *self, bool is_done, int status)
{
    if (!is_done)
        wire_say_die(status, "%s", self->problem);
}

/* The lock lasts until the process ends. */
static void lock(const struct ring *self)
{
    int directory = open(self->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0 || flock(directory, LOCK_EX) != 0)
        wire_say_die(WIRE_EXIT_USAGE,
                     "'%s': %s; expected a directory that `madkv-admin keys new` made",
                     self->directory, strerror(errno));
}

static struct wire_keys *read_keys(struct ring *self, const char *name, bool is_node)
{
    char path[PATH_MAX];
    struct wire_keys *keys =
        key_files_read(path_of(self, name, ".key", path), is_node, self->problem);
    require(self, keys != NULL, WIRE_EXIT_USAGE);
    return keys;
}

static void write_keys(struct ring *self, const char *name, const struct wire_keys *keys)
{
    char path[PATH_MAX];
    require(self, key_files_write(path_of(self, name, ".key", path), keys, self->problem),
            WIRE_EXIT_STORAGE);
}

static void write_list(struct ring *self)
{
    char path[PATH_MAX];
    require(
        self,
        key_files_write_list(path_of(self, KEY_FILES_LIST, "", path), &self->list, self->problem),
        WIRE_EXIT_STORAGE);
}

static struct wire_list read_list(struct ring *self, const char *path)
{
    struct wire_writer text = {0};
    struct wire_list list = {0};
    require(self,
            key_files_read_text(path, &text, self->problem) &&
                key_files_parse_list(path, wire_writer_span(&text), &list, self->problem),
            WIRE_EXIT_USAGE);
    wire_writer_free(&text);
    return list;
}

static void load(struct ring *self)
{
    char path[PATH_MAX];
    lock(self);
    self->cluster = read_keys(self, "cluster", true);
    self->own = read_list(self, path_of(self, KEY_FILES_LIST, "", path));
    self->list = read_list(self, path);
}

/* Writes a client's file, with the cluster's public keys as they are now. */
static void write_client(struct ring *self, const char *name, struct wire_keys *client)
{
    client->count = self->cluster->count;
    for (size_t i = 0; i < client->count; i++)
        client->ways[i].cluster = self->cluster->ways[i].cluster;
    write_keys(self, name, client);
}

/* Makes the directory's admin.key the default for questions to the nodes. */
static void use_admin_key(const struct ring *self)
{
    static char own[PATH_MAX];
    if (client_key_file == NULL)
        client_key_file = path_of(self, "admin", ".key", own);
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

static int __attribute__((format(printf, 2, 3)))
tell(const struct ring *self, const char *format, ...)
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

/* --- the managers' list ----------------------------------------------------------------------- */

static void drop_client(struct wire_list *list, struct wire_listed *client)
{
    list->count--;
    memmove(client, client + 1, (size_t)(list->clients + list->count - client) * sizeof *client);
}

/* Returns true if the cluster has given up its credentials, and this directory is a new one. */
static bool begins_anew(const struct ring *self)
{
    for (size_t i = 0; i < self->own.count; i++) {
        if (wire_access_find(&self->log.access, &self->own.clients[i].key) != NULL)
            return false;
    }
    return self->own.version == 0 && self->own.count > 0 && !self->log.access.is_required;
}

/* A client that was removed by a copy to the nodes stays removed. Only a file with a version proves
 * that: any other may be older than the client. */
static void follow_nodes_file(struct ring *self)
{
    struct wire_list file = read_list(self, before);
    struct wire_list admitted = wire_access_merge(&self->log.access, &file);
    const bool proves = file.version != 0 && file.cluster == self->log.access.cluster;
    for (size_t i = 0; proves && i < self->in_force.count; i++) {
        const struct wire_listed *client = &self->in_force.clients[i];
        struct wire_listed *listed = wire_list_find_name(&self->list, client->name);
        if (listed != NULL && wire_key_equal(&listed->key, &client->key) &&
            wire_list_find(&admitted, &client->key) == NULL)
            drop_client(&self->list, listed);
    }
    wire_list_free(&admitted);
    wire_list_free(&file);
}

/* A directory without a version may be older than any removal, so the managers' list replaces its
 * own. */
static void take_managers_list(struct ring *self)
{
    const struct wire_access *access = &self->log.access;
    if (self->list.version != 0 && self->list.cluster != access->cluster)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "'%s/clients' is of cluster %016" PRIx64 ", expected %016" PRIx64 "; for this "
                     "cluster, use a copy of the directory without that file's line `#!version`",
                     self->directory, self->list.cluster, access->cluster);
    self->in_force = wire_access_clients(access);
    if (begins_anew(self))
        return;
    struct wire_list merged = self->list.version == 0 ? wire_access_clients(access)
                                                      : wire_access_merge(access, &self->list);
    wire_list_free(&self->list);
    self->list = merged;
    if (before != NULL)
        follow_nodes_file(self);
}

/* Speaks with the cluster's own key, since the command may replace admin.key. Returns NULL if the
 * managers keep the list or can begin to, else why not. needs_answer: their silence ends the
 * process. */
static const char *consult(struct ring *self, bool needs_answer)
{
    char path[PATH_MAX];
    wire_keys_set_default(self->cluster);
    const char *problem = keys_log_read(&self->log, needs_answer ? ADMIN_MANAGERS_MS : GLANCE_MS);
    if (problem != NULL && problem != admin_unknown_call && needs_answer)
        wire_say_die(WIRE_EXIT_FAILED,
                     "%s; nothing was changed. To do without the managers, leave out "
                     "--manager_addrs and MADKV_MANAGER_ADDRS, and copy %s/clients to the nodes",
                     problem, self->directory);
    if (self->log.access.version > 0) {
        take_managers_list(self);
    } else {
        path_of(self, KEY_FILES_LIST, "", path);
        self->in_force = read_list(self, before != NULL ? before : path);
        if (problem == admin_unknown_call)
            problem = "the managers are of an older version";
        else if (problem == NULL)
            problem = keys_log_prepare(&self->log, &self->in_force);
    }
    self->is_logged = problem == NULL;
    return problem;
}

/* Loads the directory for `add` or `remove`. Returns NULL, or why only the directory can change
 * although the managers were given. */
static const char *load_to_change(struct ring *self)
{
    load(self);
    return self->admin->managers.count == 0 ? NULL : consult(self, self->list.version != 0);
}

/* The managers first get the clients that were in force, so that they know the removed keys. */
static void save_list(struct ring *self)
{
    struct wire_writer changes = {0};
    if (self->is_logged) {
        if (self->log.access.version == 0)
            keys_log_put(&self->log, &self->in_force);
        keys_log_compare(&self->in_force, &self->list, &changes);
        if (changes.size > 0)
            keys_log_put(&self->log, &self->list);
        wire_list_free(&self->list);
        self->list = wire_access_clients(&self->log.access);
    }
    wire_writer_free(&changes);
    write_list(self);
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

/* A listed client whose file is here keeps its key. Any other client gets a new one, so that a
 * revoked or lost key never returns. Returns true if the client kept its key. */
static bool add_client(struct ring *self, const char *name, enum wire_right right)
{
    struct wire_listed *listed = wire_list_find_name(&self->list, name), client = {.right = right};
    bool keeps = listed != NULL && !is_missing(self, name, ".key");
    struct wire_keys *keys = keeps ? read_keys(self, name, false) : wire_keys_new();
    const struct wire_access_entry *known =
        wire_access_find(&self->log.access, &keys->ways[0].own.public);
    keeps = keeps && (known == NULL || !known->is_removed);
    /* A new key would revoke the one in use, of which this directory knows nothing. */
    if (listed != NULL && wire_list_find(&self->own, &listed->key) == NULL &&
        !wire_key_equal(&listed->key, &keys->ways[0].own.public))
        wire_flags_fail(self->admin->program, NULL, name,
                        "a new name, or the directory that made this client's key; to replace that "
                        "key, remove the client first");
    if (!keeps)
        wire_key_pair_make(&keys->ways[0].own);
    write_client(self, name, keys);
    snprintf(client.name, sizeof client.name, "%s", name);
    snprintf(client.prefix, sizeof client.prefix, "%s", prefix == NULL ? "" : prefix);
    client.key = keys->ways[0].own.public;
    if (listed != NULL)
        *listed = client;
    else
        wire_list_add(&self->list, &client);
    save_list(self);
    wire_keys_free(&keys);
    return keeps;
}

static void put_new_pair_first(struct ring *self)
{
    struct wire_keys *cluster = self->cluster;
    cluster->ways[1] = cluster->ways[0];
    cluster->count++;
    wire_key_pair_make(&cluster->ways[0].own);
    cluster->ways[0].cluster = cluster->ways[0].own.public;
    write_keys(self, "cluster", cluster);
}

static int run_new(struct ring *self, char **arguments)
{
    (void)arguments;
    if (mkdir(self->directory, 0755) != 0 && errno != EEXIST)
        wire_say_die(WIRE_EXIT_STORAGE, "'%s' cannot be made: %s", self->directory,
                     strerror(errno));
    lock(self);
    if (!is_missing(self, KEY_FILES_LIST, ""))
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "'%s' has keys already; give another directory, or renew them with "
                     "`madkv-admin keys rotate`",
                     self->directory);
    if (is_missing(self, KEY_FILES_CLUSTER, "")) {
        self->cluster = wire_keys_new();
        self->cluster->is_node = true;
        put_new_pair_first(self);
    } else {
        self->cluster = read_keys(self, "cluster", true);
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
    bool keeps = add_client(self, name, right);
    const struct wire_listed *listed = wire_list_find_name(&self->list, name);
    warn_if_unlogged(unlogged);
    if (!self->is_logged)
        return tell(self, "%s %s/%s.key, with the right %s; copy %s/clients to the nodes",
                    keeps ? "kept" : "made", self->directory, name, right_text(listed),
                    self->directory);
    if (await_nodes(self) != WIRE_EXIT_OK)
        return WIRE_EXIT_UNHEALTHY;
    return tell(self, "%s %s/%s.key, with the right %s; all nodes that answer admit it",
                keeps ? "kept" : "made", self->directory, name, right_text(listed));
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
    if (unlink(path_of(self, name, ".key", path)) != 0 && errno != ENOENT)
        wire_say_die(WIRE_EXIT_STORAGE, "'%s' cannot be removed: %s", path, strerror(errno));
    if (listed != NULL)
        drop_client(&self->list, listed);
    save_list(self);
    warn_if_unlogged(unlogged);
    if (!self->is_logged)
        return tell(self, "removed %s; its key works until you copy %s/clients to the nodes", name,
                    self->directory);
    if (await_nodes(self) != WIRE_EXIT_OK)
        return WIRE_EXIT_UNHEALTHY;
    return tell(self, "removed %s; all nodes that answer refuse its key", name);
}

/* --- sync, mode ------------------------------------------------------------------------------- */

static void require_managers(const struct ring *self)
{
    if (self->admin->managers.count == 0)
        wire_flags_fail(self->admin->program, "manager_addrs", NULL, "the managers' addresses");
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
    json_open(&json, '{');
    show_changes(self, &json, "cluster", changes);
    show_changes(self, &json, "directory", wire_writer_span(&taken));
    json_close(&json, '}');
    if (self->admin->json)
        admin_print_line(&text);
    wire_writer_free(&text);
    wire_writer_free(&taken);
}

/* A directory without a version may lack a client because it is old, or because the operator has
 * removed the client. An empty one is neither. */
static void judge_lacking(const struct ring *self)
{
    for (size_t i = 0; self->own.version == 0 && self->own.count > 0 && i < self->list.count; i++) {
        const struct wire_listed *client = &self->list.clients[i];
        if (wire_list_find(&self->own, &client->key) == NULL)
            wire_say_die(
                WIRE_EXIT_IDENTITY,
                "'%s/clients' has no line `#!version`, and lacks the key of %s, which the "
                "cluster admits; remove that client with `keys remove` and the managers' "
                "addresses, or cut the file down to its line `end` to get the cluster's list",
                self->directory, client->name);
    }
}

/* With --before and no change, the managers do not begin a list: they could not go back to an older
 * version afterwards. */
static int run_sync(struct ring *self, char **arguments)
{
    char path[PATH_MAX];
    struct wire_writer changes = {0};
    (void)arguments;
    require_managers(self);
    load(self);
    const char *unlogged = consult(self, true);
    judge_lacking(self);
    if (keys_log_compare(&self->in_force, &self->list, &changes) &&
        !keys_nodes_know_prefixes(self->admin))
        wire_say_die(WIRE_EXIT_FAILED, "nothing was changed");
    show_sync(self, wire_writer_span(&changes));
    bool is_idle = before != NULL && changes.size == 0 && self->log.access.version == 0;
    wire_writer_free(&changes);
    if (is_dry || is_idle)
        return WIRE_EXIT_OK;
    if (unlogged != NULL) {
        wire_say("the managers cannot keep the list yet: %s; copy %s to the nodes", unlogged,
                 path_of(self, KEY_FILES_LIST, "", path));
        return WIRE_EXIT_UNHEALTHY;
    }
    save_list(self);
    return await_nodes(self);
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
        self->log.is_required = is_required;
        if (is_required != self->log.access.is_required)
            keys_log_put(&self->log, &self->list);
        problem = keys_log_await(&self->log, false);
    }
    if (problem != NULL)
        wire_say_die(WIRE_EXIT_FAILED, "%s", problem);
    return tell(self, is_required ? "no node starts without credentials from now on"
                                  : "each node starts as its flags say from now on");
}

/* --- rotate, list, status --------------------------------------------------------------------- */

static void rewrite_clients(struct ring *self)
{
    for (size_t i = 0; i < self->list.count; i++) {
        const char *name = self->list.clients[i].name;
        if (is_missing(self, name, ".key")) {
            wire_warn(
                "'%s/%s.key' is not here; make that client a new key with `madkv-admin keys add`",
                self->directory, name);
            continue;
        }
        struct wire_keys *client = read_keys(self, name, false);
        write_client(self, name, client);
        wire_keys_free(&client);
    }
}

static int finish_rotation(struct ring *self)
{
    if (self->cluster->count == 1)
        return tell(self, "%s/cluster.key has one pair, so no rotation is under way",
                    self->directory);
    use_admin_key(self);
    if (!keys_nodes_have_rotated(self->admin, &self->cluster->ways[0].cluster))
        return WIRE_EXIT_FAILED;
    self->cluster->count = 1;
    rewrite_clients(self);
    write_keys(self, "cluster", self->cluster);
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
    load(self);
    if (finishes)
        return finish_rotation(self);
    if (self->cluster->count == 1)
        put_new_pair_first(self);
    rewrite_clients(self);
    return tell(self,
                "%s/cluster.key has a new pair beside the old one. Copy it to the nodes and "
                "restart them one by "
                "one, managers first; restart the clients with their new key files; then repeat "
                "this with --finish",
                self->directory);
}

static int run_list(struct ring *self, char **arguments)
{
    struct wire_writer text = {0};
    struct json json = {.out = &text};
    (void)arguments;
    load(self);
    json_open(&json, '{');
    for (size_t i = 0; i < self->list.count; i++) {
        const struct wire_listed *client = &self->list.clients[i];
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

static int run(const struct admin *admin, int count, char **arguments)
{
    struct ring ring = {
        .admin = admin, .directory = count > 1 ? arguments[1] : NULL, .log.admin = admin};
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (strcmp(arguments[0], actions[i].name) != 0 || count != 1 + actions[i].count)
            continue;
        if (finishes && actions[i].run != run_rotate)
            wire_flags_fail(admin->program, "finish", arguments[0],
                            "rotate, the action with this flag");
        if (prefix != NULL && actions[i].run != run_add)
            wire_flags_fail(admin->program, "prefix", arguments[0],
                            "add, the action with this flag");
        if ((is_dry || before != NULL) && actions[i].run != run_sync)
            wire_flags_fail(admin->program, is_dry ? "dry_run" : "before", arguments[0],
                            "sync, the action with this flag");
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
            "  list DIR            check the files, and print each client with its right\n"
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
