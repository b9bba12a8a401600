/* The overview of --once: the verdict, then a table of groups and a table of replicas. */
#include "tools/monitor/view/render.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "tools/monitor/followers.h"
#include "tools/monitor/change.h"
#include "tools/monitor/stages.h"
#include "tools/monitor/trouble.h"
#include "tools/monitor/words.h"
#include "wire/cli/words.h"

enum {
    CELL_BYTES = 32, /* room for the text of any number */
    GROUP_WIDTH = 9, /* columns of the table of groups, characters */
    LEADER_WIDTH = 7,
    BALLOT_WIDTH = 6,
    SLOT_WIDTH = 10,
    LAG_WIDTH = 6,
    LOSE_WIDTH = 9,
    COUNT_WIDTH = 8,
    BYTES_WIDTH = 7, /* "999 kB", and a blank that sets it off from the column before */
    TROUBLES_SHOWN = 10,
    NODE_WIDTH = 6,  /* columns of the table of replicas */
    STATE_WIDTH = 7,
    ROLE_WIDTH = 9,
    ADDRESS_WIDTH = 22,
    APPLIED_WIDTH = 9,
    BEHIND_WIDTH = 5,
    COMMIT_WIDTH = 8,
};

static_assert(GROUP_WIDTH + LEADER_WIDTH + BALLOT_WIDTH + 2 * SLOT_WIDTH + LAG_WIDTH + LOSE_WIDTH +
                      COUNT_WIDTH + BYTES_WIDTH + 8 <=
                  RENDER_COLUMNS,
              "the groups fit");
static_assert(NODE_WIDTH + STATE_WIDTH + ROLE_WIDTH + ADDRESS_WIDTH + APPLIED_WIDTH + BEHIND_WIDTH +
                      COMMIT_WIDTH + BYTES_WIDTH + 7 <=
                  RENDER_COLUMNS,
              "the replicas fit");

enum mood { PLAIN, GOOD, BAD, FAINT };

struct page {
    struct wire_writer *out; /* where it goes */
    bool colour;             /* whether moods show */
    bool begun;              /* the line at hand has a cell already */
};

static void add_mood(struct page *page, enum mood mood, const char *text)
{
    static const char *const codes[] = {
        [GOOD] = "\033[32m", [BAD] = "\033[1;31m", [FAINT] = "\033[2m"};
    bool shown = page->colour && mood != PLAIN;
    wire_write_format(page->out, "%s%s%s", shown ? codes[mood] : "", text, shown ? "\033[0m" : "");
}

/* --- cells --------------------------------------------------------------------------------- */

/* width: below 0 to the left, above 0 to the right. A text that is too long is the caller's bug. */
static void cell(struct page *page, enum mood mood, int width, const char *text)
{
    char padded[2 * CELL_BYTES];
    snprintf(padded, sizeof padded, "%*s", width, text);
    assert(strlen(padded) == (size_t)(width < 0 ? -width : width));
    if (page->begun)
        wire_write_format(page->out, " ");
    add_mood(page, mood, padded);
    page->begun = true;
}

static void end_line(struct page *page)
{
    wire_write_format(page->out, "\n");
    page->begun = false;
}

/* --- groups -------------------------------------------------------------------------------- */

static void add_group_heads(struct page *page)
{
    cell(page, FAINT, -GROUP_WIDTH, "GROUP");
    cell(page, FAINT, -LEADER_WIDTH, "LEADER");
    cell(page, FAINT, BALLOT_WIDTH, "BALLOT");
    cell(page, FAINT, SLOT_WIDTH, "CHOSEN");
    cell(page, FAINT, SLOT_WIDTH, "APPLIED");
    cell(page, FAINT, LAG_WIDTH, "LAG");
    cell(page, FAINT, LOSE_WIDTH, "CAN LOSE");
    cell(page, FAINT, COUNT_WIDTH, "RECORDS");
    cell(page, FAINT, BYTES_WIDTH, "BYTES");
    end_line(page);
}

static void lose_cell(struct page *page, const struct picture_group *group)
{
    char text[CELL_BYTES] = "stopped";
    if (group->is_unseen)
        snprintf(text, sizeof text, "?");
    else if (!group->majority_lost)
        snprintf(text, sizeof text, "%u more", group->can_lose);
    cell(page, group->can_lose == 0 && group->needed > 1 ? BAD : PLAIN, LOSE_WIDTH, text);
}

