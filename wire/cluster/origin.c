#include "wire/cluster/origin.h"

#include "wire/base/codec.h"
#include "wire/base/figures.h"

#define CLUSTER_FIGURE "map.restored_from"
#define DATE_FIGURE "map.restored_ms"

static void code_origin(struct wire_codec codec, struct wire_origin *origin)
{
    wire_code_array(codec, 3);
    wire_code_tag(codec, WIRE_ORIGIN);
    wire_code_u64(codec, &origin->cluster);
    wire_code_u64(codec, &origin->date_ms);
    WIRE_EXPECT(codec, origin->cluster != 0);
}

WIRE_ENCODER(wire_origin_encode, wire_origin, code_origin)
WIRE_DECODER(wire_origin_decode, wire_origin, code_origin)

struct wire_origin wire_origin_read(struct wire_reader *in)
{
    struct wire_origin origin = {0};
    struct wire_reader ahead = *in;
    code_origin(wire_reading(&ahead), &origin);
    if (ahead.bad)
        return (struct wire_origin){0};
    *in = ahead;
    return origin;
}

void wire_origin_figures(const struct wire_origin *origin, struct wire_writer *out)
{
    if (origin->cluster == 0)
        return;
    wire_figure_number(out, CLUSTER_FIGURE, origin->cluster);
    wire_figure_number(out, DATE_FIGURE, origin->date_ms);
}

struct wire_origin wire_origin_of_figures(struct span figures)
{
    struct wire_figure cluster;
    struct wire_figure date;
    if (!wire_figure_find(figures, CLUSTER_FIGURE, &cluster) ||
        !wire_figure_find(figures, DATE_FIGURE, &date))
        return (struct wire_origin){0};
    return (struct wire_origin){.cluster = cluster.number, .date_ms = date.number};
}
