#include "client/net/key.h"

#include <stdio.h>
#include <stdlib.h>

#include "wire/auth/key_files.h"
#include "wire/cli/say.h"

const char *client_key_file;

void client_key_take(const struct wire_program *program)
{
    char found[PATH_MAX], problem[WIRE_KEYS_PROBLEM_BYTES];
    if (client_key_file == NULL && !key_files_find(found))
        return;
    key_files_forbid_dumps();
    const struct wire_keys *keys =
        key_files_read(client_key_file != NULL ? client_key_file : found, false, problem);
    if (keys == NULL) {
        wire_say_as(program->name, NULL);
        wire_say_die(WIRE_EXIT_USAGE, "--key_file: %s", problem);
    }
    wire_keys_set_default(keys);
}

/* Links stay as they are: those of a Kubernetes Secret lead into a folder that its next change
 * removes. Only a name such as /dev/stdin would mean another file to the other program. */
static bool find_lasting_path(const char *given, char path[PATH_MAX])
{
    char folder[PATH_MAX];
    if (strncmp(given, "/dev/", 5) == 0 || strncmp(given, "/proc/", 6) == 0)
        return realpath(given, path) != NULL;
    return given[0] != '/' && realpath(".", folder) != NULL &&
           snprintf(path, PATH_MAX, "%s/%s", folder, given) < PATH_MAX;
}

void client_key_export(void)
{
    char path[PATH_MAX];
    const char *given = client_key_file;
    if (given != NULL)
        setenv("MADKV_KEY_FILE", find_lasting_path(given, path) ? path : given, 1);
}

void client_key_explain(enum zmtp_refusal refusal, const char *node, const struct wire_keys *keys,
                        char line[WIRE_KEYS_PROBLEM_BYTES])
{
    const size_t size = WIRE_KEYS_PROBLEM_BYTES;
    if (keys == NULL)
        snprintf(line, size,
                 "%.100s requires a key; give a client --key_file or MADKV_KEY_FILE, a node --keys",
                 node);
    else if (refusal == ZMTP_UNLISTED)
        snprintf(
            line, size,
            "%.100s does not list the key in '%s'; add it with `madkv-admin keys add`, and copy "
            "the list to the nodes",
            node, keys->path);
    else if (refusal == ZMTP_PEER_IS_PLAIN)
        snprintf(line, size, "%.100s has no keys; start it with --keys, or do without '%s'", node,
                 keys->path);
    else
        snprintf(line, size,
                 "%.100s has another cluster's key than the one in '%s'; copy that file again from "
                 "this cluster's keys",
                 node, keys->path);
}
