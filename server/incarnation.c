#include "server/incarnation.h"

#include <inttypes.h>

#include "server/reach.h"
#include "smr/applier/image.h"
#include "wire/cli/say.h"

void incarnation_check(const struct node *node, const struct wire_shape *shape)
{
    const struct wire_map *map = &shape->map;
    struct wire_birth known = map->servers[node->group * map->server_rf + node->replica].birth;
    if (known.generation > shape->bygone[node->group])
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "backer_path '%s' is out of date: partition s%" PRIu32
                     " has begun anew, and this replica was started from another directory since; "
                     "give it that one, or an empty directory",
                     node->backer_path, node->group);
    if (!node->accept_data_loss && !reach_is_here(node))
        wire_say_die(
            WIRE_EXIT_IDENTITY,
            "backer_path '%s' is out of date: partition s%" PRIu32
            " has begun anew, with this replica at '%s'; this server is not needed, unless "
            "that address leads here: then give it an empty directory",
            node->backer_path, node->group, node->listed);
}

bool incarnation_has_remains(const struct node *node, const struct wire_shape *shape)
{
    char problem[STORE_PROBLEM_BYTES];
    struct base *opened = NULL;
    struct smr_image image;
    wire_incarnation present = shape->lifecycles[node->group].incarnation;
    if (wire_shape_is_bygone(shape, node->group, node_identity(node)->birth))
        return true;
    if (present == 0 || node->backer_path == NULL || node_identity(node)->birth.generation != 0)
        return false;
    if (base_open(node->backer_path, &opened, problem) != WIRE_OK)
        return false; /* node_base handles the failure later */
    const struct smr_base *base = base_interface(opened);
    struct buf *bytes = base->ops->image(base->self);
    bool is_earlier = bytes != NULL && smr_image_decode(buf_span(bytes), &image) == WIRE_OK &&
                      image.cluster == shape->map.cluster && image.group == node->group &&
                      image.incarnation < present;
    buf_unref(&bytes);
    base_close(&opened);
    return is_earlier;
}

void incarnation_start_over(struct node *node)
{
    wire_say("partition s%" PRIu32 " has begun anew; backer_path '%s' is of its earlier "
             "incarnation, which gave all its keys away, and is emptied",
             node->group, node->backer_path);
    node_wipe(node);
}
