#include "client/net/service.h"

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
        self->core =
            (struct client_core_config){.servers = self->texts, .server_count = self->count};
    return NULL;
}

void client_service_take(struct client_service *self, const struct wire_program *program,
                         const char *managers, const char *servers, const char *noun)
{
    const char *flag = servers == NULL ? "manager_addrs" : "server_addrs";
    if (managers == NULL && servers == NULL)
        wire_flags_fail(program, flag, NULL, "the managers' addresses");
    if (managers != NULL && servers != NULL)
        wire_flags_fail(program, flag, servers, "only one of --manager_addrs and --server_addrs");
    const char *problem = client_service_parse(self, managers, servers);
    if (problem != NULL)
        wire_flags_fail(program, flag, self->bad_part, "%s", problem);
    if (self->count == 0)
        wire_flags_fail(program, flag, servers == NULL ? managers : servers, "at least one %s",
                        noun);
}
