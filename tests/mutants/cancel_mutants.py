"""Mutants of a client's queues, and of what becomes of the calls of callers that leave: see mutants.py."""

QUEUE, CORE, SESSION = "client/core/core_queue.c", "client/core/core.c", "client/core/core_session.c"
HOLDS, CLIENT, REDIS = "client/redis/loop/holds.c", "unit-client-core", "unit-redis"

CANCEL_MUTANTS = [
    ("queue: one partition takes all places", QUEUE, "queue->places + core->queues->places <", "core->queues->places <",
     CLIENT),
    ("queue: one partition takes all bytes", QUEUE, "queue->bytes + self->bytes >=", "self->bytes >=", CLIENT),
    ("queue: calls stay where they were before the map", QUEUE, "if (self->changes != core->changes)", "if (false)",
     CLIENT),
    ("queue: scans take a partition's places", QUEUE, "if (call->op == WIRE_KV_SCAN)", "if (false)", CLIENT),
    ("queue: all sets of partitions share one", QUEUE, "memcmp(&self->sets[i], set, sizeof *set) == 0", "true", CLIENT),
    ("queue: sets of partitions take all places", QUEUE, "(own + 2 * sum) / 3 * 2", "(own + 2 * sum) / 9", CLIENT),
    ("queue: transaction over partitions holds up its key", QUEUE,
     "    call->unordered |= queue_is_for_several(core, call);\n", "", CLIENT),
    ("queue: transaction joins its key's order late", QUEUE, "call->unordered |= is_for_several(self, queue);", "",
     CLIENT),
    ("queue: timeout never begins", QUEUE, "call->deadline == WIRE_NEVER && call->timeout != 0", "false", CLIENT),
    ("queue: transaction over partitions shares a window", SESSION, "at->is_for_several == is_for_several && ",
     "(is_for_several || true) && ", CLIENT),
    ("cancel: send leaves all the same", CORE, "            wire_message_clear(&effect->message);\n        else\n"
     "            out->effects[kept++] = *effect;", "            out->effects[kept++] = *effect;\n        else\n"
     "            out->effects[kept++] = *effect;", CLIENT),
    ("cancel: write in doubt fails", CORE, "call_fail(core, call, CLIENT_REASON_CANCELLED);",
     "call_end(core, call, CLIENT_FAILED, CLIENT_REASON_CANCELLED, NULL);"),
    ("cancel: session is closed under its other writes", SESSION, ".session = ask->session}) != UINT64_MAX;",
     ".session = ask->session}) == 0;", CLIENT),
    ("cancel: session counts as closed at once", "client/core/core_route.c", "            start_ask(core, call);\n"
     "        return;\n    }\n    if (call->op", "            call->kind == WIRE_CALL_CLOSE ? call_end(core, call, "
     "CLIENT_OK, CLIENT_REASON_NONE, NULL) : start_ask(core, call);\n        return;\n    }\n    if (call->op",
     f"simulator or {CLIENT}"),
    ("holds: write waits for a newer hold", HOLDS, "oldest->number <= newest", "(newest || true)", REDIS),
    ("holds: write in doubt holds only newer commands", HOLDS, "pairs[i].hash, 0);", "pairs[i].hash, ++self->newest);",
     REDIS),
    ("holds: flush holds no key", "client/redis/commands/execution_walk.c", ".hash = wire_hash(key),", "", REDIS),
    ("holds: write that has left is given up", "client/redis/commands/execution.c",
     "(self->round != EXECUTION_BEGIN && self->begun == self->part_count)", "false", REDIS),
]
