#include "client/redis/engine/child/info.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/redis/engine/rules/scanner.h"

#define COMMAND_LINE "\ncmdstat_"
#define REJECTED ",rejected_calls="

/* Returns the sum of the numbers that follow `name`. */
static uint64_t sum_of(const char *text, const char *name)
{
    uint64_t sum = 0;
    for (const char *at = strstr(text, name); at != NULL; at = strstr(at + 1, name))
        sum += strtoull(at + strlen(name), NULL, 10);
    return sum;
}

/* A script or a transaction does not count: each command in it has a line of its own. */
static uint64_t sum_work(const char *text)
{
    uint64_t sum = 0, time;
    char name[SCANNER_TEXT_BYTES];
    for (const char *at = strstr(text, COMMAND_LINE); at != NULL;
         at = strstr(at + 1, COMMAND_LINE)) {
        const char *number = strstr(at, ",usec=");
        time = number == NULL ? 0 : strtoull(number + strlen(",usec="), NULL, 10);
        at += strlen(COMMAND_LINE);
        snprintf(name, sizeof name, "%.*s", (int)strcspn(at, "|:"), at);
        if (!scanner_only_reads(name) &&
            !scanner_is_among(name, " eval evalsha fcall exec bgrewriteaof publish client "))
            sum += time;
    }
    return sum;
}

/* A line begins as "cmdstat_config|set:calls=0". Redis also counts a command as rejected if it has
 * too few words, or if memory is full. */
static void add_banned(const char *text, struct lacks *banned)
{
    char name[LACKS_NAME_BYTES];
    for (const char *at = strstr(text, COMMAND_LINE); at != NULL; at = strstr(at, COMMAND_LINE)) {
        at += strlen(COMMAND_LINE);
        const char *count = strstr(at, REJECTED);
        if (count == NULL || count[strlen(REJECTED)] == '0')
            continue;
        const struct span command = span_of(at, strcspn(at, "|:"));
        at += command.size + (at[command.size] == '|');
        if (lacks_name(command, span_of(at, strcspn(at, ":")), name) && lacks_is_banned(name))
            lacks_add(banned, name);
    }
}

/* Valkey also has a line redis_version, which stays at 7.2. */
static struct engine_version read_version(const char *text)
{
    const char *valkey = strstr(text, "\nvalkey_version:");
    const char *line = valkey != NULL ? valkey : strstr(text, "\nredis_version:");
    struct engine_version version = {.is_valkey = valkey != NULL};
    if (line != NULL)
        sscanf(line, "%*[^:]:%" SCNu64 ".%" SCNu64, &version.major, &version.minor);
    return version;
}

struct info info_read(struct span answer, struct lacks *banned)
{
    char *text = wire_calloc(answer.size + 1, 1);
    memcpy(text, answer.data, answer.size);
    const uint64_t used = sum_of(text, "\nused_memory:");
    const uint64_t buffers =
        sum_of(text, "\nmem_clients_normal:") + sum_of(text, "\nmem_not_counted_for_evict:");
    const struct info info = {
        .version = read_version(text),
        .figures = {.memory_bytes = used, .keys = sum_of(text, ":keys=")},
        .data_bytes = used > buffers ? used - buffers : 0,
        .evictions = sum_of(text, "\nevicted_clients:"),
        .refusals = sum_of(text, "\nerrorstat_OOM:count="),
        .work_us = sum_work(text),
        .has_field_ttls = sum_of(text, ",subexpiry=") + sum_of(text, "_volatile_items=") > 0,
        .is_loaded = strstr(text, "\nloading:0") != NULL,
        .is_logging = strstr(text, "\naof_enabled:0") == NULL,
        .is_rewriting = strstr(text, "\naof_rewrite_in_progress:0") == NULL,
        .has_rewritten = strstr(text, "\naof_last_bgrewrite_status:ok") != NULL};
    if (banned != NULL)
        add_banned(text, banned);
    free(text);
    return info;
}