static void add_group(struct page *page, const struct picture_group *group)
{
    char name[WIRE_NODE_TEXT_MAX], text[WORDS_BYTES];
    struct picture_number ballot = {.known = group->leader_round != 0,
                                    .value = group->leader_round % WIRE_ELECTORATE_ROUNDS};
    cell(page, PLAIN, -GROUP_WIDTH, picture_group_title(group->id, name));
    cell(page, group->has_leader ? PLAIN : BAD, -LEADER_WIDTH, picture_leader_name(group, name));
    cell(page, PLAIN, BALLOT_WIDTH, words_count(text, BALLOT_WIDTH, ballot));
    cell(page, PLAIN, SLOT_WIDTH, words_count(text, SLOT_WIDTH, group->chosen));
    cell(page, PLAIN, SLOT_WIDTH, words_count(text, SLOT_WIDTH, group->applied));
    cell(page, PLAIN, LAG_WIDTH, words_count(text, LAG_WIDTH, group->lag));
    lose_cell(page, group);
    cell(page, PLAIN, COUNT_WIDTH,
         words_count(text, COUNT_WIDTH, picture_figure(picture_best(group), "kv.records")));
    cell(page, PLAIN, BYTES_WIDTH,
         words_bytes(text, picture_figure(picture_best(group), "kv.bytes")));
    end_line(page);
}

/* --- replicas ------------------------------------------------------------------------------ */

static void add_replica_heads(struct page *page)
{
    cell(page, FAINT, -NODE_WIDTH, "NODE");
    cell(page, FAINT, -STATE_WIDTH, "STATE");
    cell(page, FAINT, -ROLE_WIDTH, "ROLE");
    cell(page, FAINT, -ADDRESS_WIDTH, "ADDRESS");
    cell(page, FAINT, APPLIED_WIDTH, "APPLIED");
    cell(page, FAINT, BEHIND_WIDTH, "LAG");
    cell(page, FAINT, COMMIT_WIDTH, "COMMIT*");
    cell(page, FAINT, BYTES_WIDTH, "MEMORY");
    end_line(page);
}

static void state_cell(struct page *page, const struct picture_replica *replica)
{
    static const char *const words[] = {[PICTURE_UNKNOWN] = "?",
                                        [PICTURE_SILENT] = "DOWN",
                                        [PICTURE_REFUSED] = "REFUSES",
                                        [PICTURE_STRANGER] = "OTHER",
                                        [PICTURE_GARBLED] = "GARBLED"};
    if (replica->state != PICTURE_UP)
        cell(page, BAD, -STATE_WIDTH, words[replica->state]);
    else
        cell(page, picture_is_fit(replica) ? GOOD : BAD, -STATE_WIDTH, picture_up_text(replica));
}

static void role_cell(struct page *page, const struct picture_group *group,
                      const struct picture_replica *replica)
{
    const char *word = picture_role_text(replica->role);
    if (replica->role == PICTURE_ROLE_FOLLOWER && replica->id >= group->needed)
        word = replica->id < group->wish ? "joins" : "leaves";
    if (replica->role == PICTURE_ROLE_LEADER && replica->id != group->leader)
        word = "deposed"; /* it has not noticed yet */
    cell(page, PLAIN, -ROLE_WIDTH, word == NULL ? "-" : word);
}

static void add_replica(struct page *page, const struct picture_group *group,
                        const struct picture_replica *replica)
{
    char name[WIRE_NODE_TEXT_MAX], text[WORDS_BYTES];
    struct picture_number commit = picture_figure(replica, "log.commit_us_p99");
    if (picture_figure(replica, "log.commit_us_count").value == 0)
        commit.known = false; /* nothing was committed: the figure says nothing */
    cell(page, PLAIN, -NODE_WIDTH, wire_node_text(replica->group, replica->id, name));
    state_cell(page, replica);
    role_cell(page, group, replica);
    cell(page, PLAIN, -ADDRESS_WIDTH, words_address(text, ADDRESS_WIDTH, replica->address));
    cell(page, PLAIN, APPLIED_WIDTH, words_count(text, APPLIED_WIDTH, replica->applied));
    cell(page, PLAIN, BEHIND_WIDTH, words_count(text, BEHIND_WIDTH, replica->lag));
    cell(page, PLAIN, COMMIT_WIDTH, words_us(text, commit));
    cell(page, PLAIN, BYTES_WIDTH, words_bytes(text, picture_figure(replica, "process.rss_bytes")));
    end_line(page);
}

/* --- the whole ----------------------------------------------------------------------------- */

static void add_verdict(struct page *page, const struct picture *picture)
{
    add_mood(page, picture->healthy ? GOOD : BAD, picture->healthy ? "HEALTHY" : "NOT HEALTHY");
    bool all_up = picture->up_count == picture->replica_count;
    wire_write_format(page->out, ": %s\n",
                      !picture->healthy ? picture->reason
                      : all_up          ? "every group has a leader, every replica is up"
                                        : "every group has a leader, every voter is up");
}

