/* The subcommands of CLIENT for client-side caching. */
#include "client/redis/commands/talk_inside.h"

#define SWITCH_ERROR(what)                                                                         \
    "ERR You can't switch " what " before disabling tracking for this client, and then "           \
    "re-enabling it with a different mode."

/* The options of a CLIENT TRACKING. */
struct options {
    bool bcast, optin, optout, noloop;           /* which words were given */
    struct session *target;                      /* of REDIRECT; NULL: none */
    struct span prefixes[TRACKING_PREFIXES_MAX]; /* point into the statement */
    size_t prefix_count;                         /* how many */
};

/* NULL, or the error. */
static const char *read_target(const struct session *session, struct span word,
                               struct options *options)
{
    int64_t number;
    if (options->target != NULL)
        return "ERR A client can only redirect to a single other client";
    if (!command_take_number(word, &number))
        return NOT_A_NUMBER;
    options->target = session_find(session->host, (uint64_t)number);
    return options->target == NULL ? "ERR The client ID you want redirect to does not exist" : NULL;
}

/* NULL, or the error. */
static const char *read_options(const struct session *session, const struct statement *said,
                                struct options *options)
{
    const char *error = NULL;
    for (size_t i = 3; i < said->count && error == NULL; i++) {
        struct span word = said->words[i];
        bool has_more = i + 1 < said->count;
        if (command_word_is(word, "BCAST"))
            options->bcast = true;
        else if (command_word_is(word, "OPTIN"))
            options->optin = true;
        else if (command_word_is(word, "OPTOUT"))
            options->optout = true;
        else if (command_word_is(word, "NOLOOP"))
            options->noloop = true;
        else if (command_word_is(word, "REDIRECT") && has_more)
            error = read_target(session, said->words[++i], options);
        else if (!command_word_is(word, "PREFIX") || !has_more)
            error = SYNTAX_ERROR;
        else if (options->prefix_count + session->tracker.prefixes.count >= TRACKING_PREFIXES_MAX)
            error = "ERR too many prefixes: a client has at most 1024";
        else
            options->prefixes[options->prefix_count++] = said->words[++i];
    }
    return error;
}

/* NULL, or why the options do not go together, or not with the mode that the client has. */
static const char *judge_options(const struct options *options, enum tracking_mode mode)
{
    if (!options->bcast && options->prefix_count > 0)
        return "ERR PREFIX option requires BCAST mode to be enabled";
    if (mode != TRACKING_OFF && options->bcast != (mode == TRACKING_BCAST))
        return SWITCH_ERROR("BCAST mode on/off");
    if (options->bcast && (options->optin || options->optout))
        return "ERR OPTIN and OPTOUT are not compatible with BCAST";
    if (options->optin && options->optout)
        return "ERR You can't specify both OPTIN mode and OPTOUT mode";
    if ((options->optin && mode == TRACKING_OPTOUT) || (options->optout && mode == TRACKING_OPTIN))
        return SWITCH_ERROR("OPTIN/OPTOUT mode");
    return NULL;
}

/* True: one begins with the other, and an error was written. */
static bool overlap(struct span one, const char *which, struct span other,
                    const struct resp_answer *answer)
{
    size_t size = one.size < other.size ? one.size : other.size;
    if (!span_equal(span_of(one.data, size), span_of(other.data, size)))
        return false;
    resp_write_error(answer,
                     "ERR Prefix '%.*s' overlaps with %s prefix '%.*s'. Prefixes for a single "
                     "client must not overlap.",
                     RESP_SHOWN(one, 64), which, RESP_SHOWN(other, 64));
    return true;
}

/* True: an error was written. */
static bool any_overlap(const struct tracker *tracker, const struct options *options,
                        const struct resp_answer *answer)
{
    const struct subscription *subscription;
    for (size_t i = 0; i < options->prefix_count; i++) {
        TAILQ_FOREACH(subscription, &tracker->prefixes.subscriptions, of_member)
        if (overlap(options->prefixes[i], "an existing", subscription->name->text, answer))
            return true;
        for (size_t k = i + 1; k < options->prefix_count; k++)
            if (overlap(options->prefixes[i], "another provided", options->prefixes[k], answer))
                return true;
    }
    return false;
}

