"""Mutants of detours and flow control: see mutants.py."""

FORWARD, FLOW = "smr/api/api_forward.c", "smr/flow.c"

LINK_MUTANTS: list[tuple[str, ...]] = [
    ("links: no follower forwards", FORWARD, "!is_meant || !knows_leader", "true || !knows_leader", "cut links"),
    ("links: follower that is cut off bids", "smr/quepaxa/hedging.c", "peer_hears_leader |= hears",
     "peer_hears_leader = false", "cut links"),
    ("links: write in the cut is not in doubt", "client/core/core_request.c", "(moved >> request->to & 1) != 0) {",
     "(moved >> request->to & 1) != 0) { sends_note_moved(&request->sends);", "unit-client"),
    ("links: refusal of a relay is final", "client/core/core_reply.c", "reply.status = WIRE_STATUS_NOT_LEADER;", ";",
     "unit-client"),
    ("links: leader trusts the follower's list", FORWARD, "api_admit(self, &request.client)", "true", "unit-smr"),
    ("links: removed key gets its answer", "smr/api/api_calls.c", "!api_still_admits(self, client)", "false",
     "unit-smr"),
    ("links: removed key commits", "smr/api/api_conduct.c", "!api_still_admits(self, &call->client)", "false",
     "unit-smr"),
    ("links: answer goes to another process", FORWARD, "!= self->opener", "== 0", "unit-smr"),
    ("links: caller loses its right", "wire/log/message.c", "code_u8(codec, &client->right);",
     "wire_code_tag(codec, 0);", "unit-smr"),
    ("links: small calls wait", FLOW, "queue->bytes > self->window", "false", "unit-smr"),
]
