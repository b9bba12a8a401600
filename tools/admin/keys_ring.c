#include "tools/admin/keys_ring.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "manager/access.h"
#include "tools/admin/keys_nodes.h"
#include "wire/cli/say.h"

enum { GLANCE_MS = 3000 }; /* for managers that the command can do without */

/* --- files ------------------------------------------------------------------------------------ */

const char *ring_path(const struct ring *self, const char *name, const char *ending,
                      char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/%s%s", self->directory, name, ending);
    return path;
}

bool ring_lacks(const struct ring *self, const char *name, const char *ending)
{
    char path[PATH_MAX];
    return access(ring_path(self, name, ending, path), F_OK) != 0 && errno == ENOENT;
}

static void require(const struct ring *self, bool is_done, int status)
{
    if (!is_done)
        wire_say_die(status, "%s", self->problem);
}

void ring_lock(const struct ring *self)
{
    int directory = open(self->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0 || flock(directory, LOCK_EX) != 0)
        wire_say_die(WIRE_EXIT_USAGE,
                     "'%s': %s; expected a directory that `madkv-admin keys new` made",
                     self->directory, strerror(errno));
}

struct wire_keys *ring_read_keys(struct ring *self, const char *name, bool is_node)
{
    char path[PATH_MAX];
    struct wire_keys *keys =
        key_files_read(ring_path(self, name, ".key", path), is_node, self->problem);
    require(self, keys != NULL, WIRE_EXIT_USAGE);
    return keys;
}

void ring_write_keys(struct ring *self, const char *name, const struct wire_keys *keys)
{
    char path[PATH_MAX];
    require(self, key_files_write(ring_path(self, name, ".key", path), keys, self->problem),
            WIRE_EXIT_STORAGE);
}

static void write_list(struct ring *self)
{
    char path[PATH_MAX];
    require(
        self,
        key_files_write_list(ring_path(self, KEY_FILES_LIST, "", path), &self->list, self->problem),
        WIRE_EXIT_STORAGE);
}

static struct wire_list read_list(struct ring *self, const char *path)
{
    struct wire_writer text = {0};
    struct wire_list list = {0};
    const bool is_list = key_files_read_text(path, &text, self->problem) &&
                         key_files_parse_list(path, wire_writer_span(&text), &list, self->problem);
    if (!is_list && path == self->before)
        admin_print_refusal(self->admin, ADMIN_BAD_BEFORE, path);
    require(self, is_list, WIRE_EXIT_USAGE);
    wire_writer_free(&text);
    return list;
}

void ring_load(struct ring *self)
{
    char path[PATH_MAX];
    ring_lock(self);
    self->cluster = ring_read_keys(self, "cluster", true);
    self->own = read_list(self, ring_path(self, KEY_FILES_LIST, "", path));
    self->list = read_list(self, path);
}

void ring_write_client(struct ring *self, const char *name, struct wire_keys *client)
{
    client->count = self->cluster->count;
    for (size_t i = 0; i < client->count; i++)
        client->ways[i].cluster = self->cluster->ways[i].cluster;
    ring_write_keys(self, name, client);
}

/* --- the managers' list ----------------------------------------------------------------------- */

void ring_rewrite_clients(struct ring *self)
{
    for (size_t i = 0; i < self->list.count; i++) {
        const char *name = self->list.clients[i].name;
        if (ring_lacks(self, name, ".key")) {
            wire_warn("'%s/%s.key' is not here; copy it here and run `keys add` for that client, "
                      "which gives the file the cluster's new key",
                      self->directory, name);
            continue;
        }
        struct wire_keys *client = ring_read_keys(self, name, false);
        ring_write_client(self, name, client);
        wire_keys_free(&client);
    }
}

bool ring_has_dropped_pair(const struct ring *self)
{
    return self->cluster->count > 1 &&
           wire_list_is_removed(&self->list, &self->cluster->ways[1].cluster);
}