static void turn_on(struct session *session, const struct options *options)
{
    struct tracker *tracker = &session->tracker;
    struct roster *prefixes = &session->host->tracking->prefixes;
    tracker->mode = options->bcast    ? TRACKING_BCAST
                    : options->optin  ? TRACKING_OPTIN
                    : options->optout ? TRACKING_OPTOUT
                                      : TRACKING_READS;
    tracker->has_noloop = options->noloop;
    tracker->target = options->target;
    tracker->redirect = options->target == NULL ? 0 : options->target->number;
    if (options->target != NULL)
        options->target->tracker.is_target = true;
    if (options->bcast && options->prefix_count == 0)
        roster_add(prefixes, &tracker->prefixes, span_text(""));
    for (size_t i = 0; i < options->prefix_count; i++)
        roster_add(prefixes, &tracker->prefixes, options->prefixes[i]);
}

void talk_tracking(const struct run *run)
{
    struct session *session = run->session;
    struct options options = {0};
    bool is_on = command_word_is(run_word(run, 2), "ON");
    const char *error = read_options(session, run->said, &options);
    if (error == NULL && is_on)
        error = judge_options(&options, session->tracker.mode);
    else if (error == NULL && !command_word_is(run_word(run, 2), "OFF"))
        error = SYNTAX_ERROR;
    if (error != NULL) {
        resp_write_error(run->answer, "%s", error);
    } else if (!is_on) {
        tracker_leave(&session->tracker);
        run_answer_ok(run);
    } else if (!any_overlap(&session->tracker, &options, run->answer) &&
               session_has_watch(session, run->answer)) {
        turn_on(session, &options);
        run_answer_ok(run);
    }
}

void talk_caching(const struct run *run)
{
    struct tracker *tracker = &run->session->tracker;
    bool is_yes = command_word_is(run_word(run, 2), "YES");
    if (tracker->mode == TRACKING_OFF) {
        resp_write_error(run->answer, "ERR CLIENT CACHING can be called only when the client is in "
                                      "tracking mode with OPTIN or OPTOUT mode enabled");
    } else if (!is_yes && !command_word_is(run_word(run, 2), "NO")) {
        resp_write_error(run->answer, SYNTAX_ERROR);
    } else if (tracker->mode != (is_yes ? TRACKING_OPTIN : TRACKING_OPTOUT)) {
        resp_write_error(run->answer,
                         "ERR CLIENT CACHING %s is only valid when tracking is enabled in %s mode.",
                         is_yes ? "YES" : "NO", is_yes ? "OPTIN" : "OPTOUT");
    } else {
        tracker->said_caching = true;
        run_answer_ok(run);
    }
}

int64_t talk_redirect_of(const struct session *session)
{
    return session->tracker.mode == TRACKING_OFF ? -1 : (int64_t)session->tracker.redirect;
}

void talk_getredir(const struct run *run)
{
    resp_write_number(run->answer, talk_redirect_of(run->session));
}

static void write_flags(const struct tracker *tracker, const struct resp_answer *answer)
{
    const char *const flags[] = {
        tracker->mode == TRACKING_OFF ? "off" : "on",
        tracker->mode == TRACKING_BCAST ? "bcast" : NULL,
        tracker->mode == TRACKING_OPTIN ? "optin" : NULL,
        tracker->mode == TRACKING_OPTIN && tracker->said_caching ? "caching-yes" : NULL,
        tracker->mode == TRACKING_OPTOUT ? "optout" : NULL,
        tracker->mode == TRACKING_OPTOUT && tracker->said_caching ? "caching-no" : NULL,
        tracker->has_noloop ? "noloop" : NULL,
        tracker->redirect != 0 && tracker->target == NULL ? "broken_redirect" : NULL,
    };
    size_t count = 0;
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        count += flags[i] != NULL;
    resp_write_set(answer, count);
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        if (flags[i] != NULL)
            resp_write_text(answer, flags[i]);
}

void talk_trackinginfo(const struct run *run)
{
    struct session *session = run->session;
    const struct subscription *subscription;
    resp_write_map(run->answer, 3);
    resp_write_text(run->answer, "flags");
    write_flags(&session->tracker, run->answer);
    resp_write_text(run->answer, "redirect");
    resp_write_number(run->answer, talk_redirect_of(session));
    resp_write_text(run->answer, "prefixes");
    resp_write_array(run->answer, session->tracker.prefixes.count);
    TAILQ_FOREACH(subscription, &session->tracker.prefixes.subscriptions, of_member)
    resp_write_string(run->answer, subscription->name->text);
}
