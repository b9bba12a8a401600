/* madkv-admin bootstrap: lets managers that were started with --await_bootstrap begin a cluster.
 * Each manager decides whether it may (smr/keeper/birth.c); this command orders, and waits. */
#include <inttypes.h>
#include <stdio.h>

#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/cli/say.h"

enum { AGAIN_MS = 200 };
#define TIMEOUT (90 * WIRE_SECOND) /* containers may still be starting, and DNS may be late */

/* What the managers answered in one round. */
struct finding {
    uint64_t cluster;    /* the cluster that one of them has; 0: none */
    const char *silent;  /* the address of one that did not answer fully, or NULL */
    const char *refusal; /* why one refused this program's key, or NULL */
};

static struct finding look(const struct admin *admin)
{
    struct finding found = {0};
    struct survey survey = survey_managers(admin, 0);
    for (size_t i = 0; i < admin->managers.count; i++) {
        const struct client_status *answer = &survey.answers[i];
        if (answer->refusal != NULL)
            found.refusal = admin_problem("%s: %s", admin->managers.texts[i], answer->refusal);
        if (!status_is_complete(answer))
            found.silent = admin->managers.texts[i];
        else if (found.cluster == 0)
            found.cluster = client_status_cluster(answer);
    }
    survey_free(&survey);
    return found;
}

/* Returns NULL, or why a manager refuses. The caller repeats an order that got no answer. */
static const char *order_all(const struct admin *admin)
{
    for (size_t i = 0; i < admin->managers.count; i++) {
        const struct client_order order = {.address = admin->managers.texts[i],
                                           .group = WIRE_GROUP_MANAGERS,
                                           .action = WIRE_ADMIN_BOOTSTRAP};
        enum wire_admin_outcome outcome;
        if (client_give_order(&order, STATUS_MS, &outcome) != WIRE_OK ||
            outcome == WIRE_ADMIN_DONE || outcome == WIRE_ADMIN_BUSY)
            continue;
        return admin_problem("%s: %s", order.address,
                             outcome != WIRE_ADMIN_FAILED
                                 ? wire_admin_outcome_text(outcome)
                                 : "this manager has found the servers of a cluster; to keep their "
                                   "data, use 'madkv-admin rebuild'");
    }
    return NULL;
}

static int tell(const struct admin *admin, uint64_t cluster, bool is_new)
{
    char id[sizeof "0123456789abcdef"];
    snprintf(id, sizeof id, "%016" PRIx64, cluster);
    if (admin->json)
        admin_print_texts("cluster", id, "outcome", is_new ? "bootstrapped" : "exists", NULL);
    else if (is_new)
        printf("bootstrapped cluster %s\n", id);
    else
        printf("cluster %s exists already, so nothing was changed\n", id);
    return WIRE_EXIT_OK;
}

/* A silent manager may have a cluster, so no order leaves before all have answered. */
static int run(const struct admin *admin, int count, char **arguments)
{
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = client_clock() + TIMEOUT};
    struct finding found;
    bool has_ordered = false, has_waited = false;
    (void)count;
    (void)arguments;
    do {
        found = look(admin);
        if (found.cluster != 0)
            return tell(admin, found.cluster, has_ordered);
        const char *problem = found.silent == NULL ? order_all(admin) : found.refusal;
        if (problem != NULL) {
            wire_say("%s", problem);
            return WIRE_EXIT_FAILED;
        }
        if (found.silent != NULL && !has_waited)
            wire_say("waiting for the manager at %s", found.silent);
        has_waited |= found.silent != NULL;
        has_ordered |= found.silent == NULL;
    } while (retry_wait(&retry));
    if (found.silent != NULL)
        wire_say("no manager answers at %s; start it, and repeat the command", found.silent);
    else
        wire_say("the managers have no cluster yet; list all of them in --manager_addrs, and read "
                 "their logs");
    return WIRE_EXIT_FAILED;
}

const struct admin_command admin_bootstrap = {
    .name = "bootstrap",
    .arguments = "",
    .purpose = "let managers with --await_bootstrap begin a new, empty cluster",
    .more = "List all managers in --manager_addrs. The command waits up to 90 s for them. It\n"
            "changes nothing if one of them has a cluster already.",
    .run = run,
};
