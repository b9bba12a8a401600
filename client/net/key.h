/* The key of a client program: its flag, and the words for a service that refuses the key. */
#ifndef MADKV_CLIENT_KEY_H
#define MADKV_CLIENT_KEY_H

#include "wire/cli/flags.h"
#include "wire/auth/keys.h"
#include "wire/net/zmtp.h"

/* What --key_file said; NULL: nothing. */
extern const char *client_key_file;

/* For a program's table of flags. */
#define CLIENT_KEY_FLAG                                                                            \
    {.name = "key_file",                                                                           \
     .variable = "MADKV_KEY_FILE",                                                                 \
     .argument = "FILE",                                                                           \
     .help = "this client's key, if the cluster has credentials",                                  \
     .text = &client_key_file}

/* After the flags, before threads start: makes that file, or systemd's credential, the key of all
 * connections of this process. A bad file ends the program with one line and status 2. */
void client_key_take(const struct wire_program *program);

/* Before this program starts another one: passes --key_file on in MADKV_KEY_FILE, as a path that
 * holds in any directory. */
void client_key_export(void);

/* A line that says why `node`, such as an address, refuses `keys` (NULL: none), and what to do. */
void client_key_explain(enum zmtp_refusal refusal, const char *node, const struct wire_keys *keys,
                        char line[WIRE_KEYS_PROBLEM_BYTES]);

#endif
