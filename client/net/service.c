#include "client/net/service.h"

#include <stdlib.h>
#include <strings.h>

enum { ID_DIGITS = 16 };

const char *client_service_cluster;

const char *client_service_parse(struct client_service *self, const char *managers,
                                 const char *servers)
{
    const char *problem;
    *self = (struct client_service){0};
    if (wire_address_list_parse(managers != NULL ? managers : servers, self->addresses,
                                WIRE_REPLICA_COUNT_MAX, &self->count, &problem,
                                self->bad_part) != WIRE_OK)
        return problem;
    for (size_t i = 0; i < self->count; i++)
        self->texts[i] = self->addresses[i].text;
    if (managers != NULL)
        self->core =
            (struct client_core_config){.managers = self->texts, .manager_count = self->count};
    else
        self->core = (struct client_core_config){
            .servers = self->texts, .server_count = self->count, .needs_all_slots = true};
    return NULL;
}

bool client_service_parse_cluster(struct client_core_config *core, const char *text)
{
    bool is_id = strlen(text) == ID_DIGITS && strspn(text, "0123456789abcdefABCDEF") == ID_DIGITS;
    uint64_t cluster = is_id ? strtoull(text, NULL, 16) : 0;
    bool takes_any = strcasecmp(text, "any") == 0;
    if (cluster == 0 && !takes_any && text[0] != '\0')
        return false;
    core->cluster = cluster;
    core->takes_any_cluster = takes_any;
    return true;
}

void client_service_take(struct client_service *self, const struct wire_program *program,
                         const char *managers, const char *servers, const char *noun)
{
    const char *flag = servers == NULL ? "manager_addrs" : "server_addrs";
    if (managers == NULL && servers == NULL)
        wire_flags_fail(program, flag, NULL, CLIENT_MANAGERS_EXPECTED);
    if (managers != NULL && servers != NULL)
        wire_flags_fail(program, flag, servers, "only one of --manager_addrs and --server_addrs");
    const char *problem = client_service_parse(self, managers, servers);
    if (problem != NULL)
        wire_flags_fail(program, flag, self->bad_part, "%s", problem);
    if (self->count == 0)
        wire_flags_fail(program, flag, servers == NULL ? managers : servers, "at least one %s",
                        noun);
    if (client_service_cluster == NULL)
        return;
    if (!client_service_parse_cluster(&self->core, client_service_cluster))
        wire_flags_fail(program, "cluster", client_service_cluster, CLIENT_CLUSTER_EXPECTED);
    setenv("MADKV_CLUSTER", client_service_cluster, 1);
}

void client_service_nodes(const struct client_core_config *service, uint64_t cluster,
                          struct client_node *nodes)
{
    for (size_t i = 0; i < service->server_count; i++)
        nodes[i] = (struct client_node){service->servers[i], cluster, CLIENT_ANY_PARTITION,
                                        WIRE_NO_REPLICA, 0};
}
