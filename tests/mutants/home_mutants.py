"""Mutants of how a client follows its cluster, and stays out of others: see mutants.py."""

HOME, CORE, REFRESH = "client/core/home.c", "client/core/core_home.c", "client/core/core_refresh.c"
KNOWN, SHAPE, UNIT = "client/core/core_known.c", "client/core/core_shape.c", "unit-client-core"

HOME_MUTANTS: list[tuple[str, ...]] = [("home: " + name, *rest) for name, *rest in [
    ("client takes any shape", SHAPE, "if (!client_home_admits(&core->home, shape->map.cluster))", "if (false)",
     "neighbours"),
    ("requests name no cluster", CORE, "        return core->shape.map.cluster;", "        return 0;", "neighbours"),
    ("client follows an old copy", HOME, "origin.date_ms > served_ms", "origin.date_ms + served_ms > 0", UNIT),
    ("client follows the restore of another cluster", HOME, "if (!client_lineage_has(&self->lineage, origin.cluster))",
     "if (origin.cluster == 0)", UNIT),
    ("client follows a restore at once", HOME, "now - self->other_first >= CLIENT_FOLLOW_AFTER",
     "now >= self->other_first", UNIT),
    ("expected cluster gives way to a copy", HOME, "self->served >= 0 && ", "self->served < 0 || ", UNIT),
    ("late answer counts from its reading", "client/core/core_reply.c",
     "client_home_note_served(&core->home, answer->request->sent);", "client_home_note_served(&core->home, core->now);",
     UNIT),
    ("calls fail at the first stranger", CORE, "core->now - core->home.astray_since < CLIENT_ASTRAY_AFTER", "false",
     UNIT),
    ("lock waiters fail", CORE, "!call->outwaits_others && ", "", UNIT),
    ("write on its way ends in doubt", CORE, "!request_maybe_proposed(request))", "true)", UNIT),
    ("client of servers takes any cluster", CORE, "core->home.takes_any ? 0 : core->home.lineage.ids[0]", "0", UNIT),
    ("another replica is the right node", CORE, "sender->replica != from.replica || ", "", UNIT),
    ("client never asks for the topology", REFRESH, "if (core->fixed || core->server_groups == 0)", "if (true)",
     "new machines"),
    ("summary names no manager", REFRESH, "    seats_take_summary(core, summary);\n", "", UNIT),
    ("old digest burdens the managers", REFRESH, " || summary->digest == self->doubted", "", UNIT),
    ("idle client asks each second", REFRESH, "self->tag != 0 || ", "true || ", UNIT),
    ("silent servers hide the managers", REFRESH, "if (self->misses >= MISSES_MAX)", "if (false)", UNIT),
    ("given address is replaced", "client/core/managers.c", "wire_replica i = self->given_count; i <",
     "wire_replica i = 0; i <", UNIT),
    ("second cluster replaces the first", KNOWN, "return client_lineage_has(&self->lineage, cluster);", "return true;",
     UNIT),
    ("repeated restore gets a new date", "manager/restores.c", "if (origin->cluster != told->cluster)", "if (true)",
     "unit-manager"),
]]