/* Of all nodes together; a client is connected to several. Nothing of nodes that do not count them. */
static void add_connections(struct page *page, const struct picture *picture)
{
    struct picture_number connected = {0}, unread = {0};
    char text[WORDS_BYTES];
    for (size_t g = 0; g < picture->group_count; g++)
        for (wire_replica r = 0; r < picture->groups[g].replica_count; r++) {
            const struct picture_replica *replica = &picture->groups[g].replicas[r];
            struct picture_number here = picture_figure(replica, "clients.connected");
            connected.known = connected.known || here.known;
            connected.value += here.value;
            unread.value += picture_figure(replica, "clients.unread_bytes").value;
        }
    unread.known = unread.value > 0;
    if (connected.known)
        wire_write_format(page->out, "; %" PRIu64 " clients' connections", connected.value);
    if (unread.known)
        wire_write_format(page->out, ", %s not read", words_bytes(text, unread));
}

static void add_size(struct page *page, const struct picture *picture)
{
    size_t partitions = picture->partition_count;
    if (picture->cluster != 0)
        wire_write_format(page->out, "cluster %016" PRIx64 ": ", picture->cluster);
    if (picture->group_count > partitions)
        wire_write_format(page->out, "%u manager%s, ", picture->groups[0].replica_count,
                          picture->groups[0].replica_count == 1 ? "" : "s");
    if (picture->servers_known || partitions > 0)
        wire_write_format(page->out, "%zu partition%s; ", partitions, partitions == 1 ? "" : "s");
    else
        wire_write_format(page->out, "servers not known; ");
    wire_write_format(page->out, "%u of %u replicas up", picture->up_count, picture->replica_count);
    add_connections(page, picture);
    wire_write_format(page->out, "\n");
}

/* Of each node that has conducted some since its start. */
static void add_deals(struct page *page, const struct picture *picture)
{
    for (size_t g = 0; g < picture->group_count; g++)
        for (wire_replica r = 0; r < picture->groups[g].replica_count; r++) {
            const struct picture_replica *replica = &picture->groups[g].replicas[r];
            struct picture_number count = picture_figure(replica, "stage.deal_us_count");
            char name[WIRE_NODE_TEXT_MAX], words[4][WORDS_BYTES];
            if (count.value == 0)
                continue;
            wire_write_format(
                page->out, "%s: %s command%s over partitions, p50 %s, p99 %s; %s under way\n",
                wire_node_text(replica->group, replica->id, name),
                words_count(words[0], COUNT_WIDTH, count), count.value == 1 ? "" : "s",
                words_us(words[1], picture_figure(replica, "stage.deal_us_p50")),
                words_us(words[2], picture_figure(replica, "stage.deal_us_p99")),
                words_count(words[3], COUNT_WIDTH, picture_figure(replica, "deals.under_way")));
        }
}

static void add_changes(struct page *page, const struct picture *picture)
{
    char text[CHANGE_TEXT_BYTES];
    for (size_t g = 0; g < picture->group_count; g++)
        if (change_is_under_way(&picture->groups[g]))
            wire_write_format(page->out, "%s\n", change_text(&picture->groups[g], text));
}

/* Of each partition that is the target of a move. */
static void add_moves(struct page *page, const struct picture *picture)
{
    for (size_t g = 0; g < picture->group_count; g++) {
        const struct picture_replica *best = picture_best(&picture->groups[g]);
        if (best == NULL || !wire_figure_says(wire_writer_span(&best->figures), "move.phase", "takes"))
            continue;
        uint64_t read = picture_figure(best, "move.read_bytes").value;
        uint64_t total = picture_figure(best, "move.total_bytes").value;
        wire_write_format(page->out,
                          "s%" PRIu32 " takes %" PRIu64 " hash slots from s%" PRIu64 ": %" PRIu64
                          " %%\n",
                          best->group, picture_figure(best, "move.slots").value,
                          picture_figure(best, "move.partition").value,
                          total == 0      ? 0
                          : read >= total ? 100
                                          : 100 * read / total);
    }
}

static void add_engines(struct page *page, const struct picture *picture)
{
    char owner[WORDS_BYTES], memory[WORDS_BYTES], snapshot[WORDS_BYTES], log[WORDS_BYTES];
    if (picture->engine_count > 0)
        wire_write_format(page->out, "\n%-24s %-*s %8s %8s %8s\n", "ENGINE", ADDRESS_WIDTH, "OWNER",
                          "MEMORY", "SNAPSHOT", "LOG");
    for (size_t i = 0; i < picture->engine_count; i++) {
        const struct picture_engine *engine = &picture->engines[i];
        wire_write_format(
            page->out, "%-24s %-*s %8s %8s %8s\n", engine->name, ADDRESS_WIDTH,
            engine->owner[0] == '\0' ? "none" : words_address(owner, ADDRESS_WIDTH, engine->owner),
            words_bytes(memory, (struct picture_number){true, engine->memory_bytes}),
            words_bytes(snapshot, (struct picture_number){true, engine->snapshot_bytes}),
            words_bytes(log, (struct picture_number){true, engine->log_bytes}));
    }
}