void ring_follow_rotation(struct ring *self)
{
    if (!ring_has_dropped_pair(self))
        return;
    self->cluster->count = 1;
    ring_rewrite_clients(self);
    ring_write_keys(self, "cluster", self->cluster);
}

/* Returns true if the cluster has given up its credentials, and this directory is a new one. */
static bool begins_anew(const struct ring *self)
{
    for (size_t i = 0; i < self->own.count; i++) {
        if (wire_access_find(&self->log.access, &self->own.clients[i].key) != NULL)
            return false;
    }
    return self->log.access.version > 0 && !self->log.access.is_required &&
           self->own.version == 0 && wire_list_find_name(&self->own, "admin") != NULL;
}

/* Returns the nodes' file as an access list. A small date is the version that changed the client; no
 * directory has seen an edit, and one with a history has its own dates to compare. */
static struct wire_access access_of_file(const struct ring *self)
{
    const struct wire_list *file = &self->in_force;
    struct wire_access access = wire_access_of(file);
    for (size_t i = 0; wire_access_is_source(&access, &self->own) && i < access.count; i++) {
        const uint64_t date = access.entries[i].client.date;
        if (date > WIRE_LIST_VERSION_MAX)
            access.entries[i].version = self->own.has_history ? UINT64_MAX : file->version;
        else
            access.entries[i].version = date == 1 && file->has_history ? UINT64_MAX : date;
    }
    return access;
}

/* Nodes follow a file of unknown age in more than the managers take from it. */
static void warn_of_nodes_file(const struct ring *self, const struct wire_list *file,
                               const struct wire_list *taken)
{
    struct wire_list followed = wire_access_merge(&self->log.access, file, WIRE_TRUST_UNORDERED);
    if (self->before != NULL && wire_list_hash(&followed) != wire_list_hash(taken))
        wire_warn("a node's file `clients` does not tell its age, so its differences do not count; "
                  "make each change that you want by `keys add` or `keys remove`");
    wire_list_free(&followed);
}

/* Returns the list that the nodes follow: the managers', with the changes in the nodes' file. */
static struct wire_access nodes_list(struct ring *self)
{
    const struct wire_access *logged = &self->log.access;
    if (logged->version == 0)
        return access_of_file(self);
    struct wire_list file =
        self->before == NULL ? (struct wire_list){0} : read_list(self, self->before);
    struct wire_list merged = wire_access_merge(logged, &file, WIRE_TRUST_DATES);
    struct wire_access wanted = wire_access_of(&merged), next;
    warn_of_nodes_file(self, &file, &merged);
    wanted.version++;
    access_build(logged, &wanted, &next);
    wire_access_free(&wanted);
    wire_list_free(&merged);
    wire_list_free(&file);
    return next;
}

/* Where no managers keep a list, a file without a history replaces the nodes', as a copy would. */
static enum wire_access_trust trust_of(const struct ring *self)
{
    if (self->is_edited || begins_anew(self))
        return WIRE_TRUST_ALL;
    const bool is_copied = !self->is_logged && self->in_force.version == 0 &&
                           !self->own.has_history && self->own.count > 0;
    return is_copied ? WIRE_TRUST_UNORDERED : WIRE_TRUST_DATES;
}

/* Sets `list` to the nodes' list with the directory's changes. */
static void merge_own(struct ring *self)
{
    struct wire_access base = nodes_list(self);
    wire_list_free(&self->list);
    self->list = wire_access_merge(&base, &self->own, trust_of(self));
    self->list.cluster = self->own.cluster;
    self->list.version = self->own.version;
    keys_log_warn_of_conflicts(&self->own, &self->list, self->directory);
    wire_access_free(&base);
}

