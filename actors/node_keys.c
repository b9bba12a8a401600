#include "actors/node_keys.h"

#include <arpa/inet.h>
#include <errno.h>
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

void node_keys_load(struct node_keys *self, const struct wire_program *program,
                    struct node_keys_flags *flags)
{
    char path[PATH_MAX], problem[WIRE_KEYS_PROBLEM_BYTES];
    if (flags->directory == NULL && flags->is_optional)
        wire_flags_fail(program, "keys", NULL, "a directory of keys, which --keys_optional needs");
    if (flags->directory == NULL)
        return;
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

void node_keys_start(struct node_keys *self, void *context)
{
    if (self->own == NULL)
        return;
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