static void add_runbook_entry(struct page *page, enum trouble_kind kind)
{
    wire_write_format(page->out, "  steps: /usr/share/doc/madkv/tools/docs/runbook.md#%s\n", trouble_word(kind));
}

/* What is wrong, with what to do about it and where the node's log is. */
static void add_troubles(struct page *page, const struct picture *picture, const char *log_dir)
{
    size_t count = picture->trouble_count;
    if (count > 0)
        wire_write_format(page->out, "\nWHAT TO DO\n");
    for (size_t i = 0; i < count && i < TROUBLES_SHOWN; i++) {
        const struct picture_trouble *trouble = &picture->troubles[i];
        char name[WIRE_NODE_TEXT_MAX];
        wire_write_format(page->out, "%s\n  %s\n", trouble->text, trouble_remedy(trouble->kind));
        if (trouble->of_replica && log_dir != NULL)
            wire_write_format(page->out, "  its log: %s/%s.log\n", log_dir,
                              trouble_name(trouble, name));
        if (i == 0 || picture->troubles[i - 1].kind != trouble->kind)
            add_runbook_entry(page, trouble->kind);
    }
    if (count > TROUBLES_SHOWN)
        wire_write_format(page->out, "and %zu more: madkv-monitor --json lists them\n",
                          count - TROUBLES_SHOWN);
}

/* Of each kind the first one, and how many more there are. */
static void add_notices(struct page *page, const struct picture *picture)
{
    if (picture->notice_count > 0)
        wire_write_format(page->out, "\nNOTICES\n");
    for (size_t i = 0, end = 0; i < picture->notice_count; i = end) {
        const struct picture_trouble *notice = &picture->notices[i];
        while (end < picture->notice_count && picture->notices[end].kind == notice->kind)
            end++;
        wire_write_format(page->out, "%s\n  %s\n", notice->text, trouble_remedy(notice->kind));
        if (end - i > 1)
            wire_write_format(page->out, "  likewise %zu more: madkv-monitor --json lists them\n", end - i - 1);
        add_runbook_entry(page, notice->kind);
    }
}

static void add_backup(struct page *page, const struct picture *picture)
{
    char age[WORDS_BYTES];
    if (picture->backup_age_s.known)
        wire_write_format(page->out, "the last complete backup is %s old\n",
                          words_age(age, picture->backup_age_s.value * 1000));
    else if (picture->notes_backups)
        wire_write_format(page->out, "the managers know of no complete backup\n");
    for (size_t i = 0; i < picture->follower_count; i++) {
        const struct picture_follower *follower = &picture->followers[i];
        wire_write_text(page->out, "the backup that follows the cluster");
        if (picture->follower_count > 1)
            wire_write_format(page->out, " as follower %llu", (unsigned long long)follower->began_ms);
        wire_write_format(page->out, " lags by %s", words_age(age, follower->lag_ms));
        for (size_t k = 0; k < FOLLOWERS_PROBLEMS; k++) {
            if (follower->problems & followers_problems[k].bit)
                wire_write_format(page->out, "; %s", followers_problems[k].text);
        }
        wire_write_text(page->out, "\n");
    }
}

void render_text(const struct picture *picture, bool colour, const char *log_dir,
                 struct wire_writer *out)
{
    struct page page = {.out = out, .colour = colour};
    add_verdict(&page, picture);
    add_size(&page, picture);
    add_backup(&page, picture);
    add_changes(&page, picture);
    wire_write_format(out, "\n");
    add_group_heads(&page);
    for (size_t g = 0; g < picture->group_count; g++)
        add_group(&page, &picture->groups[g]);
    wire_write_format(out, "\n");
    add_replica_heads(&page);
    for (size_t g = 0; g < picture->group_count; g++) {
        const struct picture_group *group = &picture->groups[g];
        for (wire_replica r = 0; r < group->replica_count; r++)
            add_replica(&page, group, &group->replicas[r]);
    }
    wire_write_format(out, "* 99 of 100 commits to the log took at most that long\n");
    add_deals(&page, picture);
    add_moves(&page, picture);
    stages_write(picture, out);
    add_engines(&page, picture);
    add_notices(&page, picture);
    add_troubles(&page, picture, log_dir);
}
