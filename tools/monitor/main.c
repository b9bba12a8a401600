/* madkv-monitor: a cluster on a full screen, or one picture of it as text (--once) or JSON
 * (--json), or line by line (--stat, --events), or as metrics (--prometheus). */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/net/key.h"
#include "client/net/service.h"
#include "tools/monitor/live.h"
#include "tools/monitor/view/render.h"
#include "tools/monitor/terminal.h"
#include "tools/monitor/trouble.h"
#include "wire/cli/flags.h"
#include "wire/cli/say.h"

enum {
    AGAIN_MS = 500,     /* from a look at a cluster that is not healthy to the next one */
    ELECTION_LOOKS = 6, /* at a group without a leader: elections take up to two seconds */
};

/* What the command line said. */
struct settings {
    const char *manager_addrs; /* one of the two at least is given */
    const char *server_addrs;  /* in place of managers, or until they say who the servers are */
    const char *prometheus;    /* --prometheus */
    uint64_t interval_ms;      /* --interval_ms */
    bool once;                 /* --once */
    bool json;                 /* --json */
    bool top;                  /* --top */
    bool stat;                 /* --stat */
    bool events;               /* --events */
    bool allow_admin;          /* --allow-admin */
    const char *log_dir;       /* --log_dir */
};

static struct settings settings = {.interval_ms = 1000};

static const struct wire_flag flags[] = {
    {.name = "manager_addrs",
     .variable = "MADKV_MANAGER_ADDRS",
     .choice = 1,
     .argument = "ADDRESS,...",
     .help = "all managers, by replica; they know the servers",
     .text = &settings.manager_addrs},
    {.name = "server_addrs",
     .choice = 1,
     .argument = "ADDRESS,...",
     .help = "all servers, by partition, then replica: in place of managers, or until those answer",
     .text = &settings.server_addrs},
    CLIENT_CLUSTER_FLAG,
    CLIENT_KEY_FLAG,
    {.name = "once", .help = "print the state of the cluster once, as text", .on = &settings.once},
    {.name = "json", .help = "print the state of the cluster once, as a line of JSON", .on = &settings.json},
    {.name = "top",
     .help = "show the busiest clients and keys, and slow calls; also with --once or --json",
     .on = &settings.top},
    {.name = "stat", .help = "print a line of figures after each interval", .on = &settings.stat},
    {.name = "events",
     .help = "print a line for each event; first those that the nodes remember",
     .on = &settings.events},
    {.name = "prometheus",
     .argument = "HOST:PORT",
     .help = "serve metrics at http://HOST:PORT/metrics",
     .text = &settings.prometheus},
    {.name = "log_dir",
     .argument = "DIR",
     .help = "nodes write their logs to DIR/NODE.log: --once names that of a node in trouble",
     .text = &settings.log_dir},
    {.name = "interval_ms",
     .argument = "N",
     .help = "time between two looks at the cluster",
     .number = &settings.interval_ms,
     .min = 100,
     .max = 3600000},
    {.name = "allow_admin",
     .help = "let the key `a` of the full screen move a leader or make a checkpoint",
     .on = &settings.allow_admin},
};

static const struct wire_program program = {
    .name = "madkv-monitor",
    .purpose = "Shows a MadKV cluster: which replicas lead, which are missing, how many more may fail.",
    .more =
        "Without a mode it fills the screen of a terminal ('?' there explains the keys); where\n"
        "there is none it prints what --once does, on a dumb terminal what --stat does.\n"
        "Every node is asked; one that is dead or stalled holds nothing up for more than a "
        "second.\nColour needs a terminal and no NO_COLOR in the environment.\n\n"
        "exit status: 0 healthy or ended on demand, 1 output or terminal failed, 2 usage,\n"
        "  4 the address to serve metrics at cannot be listened on, 5 not healthy (--once, "
        "--json)",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
};

