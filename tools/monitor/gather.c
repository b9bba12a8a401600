#include "tools/monitor/gather.h"

#include <poll.h>
#include <stdlib.h>
#include <time.h>

#include "client/net/survey.h"
#include "tools/monitor/compare.h"
#include "tools/monitor/engines.h"
#include "tools/monitor/evidence.h"

enum { PAUSE_FIRST_MS = 20 }; /* between two rounds that wait for evidence; it grows */

struct gather {
    struct client_survey survey; /* of all nodes */
    struct client_cluster *own;  /* the survey's handle, if gather_new has opened it */
};

struct gather *gather_of(struct client_cluster *cluster)
{
    struct gather *self = wire_calloc(1, sizeof *self);
    self->survey = (struct client_survey){cluster, GATHER_MAP_MS, GATHER_STATUS_MS, .wants = WIRE_STATUS_PROVE};
    return self;
}

/* Without managers the handle only remembers the cluster, and calls no address. */
struct gather *gather_new(const struct gather_targets *targets)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX] = {""};
    const struct client_core_config core = {addresses, targets->manager_count, addresses, targets->manager_count == 0,
                                            .cluster = targets->cluster, .takes_any_cluster = targets->takes_any_cluster};
    for (size_t i = 0; i < targets->manager_count; i++)
        addresses[i] = targets->managers[i].text;
    struct gather *self = gather_of(client_cluster_open(&(struct client_net_config){.core = core}));
    self->own = self->survey.cluster;
    self->survey.wants |= targets->wants_activity ? WIRE_STATUS_ACTIVITY : 0;
    self->survey.given = targets->servers;
    self->survey.given_count = targets->server_count;
    return self;
}

void gather_free(struct gather **gather)
{
    struct gather *self = *gather;
    *gather = NULL;
    if (self == NULL)
        return;
    client_survey_free(&self->survey);
    client_cluster_close(&self->own);
    free(self);
}

static struct picture *take_picture(struct gather *self)
{
    struct client_survey *survey = &self->survey;
    client_survey_ask(survey);
    struct picture_plan plan = {
        .addresses = wire_calloc(survey->count + 1, sizeof *plan.addresses),
        .manager_count = survey->manager_count,
        .server_count = survey->count - survey->manager_count,
        .server_rf = survey->shape.map.server_rf,
        .cluster = survey->shape.map.cluster,
        .home = client_cluster_id(survey->cluster),
        .map_problem = survey->shape_problem,
        .time_s = (uint64_t)time(NULL),
    };
    for (size_t i = 0; i < survey->count; i++)
        plan.addresses[i] = survey->nodes[i].address;
    struct picture *picture = picture_new(&plan, survey->answers);
    picture->has_activity = (survey->wants & WIRE_STATUS_ACTIVITY) != 0;
    free(plan.addresses);
    return picture;
}

/* The nodes do not answer at the same moment, and a small move may fit between two answers.
 * A thread that was late for one round mostly answers the next. */
struct picture *gather_picture(struct gather *self)
{
    struct picture *picture = take_picture(self);
    if (compare_slots(picture) != 0 || picture_is_partial(picture)) {
        picture_free(&picture);
        picture = take_picture(self);
    }
    const wire_time until = client_clock() + GATHER_EVIDENCE_MS * WIRE_MS;
    for (int pause_ms = PAUSE_FIRST_MS; evidence_is_on_its_way(picture) && client_clock() < until;) {
        poll(NULL, 0, pause_ms);
        pause_ms += pause_ms / 2;
        picture_free(&picture);
        picture = take_picture(self);
    }
    engines_gather(picture);
    return picture;
}
