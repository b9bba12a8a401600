/* madkv-admin: parses the operator's command line and runs one command. */
#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/net/key.h"
#include "tools/admin/admin.h"
#include "tools/admin/follow/until.h"
#include "wire/cli/say.h"

enum {
    FLAGS_MAX = 48,    /* of all commands together */
    HELP_BYTES = 8192, /* of the text that follows the flags in --help */
    NAME_BYTES = 64,
};

static const struct admin_command *const commands[] = {
    &admin_status,   &admin_replace, &admin_transfer,   &admin_prefer,     &admin_backup,
    &admin_check,    &admin_prune,   &admin_checkpoint, &admin_restore,    &admin_salvage,
    &admin_dump,     &admin_keys,    &admin_replicas,   &admin_partitions, &admin_tags,
    &admin_topology, &admin_verify,  &admin_diff,       &admin_keep,       &admin_lease,
    &admin_managers, &admin_rebuild, &admin_bootstrap,  &admin_unfollow,   &admin_finalize,
};
#define COMMAND_COUNT (sizeof commands / sizeof commands[0])

static struct admin admin;

static const struct wire_flag common_flags[] = {
    {.name = "manager_addrs",
     .variable = "MADKV_MANAGER_ADDRS",
     .argument = "ADDRESS,...",
     .help = "all managers, by replica",
     .text = &admin.manager_addrs},
    CLIENT_CLUSTER_FLAG,
    CLIENT_KEY_FLAG,
    {.name = "json", .help = "print the outcome as one line of JSON", .on = &admin.json},
};

static const char exit_statuses[] =
    "exit status: 0 done, 1 not done, 2 usage, 3 a directory is in use or of something else,\n"
    "  5 the cluster is not healthy (status, verify), 6 a disk is full or failed, or a file is "
    "damaged";

/* --- help ------------------------------------------------------------------------------------- */

static struct wire_flag flags[FLAGS_MAX];
static size_t flag_count;

/* Skips a flag whose name is listed already: several commands may have the same one. */
static void add_flags(const struct wire_flag *more, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t place = 0;
        while (place < flag_count && strcmp(flags[place].name, more[i].name) != 0)
            place++;
        assert(place < FLAGS_MAX);
        if (place == flag_count)
            flags[flag_count++] = more[i];
    }
}

/* Describes the program with the flags of all commands. The manual page and the shell completions
 * are generated from this help. */
static const struct wire_program *describe_all(void)
{
    static char more[HELP_BYTES];
    static struct wire_program program = {.name = "madkv-admin",
                                          .purpose =
                                              "Runs and repairs a MadKV cluster; each command can "
                                              "be repeated after any interruption.",
                                          .rest = "COMMAND [ARGUMENT...]",
                                          .more = more,
                                          .flags = flags};
    size_t size = 0;
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        const struct admin_command *command = commands[i];
        add_flags(command->flags, command->flag_count);
        int width = 28 - (int)strlen(command->name);
        size += (size_t)snprintf(more + size, sizeof more - size, "  madkv-admin %s %-*s  %s\n",
                                 command->name, width, command->arguments, command->purpose);
        assert(size < sizeof more);
    }
    snprintf(more + size, sizeof more - size,
             "\n`madkv-admin COMMAND --help` explains a command, and `madkv-admin help` all."
             "\n\n%s",
             exit_statuses);
    program.flag_count = flag_count;
    return &program;
}

static const struct wire_program *describe(const struct admin_command *command)
{
    static char name[NAME_BYTES], more[HELP_BYTES];
    static struct wire_program program = {.name = name, .more = more, .flags = flags};
    add_flags(command->flags, command->flag_count);
    snprintf(name, sizeof name, "madkv-admin %s", command->name);
    snprintf(more, sizeof more, "%s%s%s", command->more == NULL ? "" : command->more,
             command->more == NULL ? "" : "\n\n", exit_statuses);
    program.purpose = command->purpose;
    program.rest = command->arguments[0] == '\0' ? NULL : command->arguments;
    program.flag_count = flag_count;
    return &program;
}

