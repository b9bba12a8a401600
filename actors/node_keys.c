#include "actors/node_keys.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "wire/auth/key_files.h"
#include "wire/cli/say.h"

/* Does not resolve symbolic links, since their targets may change. */
static const char *absolute_path(const char *path)
{
    static char absolute[PATH_MAX];
    char here[PATH_MAX];
    bool is_made = path[0] != '/' && getcwd(here, sizeof here) != NULL &&
                   snprintf(absolute, sizeof absolute, "%s/%s", here, path) < (int)sizeof absolute;
    return is_made ? absolute : path;
}

/* Returns NULL, or why the file cannot be read. Leaves *access empty if there is none. */
static const char *read_access(const char *backer_path, struct wire_access *access)
{
    if (backer_path == NULL || faccessat(AT_FDCWD, backer_path, X_OK, 0) != 0)
        return NULL; /* the store makes the directory, or says what is wrong with it */
    return key_list_read_access(backer_path, KEY_LIST_FILE, access);
}

/* A file that cannot be read may have required credentials, and removed keys. */
static void recall_access(struct node_keys *self, const char *backer_path)
{
    struct wire_access access = {0};
    const char *problem = read_access(backer_path, &access);
    if (self->own == NULL && problem != NULL)
        wire_say_die(WIRE_EXIT_STORAGE,
                     "backer_path '%s': the file '" KEY_LIST_FILE "' cannot be read (%s); start "
                     "this node with --keys, or remove the file if the cluster has no credentials",
                     backer_path, problem);
    if (self->own == NULL && access.is_required)
        wire_say_die(WIRE_EXIT_USAGE,
                     "--keys is missing, and the cluster of '%s' requires credentials; give it the "
                     "directory with cluster.key and clients",
                     backer_path);
    if (problem != NULL)
        wire_warn("backer_path '%s': the file '" KEY_LIST_FILE "' cannot be read (%s); this node "
                  "admits no client until it has the managers' list. If they keep none, remove "
                  "the file and restart it",
                  backer_path, problem);
    if (self->own != NULL)
        key_list_recall(self->key_list, backer_path, problem == NULL ? &access : NULL);
    wire_access_free(&access);
}

static void read_files(struct node_keys *self, struct node_keys_flags *flags)
{
    char path[PATH_MAX], problem[WIRE_KEYS_PROBLEM_BYTES];
    key_files_forbid_dumps();
    if (!key_files_credential(KEY_FILES_CLUSTER, path))
        snprintf(path, sizeof path, "%s/" KEY_FILES_CLUSTER, flags->directory);
    self->own = key_files_read(path, true, problem);
    snprintf(path, sizeof path, "%s/" KEY_FILES_LIST, flags->directory);
    if (self->own == NULL || (self->key_list = key_list_open(path, problem)) == NULL)
        wire_say_die(WIRE_EXIT_USAGE, "--keys: %s", problem);
    self->own->is_optional = flags->is_optional;
    wire_keys_set_default(self->own);
    flags->directory = absolute_path(flags->directory);
}

/* An old copy of cluster.key must not undo a rotation. */
static void forget_dropped_pair(struct node_keys *self)
{
    struct wire_keys *own = self->own;
    if (key_list_is_removed(self->key_list, &own->ways[0].cluster))
        wire_say_die(WIRE_EXIT_USAGE,
                     "--keys: a rotation has dropped the key in '%s'; copy the "
                     "newest cluster.key there",
                     own->path);
    if (own->count > 1 && key_list_is_removed(self->key_list, &own->ways[1].cluster))
        own->count = 1;
}

void node_keys_load(struct node_keys *self, const struct wire_program *program,
                    struct node_keys_flags *flags, const char *backer_path)
{
    if (flags->directory == NULL && flags->is_optional)
        wire_flags_fail(program, "keys", NULL, "a directory of keys, which --keys_optional needs");
    if (flags->directory != NULL)
        read_files(self, flags);
    recall_access(self, backer_path);
    if (self->own != NULL)
        forget_dropped_pair(self);
}

static void put_access(void *key_list, const struct wire_access *access)
{
    key_list_follow(key_list, access);
}

struct wire_access_store node_keys_store(const struct node_keys *self)
{
    return (struct wire_access_store){self->own == NULL ? NULL : put_access, self->key_list};
}

static bool find_key(const struct node_keys *self, struct span id, struct wire_listed *listed)
{
    bool is_own = false;
    for (size_t i = 0; i < self->own->count; i++)
        is_own |= memcmp(self->own->ways[i].own.public.bytes, id.data, id.size) == 0;
    *listed = (struct wire_listed){.name = "cluster", .right = WIRE_RIGHT_NODE};
    return is_own || key_list_find_by_id(self->key_list, id, listed);
}

static bool judge_client(const void *node_keys, struct wire_client *client)
{
    const struct node_keys *self = node_keys;
    const struct span id = wire_client_key_id(client);
    struct wire_listed listed;
    if (id.size == 0) /* of a key, a follower of version 0.4.0 tells only the right */
        return client->right != WIRE_RIGHT_KEYLESS || self->own->is_optional;
    if (!find_key(self, id, &listed))
        return false;
    client->right = (uint8_t)listed.right;
    memcpy(client->prefix, listed.prefix, sizeof client->prefix);
    return true;
}

static bool name_key(const void *node_keys, struct span id, char *name, size_t room)
{
    struct wire_listed listed;
    return find_key(node_keys, id, &listed) && snprintf(name, room, "%s", listed.name) > 0;
}

struct wire_admission node_keys_admission(const struct node_keys *self)
{
    return self->own == NULL ? (struct wire_admission){0}
                             : (struct wire_admission){judge_client, name_key, self};
}

void node_keys_start(struct node_keys *self, void *context)
{
    if (self->own == NULL)
        return;
    if (self->own->is_optional && key_list_is_required(self->key_list)) {
        wire_warn("--keys_optional has no effect, since this cluster requires credentials; "
                  "`madkv-admin keys mode optional` allows it");
        self->own->is_optional = false;
    }
    self->warden = warden_start(context, self->own, self->key_list);
    if (self->warden == NULL)
        wire_say_die(WIRE_EXIT_FAILED, "cannot start the thread that checks keys: %s",
                     strerror(errno));
}

static bool is_loopback(const char *address)
{
    char host[WIRE_ADDRESS_TEXT_MAX];
    struct in_addr number;
    snprintf(host, sizeof host, "%.*s", (int)(strrchr(address, ':') - address), address);
    if (inet_pton(AF_INET, host, &number) == 1)
        return ntohl(number.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return strcmp(host, "[::1]") == 0 || strcasecmp(host, "localhost") == 0;
}

void node_keys_warn(const struct node_keys *self, const char *clients, const char *peers)
{
    const char *open = !is_loopback(clients)                  ? clients
                       : peers != NULL && !is_loopback(peers) ? peers
                                                              : NULL;
    if (self->own == NULL && open != NULL)
        wire_warn("open to the network: any program that reaches %s can read and change all data "
                  "and stop "
                  "this node; `madkv-admin keys --help` says how to close it",
                  open);
    else if (self->own != NULL && self->own->is_optional)
        wire_warn(
            "--keys_optional: clients without a key can still read and change all data; restart "
            "without it once `madkv-admin keys status` counts none");
}

void node_keys_end(struct node_keys *self)
{
    warden_join(&self->warden);
    key_list_close(&self->key_list);
    wire_keys_set_default(NULL);
    wire_keys_free(&self->own);
}
