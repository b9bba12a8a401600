"""Mutants of the table of effects, and of the fields that share a number on the wire: see mutants.py."""

MESSAGE, STREAMER, EFFECT = "wire/log/message.c", "smr/snapshot/streamer.c", "wire/kv/effect.c"

FIELD_MUTANTS: list[tuple[str, ...]] = [
    ("fields: reader's name is not sent", MESSAGE, "encode(&sent, ask->reader, out);", "encode(&sent, 0, out);",
     "unit-smr"),
    ("fields: released server takes a guest for a backup", MESSAGE, "ask->from -= ask->reader", "ask->from -= 0 && "
     "ask->reader", "unit-wire"),
    ("fields: released backup gets the image of replicas", MESSAGE, "added[3] == 0 && asks_as_backup", "false",
     "unit-smr"),
    ("fields: named guest passes for an old one", STREAMER, " && ask->snapshot_ask.reader == WIRE_READER_UNNAMED;", ";",
     "unit-smr"),
    ("fields: guest does not name itself", "server/joiner/guest.c", "m->snapshot_ask.reader = WIRE_READER_GUEST;", "",
     "unit-joiner"),
    ("fields: refusal says that reads spread", MESSAGE, "number != 0 && reply->status == WIRE_STATUS_OK", "number != 0",
     "unit-wire"),
    ("effects: sum wraps", EFFECT, "return WIRE_CHECK_OUT_OF_RANGE;", ";", "unit-kv"),
    ("effects: long value is not read again", "server/machine/kv_check.c",
     "if (wire_effect_types[effect->kind].reads)\n", "if (false)\n", "unit-kv"),
    ("effects: spelling of an operation lowers its right", "server/machine/kv_machine.c", "wire_right_of_kv(call.op)",
     "wire_right_of_kv(wire_kv_op_of(body))", "unit-kv"),
]
