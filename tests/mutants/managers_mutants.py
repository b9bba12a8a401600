"""Mutants of the changes and the rebuilding of the managers: see mutants.py."""

GROUP, REBUILD = "manager/own_group.c", "manager/rebuild.c"

MANAGERS_MUTANTS: list[tuple[str, ...]] = [("managers: " + name, *rest) for name, *rest in [
    ("late order counts", GROUP, "is_news && call->orders != next.version", "false", "unit-manager"),
    ("late BEGIN counts", GROUP, "about->voters == next->wish && ", "", "unit-manager"),
    ("SETTLE names no disks", GROUP, "name_disks(now, about);", "name_disks(now, now);", "unit-manager"),
    ("seats are free before RETIRE", GROUP, "        next->retiring = now->before;\n", "", "unit-manager"),
    ("new disk never hears that a change is settled", "smr/keeper/electorate.c", " || waits)", ")", "unit-smr"),
    ("new disk takes a generation of an earlier electorate", "smr/keeper/birth.c",
     "self->electorate.number * GENERATIONS", "1", "unit-smr"),
    ("new disk takes its generation amid a change", "smr/keeper/birth.c", " && self->electorate.before == 0;", ";",
     "unit-smr"),
    ("new disk ends at its predecessor's name", "smr/keeper/electorate.c", "!takes_own_birth)", "true)",
     "resized managers"),
    ("lost disk may return", REBUILD, "newest + GAP * (shape->managers.rebuilds + 1)", "0 * newest", "unit-manager"),
    ("chain is rebuilt without a lost replica", REBUILD, "server->is_lost || ((answering", "((answering",
     "unit-manager"),
    ("rebuild ignores a resize", REBUILD, "    if (changes)\n", "    if (changes && in_use == 0)\n", "unit-manager"),
]]
