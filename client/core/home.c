#include "client/core/home.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

void client_home_init(struct client_home *self, uint64_t cluster, bool takes_any)
{
    *self = (struct client_home){.lineage.ids = {cluster},
                                 .takes_any = takes_any,
                                 .served = -1,
                                 .other_first = -1,
                                 .astray_since = WIRE_NEVER};
}

uint64_t client_home_cluster(const struct client_home *self)
{
    return self->takes_any ? 0 : self->lineage.ids[0];
}

bool client_home_admits(const struct client_home *self, uint64_t cluster)
{
    return client_home_cluster(self) == 0 || client_home_cluster(self) == cluster;
}

bool client_lineage_has(const struct client_lineage *self, uint64_t cluster)
{
    for (int i = 0; i < CLIENT_HOME_IDS && self->ids[i] != 0; i++) {
        if (self->ids[i] == cluster)
            return true;
    }
    return false;
}

void client_home_enter(struct client_home *self, uint64_t cluster)
{
    uint64_t *ids = self->lineage.ids;
    assert(cluster != 0 && cluster != ids[0]);
    memmove(ids + 1, ids, (CLIENT_HOME_IDS - 1) * sizeof *ids);
    ids[0] = cluster;
    client_home_hear(self);
}

void client_home_hear(struct client_home *self)
{
    self->astray_since = WIRE_NEVER;
}

void client_home_note_served(struct client_home *self, wire_time sent)
{
    self->served = wire_time_max(self->served, sent);
}

void client_home_meet(struct client_home *self, wire_time now, uint64_t cluster)
{
    assert(cluster != 0 && !client_home_admits(self, cluster));
    if (client_home_astray_since(self, now) == WIRE_NEVER)
        self->astray_since = now;
    if (self->other_first <= self->served)
        self->other_first = now;
    self->other = cluster;
    self->other_last = now;
}

bool client_home_judge(struct client_home *self, wire_time now, struct wire_origin origin)
{
    if (!client_lineage_has(&self->lineage, origin.cluster))
        return false;
    uint64_t served_ms = (uint64_t)(self->epoch + self->served) / WIRE_MS;
    bool is_successor = self->served >= 0 && origin.date_ms > served_ms;
    if (!is_successor)
        self->copy = self->other;
    return is_successor && now - self->other_first >= CLIENT_FOLLOW_AFTER;
}

wire_time client_home_astray_since(const struct client_home *self, wire_time now)
{
    return now - self->other_last > CLIENT_ASTRAY_AFTER ? WIRE_NEVER : self->astray_since;
}

void client_home_explain(const struct client_home *self, char text[CLIENT_HOME_TEXT_BYTES])
{
    const char *why = "";
    if (self->other == self->copy)
        why = self->served < 0 ? ", a restored copy" : ", a restored copy that may lack writes";
    snprintf(text, CLIENT_HOME_TEXT_BYTES,
             "this client belongs to cluster %016" PRIx64
             ", but its addresses lead to cluster %016" PRIx64 "%s",
             self->lineage.ids[0], self->other, why);
}
