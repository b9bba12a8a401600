/* SUBSCRIBE and its relatives. */
#include "client/redis/base/glob.h"
#include "client/redis/commands/talk_inside.h"

/* --- subscribing ------------------------------------------------------------------------------ */

static bool takes_patterns(const struct run *run)
{
    return run->said->command->name[0] == 'p';
}

static struct roster_member *member_of(const struct run *run)
{
    struct subscriber *subscriber = &run->session->subscriber;
    return takes_patterns(run) ? &subscriber->patterns : &subscriber->channels;
}

/* name NULL: the client had no subscription to end. */
static void confirm(const struct run *run, const struct span *name, size_t count)
{
    resp_write_push(run->answer, 3);
    resp_write_text(run->answer, run->said->command->name);
    if (name == NULL)
        resp_write_none(run->answer);
    else
        resp_write_string(run->answer, *name);
    resp_write_number(run->answer, (int64_t)count);
}

/* False: an error was written. */
static bool are_served(const struct run *run)
{
    for (size_t i = 1; i < run->said->count; i++) {
        struct span name = run_word(run, i);
        if (takes_patterns(run) ? channels_may_fit(name) : channels_have(name))
            continue;
        run->session->remark = SESSION_REMARK_CHANNEL;
        resp_write_error(run->answer,
                         "ERR no message can come for '%.*s': madkv-redis serves only "
                         "__keyspace@N__:KEY, __keyevent@N__:set, del and expired, "
                         "and " CHANNELS_INVALIDATE,
                         RESP_SHOWN(name, 64));
        return false;
    }
    return true;
}

static void talk_subscribe(const struct run *run)
{
    struct session *session = run->session;
    struct channels *channels = session->host->channels;
    if (!are_served(run) || !session_has_watch(session, run->answer))
        return;
    for (size_t i = 1; i < run->said->count; i++) {
        roster_add(takes_patterns(run) ? &channels->patterns : &channels->names, member_of(run),
                   run_word(run, i));
        confirm(run, &run->said->words[i], subscriber_count(&session->subscriber));
    }
    if (subscriber_wants_changes(&session->subscriber) && !channels_are_on(channels))
        session->remark = SESSION_REMARK_EVENTS;
}

static void talk_unsubscribe(const struct run *run)
{
    struct roster_member *member = member_of(run);
    struct subscription *subscription;
    size_t count = subscriber_count(&run->session->subscriber);
    for (size_t i = 1; i < run->said->count; i++) {
        subscription = roster_find_subscription(member, run_word(run, i));
        if (subscription != NULL)
            roster_remove(subscription);
        confirm(run, &run->said->words[i], subscriber_count(&run->session->subscriber));
    }
    if (run->said->count > 1)
        return;
    if (member->count == 0)
        confirm(run, NULL, count);
    TAILQ_FOREACH(subscription, &member->subscriptions, of_member)
    confirm(run, &subscription->name->text, --count);
    roster_leave(member);
}

/* --- PUBSUB ----------------------------------------------------------------------------------- */

static void list_channels(const struct run *run)
{
    const struct roster *names = &run->session->host->channels->names;
    const struct roster_name *name;
    struct span pattern = run->said->count > 2 ? run_word(run, 2) : span_text("*");
    size_t count = 0;
    if (run->said->count > 3) {
        resp_write_error(run->answer,
                         "ERR wrong number of arguments for 'pubsub|channels' command");
        return;
    }
    TAILQ_FOREACH(name, &names->all, link)
    count += glob_fits(pattern, name->text);
    resp_write_array(run->answer, count);
    TAILQ_FOREACH(name, &names->all, link)
    if (glob_fits(pattern, name->text))
        resp_write_string(run->answer, name->text);
}

static void count_subscribers(const struct run *run)
{
    resp_write_array(run->answer, 2 * (run->said->count - 2));
    for (size_t i = 2; i < run->said->count; i++) {
        const struct roster_name *name =
            roster_find(&run->session->host->channels->names, run_word(run, i));
        resp_write_string(run->answer, run_word(run, i));
        resp_write_number(run->answer, name == NULL ? 0 : (int64_t)name->count);
    }
}

static void count_patterns(const struct run *run)
{
    resp_write_number(run->answer, (int64_t)run->session->host->channels->patterns.names.count);
}

static void talk_pubsub(const struct run *run)
{
    static const struct branch all[] = {
        {"channels", -2, " [<pattern>]", "Returns the channels that have subscribers.",
         list_channels},
        {"numsub", -2, " [<channel> ...]", "Returns how many subscribers each channel has.",
         count_subscribers},
        {"numpat", 2, "", "Returns how many patterns have subscribers.", count_patterns},
    };
    talk_branch(run, all, sizeof all / sizeof all[0]);
}

/* --- the table -------------------------------------------------------------------------------- */

#define SUBSCRIBES .flags = (COMMAND_NO_MULTI | COMMAND_SUBSCRIBED)

static const struct command ALL[] = {
    {"subscribe", "pubsub", "Subscribes to channels of keyspace notifications.", -2, SUBSCRIBES,
     .talk = talk_subscribe},
    {"psubscribe", "pubsub", "Subscribes to all such channels that fit patterns.", -2, SUBSCRIBES,
     .talk = talk_subscribe},
    {"unsubscribe", "pubsub", "Ends subscriptions to channels.", -1, SUBSCRIBES,
     .talk = talk_unsubscribe},
    {"punsubscribe", "pubsub", "Ends subscriptions to patterns.", -1, SUBSCRIBES,
     .talk = talk_unsubscribe},
    {"pubsub", "pubsub", "Returns the subscriptions at this madkv-redis.", -2, .talk = talk_pubsub},
};
const struct command_table COMMANDS_OF_CHANNELS = {.all = ALL, .count = sizeof ALL / sizeof ALL[0]};