const char *ring_consult(struct ring *self, bool needs_answer)
{
    char path[PATH_MAX];
    wire_keys_set_default(self->cluster);
    const char *problem = "the managers are not given";
    if (self->admin->managers.count > 0)
        problem = keys_log_read(&self->log, needs_answer ? ADMIN_MANAGERS_MS : GLANCE_MS);
    if (problem != NULL && problem != admin_unknown_call && needs_answer) {
        admin_print_refusal(self->admin, ADMIN_MANAGERS_SILENT, problem);
        wire_say_die(WIRE_EXIT_FAILED,
                     "%s; nothing was changed. To do without the managers, leave out "
                     "--manager_addrs and MADKV_MANAGER_ADDRS, and copy %s/clients to the nodes",
                     problem, self->directory);
    }
    if (self->log.access.version > 0) {
        self->in_force = wire_access_clients(&self->log.access);
    } else {
        ring_path(self, KEY_FILES_LIST, "", path);
        self->in_force = read_list(self, self->before != NULL ? self->before : path);
        if (problem == admin_unknown_call)
            problem = "the managers are of an older version";
        else if (problem == NULL)
            problem = keys_log_prepare(&self->log, &self->in_force);
    }
    self->is_logged = problem == NULL;
    merge_own(self);
    return problem;
}

/* The managers first get the clients that were in force, so that the changes outrank the nodes'
 * files. */
void ring_save(struct ring *self)
{
    if (self->is_logged && self->log.access.version == 0) {
        const uint64_t hash = wire_list_hash(&self->in_force);
        keys_log_order(&self->log, &self->in_force);
        if (wire_list_hash(&self->in_force) != hash)
            wire_say_die(WIRE_EXIT_FAILED,
                         "another command has just changed the list of clients; repeat this");
    }
    if (self->is_logged)
        keys_log_order(&self->log, &self->list);
    write_list(self);
    ring_follow_rotation(self);
}

/* Two clusters may share a secret, as after the drill of a restore. */
static void refuse_other_cluster(const struct ring *self)
{
    const struct wire_access *logged = &self->log.access;
    if (logged->version > 0 && self->own.version != 0 && self->own.cluster != logged->cluster &&
        self->before == NULL && keys_nodes_compare(self->admin, 0, 0).origin != self->own.cluster)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "'%s/clients' is of cluster %016" PRIx64 ", expected %016" PRIx64
                     "; if this cluster has replaced that one, run `apply`, or delete the file's "
                     "line `#!version`",
                     self->directory, self->own.cluster, logged->cluster);
}

/* Returns true if an older program may have changed the file without leaving a trace. */
static bool has_unknown_age(const struct ring *self)
{
    const struct wire_list *own = &self->own;
    if (own->version != 0)
        return !own->has_history && own->cluster != self->in_force.cluster;
    for (size_t i = 0; i < own->count; i++) {
        if (own->clients[i].date == 0)
            return true;
    }
    return false;
}

const char *ring_judge(struct ring *self)
{
    refuse_other_cluster(self);
    if (wire_list_is_removed(&self->list, &self->cluster->ways[0].cluster))
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "a rotation has dropped the key in '%s'; copy the newest cluster.key there",
                     self->cluster->path);
    if (!has_unknown_age(self) || trust_of(self) != WIRE_TRUST_DATES)
        return NULL;
    const struct wire_list *known = self->own.has_history ? &self->list : &self->in_force;
    struct wire_access base = wire_access_of(known);
    struct wire_list edited = wire_access_merge(&base, &self->own, WIRE_TRUST_ALL);
    struct wire_writer lines = {0};
    const char *doubt = NULL;
    keys_log_compare(known, &edited, &lines);
    if (lines.size > 0)
        doubt = admin_problem("'%s/clients' does not tell its age, and would %.*s", self->directory,
                              (int)((uint8_t *)memchr(lines.data, '\n', lines.size) - lines.data),
                              (const char *)lines.data);
    wire_writer_free(&lines);
    wire_list_free(&edited);
    wire_access_free(&base);
    return doubt;
}
