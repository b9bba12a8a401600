/* madkv-admin lease, through which madkv-cluster holds the operators' lease; and the note of a
 * backup. */
#include "tools/admin/notes.h"

#include <stdio.h>

#include "client/net/ask.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"
#include "wire/cluster/note.h"

/* Returns NULL, or what went wrong. A leader that knows a command refuses it until it has heard
 * that all managers do, so a command is repeated for a while. */
static const char *ask(const struct admin *admin, const struct wire_note_call *call,
                       struct wire_notes *notes)
{
    struct wire_writer body = {0}, answer = {0};
    bool asks = call->op == WIRE_NOTE_ASK;
    wire_note_call_encode(call, &body);
    const char *problem = admin_ask(admin, asks ? WIRE_CALL_READ : WIRE_CALL_PLAIN,
                                    wire_writer_span(&body), asks ? 0 : ADMIN_QUEST_TIME, &answer);
    if (problem == NULL && wire_notes_decode(wire_writer_span(&answer), notes) != WIRE_OK)
        problem = "the managers' answer about their notes is malformed";
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return problem;
}

/* Managers of an older version keep no notes, and `status` then says nothing of backups. */
void notes_tell_backup(const struct admin *admin, uint64_t time_s)
{
    struct wire_notes notes;
    const char *problem = ask(admin, &(struct wire_note_call){.op = WIRE_NOTE_ASK}, &notes);
    if (problem == admin_unknown_call)
        return;
    if (problem == NULL)
        problem = ask(admin, &(struct wire_note_call){WIRE_NOTE_BACKUP, "", time_s}, &notes);
    if (problem != NULL)
        wire_warn("the backup is complete, but `status` will not show it: %s", problem);
}

/* --- the command ------------------------------------------------------------------------------ */

static uint64_t file; /* --file_hash */

static struct wire_note_call call_of(const struct admin *admin, int count, char **arguments)
{
    struct wire_note_call call = {.op = WIRE_NOTE_ASK};
    if (count == 0)
        return call;
    bool takes = strcmp(arguments[0], "take") == 0;
    if (!takes && strcmp(arguments[0], "free") != 0)
        wire_flags_fail(admin->program, NULL, arguments[0], "take or free");
    if (count == 1 || !wire_note_holder_ok(span_text(arguments[1])))
        wire_flags_fail(admin->program, NULL, count == 1 ? NULL : arguments[1],
                        "a holder's name of 1 to %d printable ASCII characters",
                        WIRE_NOTE_HOLDER_BYTES - 1);
    call.op = takes ? WIRE_NOTE_TAKE : WIRE_NOTE_FREE;
    call.number = takes ? file : 0;
    memcpy(call.holder, arguments[1], strlen(arguments[1]) + 1);
    return call;
}

/* notes: NULL if the managers cannot keep a lease, or not for this key. */
static void print_json(const struct wire_notes *notes, bool is_denied)
{
    struct wire_writer out = {0};
    struct json json = {.out = &out};
    json_open(&json, '{');
    json_bool_member(&json, "is_offered", notes != NULL);
    json_bool_member(&json, "is_denied", is_denied);
    if (notes != NULL) {
        json_number_member(&json, "turn", notes->turn);
        json_text_member(&json, "holder", notes->turn == 0 ? NULL : notes->holder);
        json_number_member(&json, "until_ms", notes->until_ms);
        json_number_member(&json, "file_hash", notes->file);
    }
    json_close(&json, '}');
    admin_print_line(&out);
}

static int run(const struct admin *admin, int count, char **arguments)
{
    const struct wire_note_call call = call_of(admin, count, arguments);
    struct wire_notes notes = {0};
    const char *problem = ask(admin, &call, &notes);
    if (admin->json &&
        (problem == NULL || problem == admin_unknown_call || client_ask_refusal() != NULL))
        print_json(problem == NULL ? &notes : NULL,
                   problem != NULL && problem != admin_unknown_call);
    if (problem == NULL && count > 0 && strcmp(notes.holder, call.holder) != 0)
        problem = notes.turn == 0 ? "the lease was never taken"
                                  : admin_problem("the lease belongs to %s", notes.holder);
    if (problem != NULL)
        wire_say("%s", problem);
    else if (!admin->json && notes.turn == 0)
        printf("The lease was never taken.\n");
    else if (!admin->json)
        printf("%s %s the lease last.\n", notes.holder, notes.until_ms == 0 ? "freed" : "took");
    return problem == NULL ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

static const struct wire_flag flags[] = {
    {.name = "file_hash",
     .argument = "N",
     .help = "lease take: a hash of the hosts file that the holder applies",
     .number = &file,
     .max = UINT64_C(1) << 53}, /* readers of JSON round larger numbers */
};

const struct admin_command admin_lease = {
    .name = "lease",
    .arguments = "[take|free HOLDER]",
    .argument_max = 2,
    .purpose =
        "show, take or free the lease that lets one `madkv-cluster` at a time change a cluster",
    .more = "`madkv-cluster` takes the lease by itself. Others get it once they have asked every\n"
            "second for 30 s in which its holder has not taken it again.\n"
            "It keeps out only those that ask for it: other commands go on.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
