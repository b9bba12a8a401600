#include "client/ask.h"
#include "tools/admin/admin.h"
#include "wire/say.h"

void admin_print_line(struct wire_writer *line)
{
    wire_write_raw(line, span_text("\n"));
    wire_print(wire_writer_span(line));
    wire_writer_free(line);
}

void admin_list_managers(const struct admin *admin, const char *addresses[WIRE_REPLICA_COUNT_MAX])
{
    for (size_t i = 0; i < admin->manager_count; i++)
        addresses[i] = admin->managers[i].text;
}

bool admin_learn_shape(const struct admin *admin, struct wire_shape *shape)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX];
    enum wire_map_verdict verdict = WIRE_MAP_OK;
    admin_list_managers(admin, addresses);
    enum wire_error error = client_read_shape(addresses, admin->manager_count, false,
                                              ADMIN_MANAGERS_MS, &verdict, shape);
    if (error == WIRE_FAILED && client_ask_refusal() != NULL)
        wire_say("%s", client_ask_refusal());
    else if (error == WIRE_FAILED)
        wire_say("the managers did not answer within %d s: are these their addresses, and is a "
                 "majority up?",
                 ADMIN_MANAGERS_MS / 1000);
    else if (error != WIRE_OK)
        wire_say("what answers at the managers' addresses is no manager of MadKV");
    else if (verdict == WIRE_MAP_NOT_FOUNDED)
        wire_say("the managers have founded no cluster yet: start all of them");
    return error == WIRE_OK && verdict == WIRE_MAP_OK;
}

bool admin_learn_map(const struct admin *admin, struct wire_map *map)
{
    struct wire_shape shape;
    if (!admin_learn_shape(admin, &shape))
        return false;
    *map = shape.map;
    shape.map = (struct wire_map){0};
    wire_shape_free(&shape);
    return true;
}
