/* SUBSCRIBE and its relatives. */
#include "client/redis/glob.h"
#include "client/redis/talk_inside.h"

/* --- subscribing ------------------------------------------------------------------------------ */

static bool takes_patterns(const struct statement *said)
{
    return said->kind->name[0] == 'p';
}

static struct roster_member *member_of(struct session *session, const struct statement *said)
{
    return takes_patterns(said) ? &session->subscriber.patterns : &session->subscriber.channels;
}

/* name NULL: the client had no subscription to end. */
static void confirm(const struct statement *said, const struct span *name, size_t count,
                    const struct resp_answer *answer)
{
    resp_write_push(answer, 3);
    resp_write_text(answer, said->kind->name);
    if (name == NULL)
        resp_write_none(answer);
    else
        resp_write_string(answer, *name);
    resp_write_number(answer, (int64_t)count);
}

/* False: an error was written. */
static bool are_served(struct session *session, const struct statement *said,
                       const struct resp_answer *answer)
{
    for (size_t i = 1; i < said->count; i++) {
        struct span name = said->words[i];
        if (takes_patterns(said) ? channels_may_fit(name) : channels_have(name))
            continue;
        session->remark = SESSION_REMARK_CHANNEL;
        resp_write_error(answer,
                         "ERR no message can come for '%.*s': madkv-redis serves only "
                         "__keyspace@N__:KEY, __keyevent@N__:set, del and expired, "
                         "and " CHANNELS_INVALIDATE,
                         name.size < 64 ? (int)name.size : 64, (const char *)name.data);
        return false;
    }
    return true;
}

static void talk_subscribe(struct session *session, const struct statement *said,
                           const struct resp_answer *answer)
{
    struct channels *channels = session->host->channels;
    if (!are_served(session, said, answer) || !session_has_watch(session, answer))
        return;
    for (size_t i = 1; i < said->count; i++) {
        roster_add(takes_patterns(said) ? &channels->patterns : &channels->names,
                   member_of(session, said), said->words[i]);
        confirm(said, &said->words[i], subscriber_count(&session->subscriber), answer);
    }
    if (subscriber_wants_changes(&session->subscriber) && !channels_are_on(channels))
        session->remark = SESSION_REMARK_EVENTS;
}

static void talk_unsubscribe(struct session *session, const struct statement *said,
                             const struct resp_answer *answer)
{
    struct roster_member *member = member_of(session, said);
    struct roster_seat *seat;
    size_t count = subscriber_count(&session->subscriber);
    for (size_t i = 1; i < said->count; i++) {
        seat = roster_find_seat(member, said->words[i]);
        if (seat != NULL)
            roster_remove(seat);
        confirm(said, &said->words[i], subscriber_count(&session->subscriber), answer);
    }
    if (said->count > 1)
        return;
    if (member->count == 0)
        confirm(said, NULL, count, answer);
    TAILQ_FOREACH(seat, &member->seats, of_member)
    confirm(said, &seat->name->text, --count, answer);
    roster_leave(member);
}

/* --- PUBSUB ----------------------------------------------------------------------------------- */

static void list_channels(struct session *session, const struct statement *said,
                          const struct resp_answer *answer)
{
    const struct roster *names = &session->host->channels->names;
    const struct roster_name *name;
    struct span pattern = said->count > 2 ? said->words[2] : span_text("*");
    size_t count = 0;
    if (said->count > 3) {
        resp_write_error(answer, "ERR wrong number of arguments for 'pubsub|channels' command");
        return;
    }
    TAILQ_FOREACH(name, &names->all, link)
    count += glob_fits(pattern, name->text);
    resp_write_array(answer, count);
    TAILQ_FOREACH(name, &names->all, link)
    if (glob_fits(pattern, name->text))
        resp_write_string(answer, name->text);
}

static void count_subscribers(struct session *session, const struct statement *said,
                              const struct resp_answer *answer)
{
    resp_write_array(answer, 2 * (said->count - 2));
    for (size_t i = 2; i < said->count; i++) {
        const struct roster_name *name =
            roster_find(&session->host->channels->names, said->words[i]);
        resp_write_string(answer, said->words[i]);
        resp_write_number(answer, name == NULL ? 0 : (int64_t)name->count);
    }
}

static void count_patterns(struct session *session, const struct statement *said,
                           const struct resp_answer *answer)
{
    (void)said;
    resp_write_number(answer, (int64_t)session->host->channels->patterns.names.count);
}

static void talk_pubsub(struct session *session, const struct statement *said,
                        const struct resp_answer *answer)
{
    static const struct branch all[] = {
        {"channels", -2, " [<pattern>]", "Returns the channels that have subscribers.",
         list_channels},
        {"numsub", -2, " [<channel> ...]", "Returns how many subscribers each channel has.",
         count_subscribers},
        {"numpat", 2, "", "Returns how many patterns have subscribers.", count_patterns},
    };
    talk_branch(&(struct branches){all, sizeof all / sizeof all[0]}, session, said, answer);
}

/* --- the table -------------------------------------------------------------------------------- */

#define SUBSCRIBES .flags = (KIND_NO_MULTI | KIND_SUBSCRIBED)

static const struct kind ALL[] = {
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
const struct kinds KINDS_OF_CHANNELS = {.all = ALL, .count = sizeof ALL / sizeof ALL[0]};
