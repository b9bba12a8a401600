/* The commands for scripts. Their functions run in the process for scripts (script_child.h), but
 * for what SCRIPT tells of the texts that are kept here. */
#include "client/redis/script/script.h"
#include "client/redis/commands/talk_inside.h"

static void say_exists(const struct run *run)
{
    resp_write_array(run->answer, run->said->count - 2);
    for (size_t i = 2; i < run->said->count; i++)
        resp_write_number(run->answer,
                          script_texts_find(run->session->host->scripts, run_word(run, i)) != NULL);
}

static void flush(const struct run *run)
{
    bool is_right = run->said->count == 2 ||
                    (run->said->count == 3 && (command_word_is(run_word(run, 2), "SYNC") ||
                                               command_word_is(run_word(run, 2), "ASYNC")));
    if (!is_right) {
        resp_write_error(run->answer, "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        return;
    }
    script_texts_clear(run->session->host->scripts);
    run_answer_ok(run);
}

/* One that takes too long is ended without being asked. */
static void refuse_to_kill(const struct run *run)
{
    resp_write_error(run->answer, "NOTBUSY No scripts in execution right now.");
}

/* LOAD with a script does not come here: it is COMMAND_SCRIPT_LOAD. */
static void talk_script(const struct run *run)
{
    static const struct branch all[] = {
        {"exists", -3, " <sha1> [<sha1> ...]", "Returns whether EVALSHA knows the scripts.",
         say_exists},
        {"flush", -2, " [ASYNC|SYNC]", "Forgets all scripts.", flush},
        {"kill", 2, "", "Does nothing: a script that takes too long is ended by itself.",
         refuse_to_kill},
        {"load", 3, " <script>", "Takes a script for EVALSHA, and returns its SHA-1.",
         refuse_to_kill},
    };
    talk_branch(run, all, sizeof all / sizeof all[0]);
}

/* Any key may be read or written, and all that happens, happens at once. */
#define SCRIPT_CALL .first = 3, .last = 3, .step = 1, .value_from = 1, .run = script_run
#define SCRIPT_WRITES .flags = (COMMAND_SCRIPT | COMMAND_ONCE | COMMAND_WRITES)
#define SCRIPT_READS .flags = (COMMAND_SCRIPT | COMMAND_ONCE)

static const struct command ALL[] = {
    {"eval", "scripting", "Runs a script.", -3, SCRIPT_WRITES, SCRIPT_CALL},
    {"eval_ro", "scripting", "Runs a script that only reads.", -3, SCRIPT_READS, SCRIPT_CALL},
    {"evalsha", "scripting", "Runs a script that was sent before.", -3, SCRIPT_WRITES, SCRIPT_CALL},
    {"evalsha_ro", "scripting", "Runs a script that was sent before, and only reads.", -3,
     SCRIPT_READS, SCRIPT_CALL},
    {"script", "scripting", "Takes scripts for EVALSHA, and forgets them.", -2,
     .talk = talk_script},
};
const struct command_table COMMANDS_OF_SCRIPTS = {.all = ALL, .count = sizeof ALL / sizeof ALL[0]};

const struct command COMMAND_SCRIPT_LOAD = {
    .name = "script", .arity = 3, .flags = COMMAND_SCRIPT, .run = script_load};