static struct gather_targets take_targets(void)
{
    static struct wire_address managers[WIRE_REPLICA_COUNT_MAX];
    static struct wire_address servers[WIRE_SERVER_COUNT_MAX];
    struct client_core_config home = {0};
    if (client_service_cluster != NULL && !client_service_parse_cluster(&home, client_service_cluster))
        wire_flags_fail(&program, "cluster", client_service_cluster, CLIENT_CLUSTER_EXPECTED);
    struct gather_targets targets = {.managers = managers,
                                     .servers = servers,
                                     .cluster = home.cluster,
                                     .takes_any_cluster = home.takes_any_cluster};
    if (settings.manager_addrs == NULL && settings.server_addrs == NULL)
        wire_flags_fail(&program, "manager_addrs", NULL, CLIENT_MANAGERS_EXPECTED);
    targets.manager_count = wire_flags_addresses(&program, "manager_addrs", settings.manager_addrs, managers,
                                                 WIRE_REPLICA_COUNT_MAX);
    targets.server_count = wire_flags_addresses(&program, "server_addrs", settings.server_addrs, servers,
                                                WIRE_SERVER_COUNT_MAX);
    return targets;
}

static void check_modes(void)
{
    struct wire_address address;
    const char *problem;
    int modes = settings.once + settings.json + settings.stat + settings.events +
                (settings.prometheus != NULL);
    if (modes > 1)
        wire_flags_fail(&program, "once", "several modes",
                        "one of --once, --json, --stat, --events and --prometheus");
    if (settings.top && modes > settings.once + settings.json)
        wire_flags_fail(&program, "top", "another mode", "--once, --json or the full screen");
    if (settings.prometheus != NULL &&
        wire_address_parse(settings.prometheus, &address, &problem) != WIRE_OK)
        wire_flags_fail(&program, "prometheus", settings.prometheus, "%s", problem);
}

/* https://no-color.org: present and not empty. */
static bool may_colour(void)
{
    const char *no_color = getenv("NO_COLOR");
    return terminal_is_fit() && (no_color == NULL || no_color[0] == '\0');
}

/* Whether to look again, after so many looks. What is wrong for a moment only is nothing for people; programs look as
 * often as they like. */
static bool may_pass(const struct picture *picture, int looks)
{
    if (picture->healthy || settings.json)
        return false;
    enum trouble_kind worst = picture->troubles[0].kind;
    if (worst == TROUBLE_NO_LEADER || worst == TROUBLE_LEADER_UNSEEN)
        return looks < ELECTION_LOOKS;
    return looks < 2 && (worst > TROUBLE_STOPPED || worst == TROUBLE_DISK_STALLS);
}

static struct picture *take_picture(struct gather *gather)
{
    struct picture *picture = gather_picture(gather);
    for (int looks = 1; may_pass(picture, looks); looks++) {
        picture_free(&picture);
        poll(NULL, 0, AGAIN_MS);
        picture = gather_picture(gather);
    }
    return picture;
}

static int print_one(const struct gather_targets *targets)
{
    struct wire_writer out = {0};
    struct gather *gather = gather_new(targets);
    struct picture *picture = take_picture(gather);
    int status = picture->healthy ? WIRE_EXIT_OK : WIRE_EXIT_UNHEALTHY;
    if (settings.json)
        render_json(picture, &out);
    else if (settings.top)
        render_top_text(picture, &out);
    else
        render_text(picture, may_colour(), settings.log_dir, &out);
    if (!wire_print(wire_writer_span(&out))) {
        wire_say("cannot write to stdout: %s", strerror(errno));
        status = WIRE_EXIT_FAILED;
    }
    if (client_ask_refusal() != NULL)
        wire_say("%s", client_ask_refusal());
    picture_free(&picture);
    gather_free(&gather);
    wire_writer_free(&out);
    return status;
}

int main(int argc, char **argv)
{
    wire_flags_parse(&program, argc, argv);
    check_modes();
    client_key_take(&program);
    struct live_settings live = {.targets = take_targets(),
                                 .interval_ms = settings.interval_ms,
                                 .may_act = settings.allow_admin,
                                 .shows_top = settings.top};
    wire_say_as("madkv-monitor", NULL);
    bool no_mode = !settings.stat && !settings.events && settings.prometheus == NULL;
    live.targets.wants_activity = settings.top;
    if (settings.once || settings.json || (no_mode && !isatty(STDOUT_FILENO)) || (settings.top && !terminal_is_fit()))
        return print_one(&live.targets);
    live.targets.wants_activity = !settings.stat && !settings.events;
    live_begin();
    if (settings.prometheus != NULL)
        return live_prometheus(&live, settings.prometheus);
    if (settings.events)
        return live_events(&live);
    if (settings.stat || !terminal_is_fit())
        return live_stat(&live);
    return live_screen(&live);
}
