"""Mutants of queues, copies and inquiries: see mutants.py."""

QUEUE, REPEAT, INQUIRY = "smr/api/api_queue.c", "smr/api/api_repeat.c", "client/core/core_inquiry.c"

OVERLOAD_MUTANTS: list[tuple[str, ...]] = [
    ("overload: all clients share one turn", REPEAT, "span_of(client->bytes, client->size)",
     "span_of(client->bytes, 0)",
     "bursts"),
    ("overload: damaged inquiry is obeyed in part", REPEAT, "!wire_inquiry_is_whole(buf_span(m->payload))", "false",
     "unit-smr"),
    ("overload: calls of a client that has gone stay", QUEUE, "queued->call.request.kind != WIRE_CALL_CLOSE", "false",
     "bursts"),
    ("overload: call begins just before its timeout", QUEUE, "queued->timeout - now <", "queued->timeout + now <",
     "unit-smr"),
    ("overload: copy of a read gets the old answer", REPEAT, "call->copy_tag = request->message",
     "call->request.tag = call->copy_tag = request->message", "unit-smr"),
    ("overload: stuck group counts as busy", QUEUE, "now - ended_at < PROGRESS_WITHIN", "now > 0", "unit-smr"),
    ("overload: missing call is not in doubt", INQUIRY, "? REQUEST_FATE_INVITED : fate;",
     "? REQUEST_FATE_INVITED : fate; sends_note_moved(&request->sends);", "unit-client"),
    ("overload: client sends a call just before its timeout", INQUIRY, "time_left(core, best) >= group->latency",
     "true", "unit-client-core"),
    ("overload: call gives way that has time enough", INQUIRY, "time_left(core, best) >= group->latency", "false",
     "unit-client-core"),
    ("overload: call gives way to one that has hardly more time", INQUIRY, "< 2 * group->latency", "< group->latency",
     "unit-client-core"),
    ("overload: all large messages are read at once", "actors/net/door_memory.c", "self->untaken > self->limit / 8",
     "self->untaken > self->limit", "door"),
    ("overload: queued call of a removed key begins", QUEUE, "api_admit(self, &m.client)",
     "api_admit(self, &m.client) || true", "unit-smr"),
]