/* Returns the exit status of `madkv-admin help`. */
static int explain_all(void)
{
    size_t common_count = flag_count;
    wire_flags_print_help(describe_all());
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        flag_count = common_count;
        putchar('\n');
        wire_flags_print_help(describe(commands[i]));
    }
    return fflush(stdout) == 0 && !ferror(stdout) ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

/* --- the command line ------------------------------------------------------------------------- */

/* Flags are also taken with dashes for underscores. */
static bool is_flag(const char *word, const char *name)
{
    if (word[0] != '-' || word[1] != '-')
        return false;
    for (word += 2; *word != '\0' && (*word == '-' ? '_' : *word) == *name; word++)
        name++;
    return *word == '\0' && *name == '\0';
}

static bool takes_value(const struct wire_flag *some, size_t count, const char *word)
{
    for (size_t i = 0; i < count; i++)
        if (is_flag(word, some[i].name))
            return some[i].argument != NULL;
    return false;
}

/* Returns the index of the command in argv: the first argument that is neither a flag nor a flag's
 * value. Returns 0 if there is none. */
static int find_command(int argc, char **argv)
{
    int i = 1;
    while (i < argc && argv[i][0] == '-') {
        bool skips = takes_value(common_flags, sizeof common_flags / sizeof *common_flags, argv[i]);
        for (size_t k = 0; k < COMMAND_COUNT; k++)
            skips |= takes_value(commands[k]->flags, commands[k]->flag_count, argv[i]);
        i += skips ? 2 : 1;
    }
    return i < argc ? i : 0;
}

static const struct admin_command *take_command(int *argc, char **argv)
{
    int place = find_command(*argc, argv);
    for (size_t i = 0; place > 0 && i < COMMAND_COUNT; i++) {
        if (strcmp(argv[place], commands[i]->name) != 0)
            continue;
        memmove(argv + place, argv + place + 1, (size_t)(*argc - place) * sizeof *argv);
        --*argc;
        return commands[i];
    }
    if (place > 0 && strcmp(argv[place], "help") == 0)
        exit(explain_all());
    const struct wire_program *program = describe_all();
    int first = wire_flags_parse(program, *argc, argv);
    char names[HELP_BYTES] = "";
    for (size_t i = 0, size = 0; i < COMMAND_COUNT; i++)
        size += (size_t)snprintf(names + size, sizeof names - size, "%s%s", i == 0 ? "" : ", ",
                                 commands[i]->name);
    wire_flags_fail(program, NULL, first < *argc ? argv[first] : NULL,
                    "a command: %s; --help explains", names);
}

int main(int argc, char **argv)
{
    add_flags(common_flags, sizeof common_flags / sizeof common_flags[0]);
    const struct admin_command *command = take_command(&argc, argv);
    admin.program = describe(command);
    int first = wire_flags_parse(admin.program, argc, argv);
    int count = argc - first;
    until_check_quotes(&admin, command, count, argv + first);
    if (count < command->argument_min || count > command->argument_max)
        wire_flags_fail(admin.program, NULL, count == 0 ? NULL : argv[argc - 1], "%s",
                        command->arguments[0] == '\0' ? "no argument" : command->arguments);
    bool offline = command->offline || (command->offline_with_argument && count > 0) ||
                   (command->offline_with_flag != NULL && *command->offline_with_flag != NULL);
    if (admin.manager_addrs != NULL || !offline)
        client_service_take(&admin.managers, admin.program, admin.manager_addrs, NULL, "address");
    admin.managers.core.takes_any_cluster = false;
    admin.managers.core.follows_no_restore = true;
    if (admin.managers.count > 0)
        admin.cluster =
            client_cluster_open(&(struct client_net_config){.core = admin.managers.core});
    wire_say_as("madkv-admin", NULL);
    if (!offline)
        client_key_take(admin.program);
    signal(SIGPIPE, SIG_IGN); /* a reader that is gone shows as an error of write */
    const int status = command->run(&admin, count, argv + first);
    client_cluster_close(&admin.cluster);
    return status;
}
