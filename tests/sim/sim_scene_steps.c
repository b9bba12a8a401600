/* The scenes. In all of them replica 0 leads first, and the client's first write goes well.
 *
 * viewer/scene_tests.py finds the claims of a caption by their wording, and lists the phrases that
 * it knows. */
#include "tests/sim/sim_scene.h"

#define REPLICA(number) (1U << (number))
#define UNTIL_LEADS(who, in) .until = {.kind = SIM_GOAL_LEADS, .replica = (who), .round = (in)}
#define UNTIL_HOLDS(who, what) .until = {.kind = SIM_GOAL_HOLDS, .replica = (who), .slot = (what)}
#define UNTIL_APPLIES(who, what)                                                                   \
    .until = {.kind = SIM_GOAL_APPLIES, .replica = (who), .slot = (what)}
#define UNTIL_SENDS(who, what)                                                                     \
    .until = {.kind = SIM_GOAL_SENDS, .replica = (who), .type = WIRE_MESSAGE_##what}
#define UNTIL_REFUSES(who) .until = {.kind = SIM_GOAL_REFUSES, .replica = (who)}
#define UNTIL_ANSWER .until = {.kind = SIM_GOAL_ANSWER}
#define STEPS(table) .steps = (table), .step_count = sizeof(table) / sizeof(table)[0]

/* Lamport, "Paxos Made Simple", 2.2. */
static const struct sim_step adopt_value[] = {
    {UNTIL_LEADS(0, 1), .linger = 20 * WIRE_MS},
    {.writes = true,
     UNTIL_ANSWER,
     .caption = "s0.0 leads ballot 1.0, and the client c0 writes a←v1. A value is chosen once a "
                "majority has accepted it in one ballot; each flushes it to disk (▪) before it "
                "says so. So slot 4 is chosen, and c0 gets its answer. The followers learn that "
                "from the next heartbeat.",
     .source = "smr/paxos/proposer.c"},
    {UNTIL_APPLIES(2, 4), .linger = 20 * WIRE_MS},
    {.limits = {[2] = 4},
     .writes = true,
     UNTIL_ANSWER,
     .caption = "c0 writes a←v2, and the network loses the accept for s0.2. Only s0.0 and s0.1 "
                "hold v2 in slot 5, but they are a majority. So slot 5 is chosen, and c0 gets its "
                "answer. From now on v2 must never be lost.",
     .source = "smr/paxos/proposer.c"},
    {.down = REPLICA(0),
     .candidate = 2,
     .linger = 2 * WIRE_MS,
     .caption = "s0.0 dies before it tells the others that slot 5 is chosen. To s0.1, v2 is "
                "merely accepted (dashed). To s0.2, slot 5 looks unused. (The row of a dead "
                "replica shows its disk.)",
     .source = "tests/sim/sim_scene_steps.c"},
    {.down = REPLICA(0),
     .candidate = 2,
     UNTIL_SENDS(2, PREPARE),
     .linger = WIRE_MS / 2,
     .caption = "s0.2 wants to lead, and Paxos allows that although its log is shorter. After a "
                "trial round (ask) it begins phase 1 of ballot 2.2. s0.2 sends prepare: “Accept "
                "no lower ballot, and tell me what you have accepted.”",
     .source = "smr/paxos/proposer.c"},
    {.down = REPLICA(0),
     .candidate = 2,
     UNTIL_SENDS(1, PROMISE),
     .linger = WIRE_MS / 2,
     .caption = "s0.1 flushes its promise to disk (◆), so that no crash can undo it. Only then "
                "s0.1 sends promise, and reports that it accepted v2 in ballot 1.0. Any two "
                "majorities share a replica, so if a value was chosen, one of the promises "
                "reports it.",
     .source = "smr/paxos/acceptor.c"},
    {.down = REPLICA(0),
     .candidate = 2,
     UNTIL_HOLDS(2, 6),
     .caption = "With promises from a majority, s0.2 leads ballot 2.2. It cannot tell whether v2 "
                "was chosen, so it must adopt the reported value with the highest ballot. s0.2 "
                "proposes v2 in slot 5. Its own first value, a no-op, has to take slot 6.",
     .source = "smr/paxos/proposer.c"},
    {.down = REPLICA(0),
     .candidate = 2,
     UNTIL_APPLIES(2, 6),
     .caption = "s0.1 accepts both, and s0.2 applies v2. Two ballots have chosen slot 5, with the "
                "same value. Had s0.2 put its no-op there, s0.0 and s0.2 would have applied "
                "different values, and the write that c0 saw succeed would be gone.",
     .source = "smr/paxos/proposer.c"},
};

/* Ongaro and Ousterhout, "In search of an understandable consensus algorithm", extended version,
 * 5.4.2. Stages (d) and (e) both follow (c). */
enum { FIGURE_8_UP_TO_C = 9 /* steps */ };

static const struct sim_step figure_8[] = {
    {UNTIL_LEADS(0, 1), .linger = 20 * WIRE_MS},
    {.writes = true,
     UNTIL_ANSWER,
     .caption = "s0.0 leads term 1, and the client c0 writes a←v1. It reaches a majority, so slot "
                "4 is committed, and c0 gets its answer. Is a majority always enough? (s0.0 to "
                "s0.4 are the paper's S1 to S5. Its terms are one higher, and its index 2 is slot "
                "5.)",
     .source = "smr/raft/proposer.c"},
    {UNTIL_APPLIES(4, 4), .linger = 20 * WIRE_MS},
    {.limits = {0, 0, 4, 4, 4},
     .writes = true,
     .timeout = 20 * WIRE_MS,
     UNTIL_HOLDS(1, 5),
     .linger = 2 * WIRE_MS,
     .caption = "(a) c0 writes a←v2, and the network loses three of the four copies. Only s0.0 "
                "and s0.1 hold v2 in slot 5, so slot 5 is not committed. c0 has no answer; it "
                "will give up, and not try again.",
     .source = "smr/raft/proposer.c"},
    {.limits = {0, 0, 4, 4, 4}, UNTIL_ANSWER},
    {.down = REPLICA(0),
     .candidate = 4,
     .limits = {4, 4, 4, 4, 0},
     UNTIL_HOLDS(4, 5),
     .linger = WIRE_MS,
     .caption = "(b) s0.0 is down. After a trial round (ask_vote), s0.4 leads term 2 with the "
                "votes of s0.2 and s0.3, which never saw v2. Like each voter, s0.2 flushes its "
                "vote to disk (◆) before it sends it, so it cannot vote twice after a crash. A "
                "new leader begins with a no-op, "
                "but the network loses all copies. Only s0.4 holds the no-op of term 2 in slot 5.",
     .source = "smr/raft/acceptor.c"},
    {.down = REPLICA(0), .candidate = 4, .limits = {4, 4, 4, 4, 0}, .linger = 20 * WIRE_MS},
    {.down = REPLICA(4),
     .limits = {0, 5, 5, 4, 4},
     UNTIL_LEADS(0, 3),
     .caption = "(c) s0.4 is down, and s0.0 is back. No voter has a newer log, so s0.0 leads term "
                "3. It sends out v2 again, and its own no-op for slot 6. The network loses most "
                "of that (red).",
     .source = "smr/raft/acceptor.c"},
    {.down = REPLICA(4),
     .limits = {0, 5, 5, 4, 4},
     UNTIL_HOLDS(2, 5),
     .linger = 2 * WIRE_MS,
     .caption = "(c) Only s0.0, s0.1 and s0.2 hold v2 in slot 5. That is a majority, and s0.0 "
                "knows it. Yet slot 5 is not committed: v2 is of term 1, and a leader counts "
                "replicas only for entries of its own term. The next steps show why.",
     .source = "smr/raft/proposer.c"},
    {.down = REPLICA(0),
     .candidate = 4,
     UNTIL_LEADS(4, 4),
     .caption = "(d) s0.0 is down again, and s0.4 is back. Its log ends in term 2, and the logs "
                "of the voters end in term 1. The later term counts as newer, so even the holders "
                "of v2 may vote for it. s0.4 leads term 4.",
     .source = "smr/raft/acceptor.c"},
    {.down = REPLICA(0),
     .candidate = 4,
     UNTIL_APPLIES(4, 6),
     .caption = "(d) The followers replace what differs from the leader's log. Now s0.1, s0.2, "
                "s0.3 and s0.4 hold the no-op of term 2 in slot 5, and slot 5 is committed "
                "together with slot 6. So v2 was on a majority, and is lost all the same. That is "
                "safe only because s0.0 never called it committed.",
     .source = "smr/raft/acceptor.c"},
};

static const struct sim_step figure_8_e[] = {
    {.down = REPLICA(4),
     .limits = {0, 5, 5, 4, 4},
     .caption = "Back to (c), in a second run with another ending. s0.0 leads term 3. Only s0.0, "
                "s0.1 and s0.2 hold v2 in slot 5, and slot 5 is not committed.",
     .source = "smr/raft/proposer.c"},
    {.down = REPLICA(4),
     .limits = {0, 0, 0, 4, 4},
     UNTIL_APPLIES(0, 6),
     .caption = "(e) This time s0.0 lives long enough to send its own entry again. Only s0.0, "
                "s0.1 and s0.2 hold the no-op of term 3 in slot 6. That majority counts, so slot "
                "6 is committed, and with it all earlier slots. s0.0 applies v2.",
     .source = "smr/raft/proposer.c"},
    {.down = REPLICA(0),
     .candidate = 4,
     UNTIL_REFUSES(2),
     .linger = 2 * WIRE_MS,
     .caption = "(e) s0.0 is down and s0.4 is back, as in (d). But now s0.1 and s0.2 refuse s0.4, "
                "because their logs end in term 3. Every majority includes a replica with that "
                "entry, so every later leader has v2.",
     .source = "smr/raft/acceptor.c"},
};

/* Van Renesse and Schneider, "Chain replication for supporting high throughput and availability",
 * section 3. A manager that has just started removes no member, so the scene waits first. */
static const struct sim_step lose_middle[] = {
    {UNTIL_LEADS(0, 1), .linger = 3 * WIRE_SECOND},
    {.writes = true,
     UNTIL_ANSWER,
     .caption = "The chain is s0.0 → s0.1 → s0.2, and the client c0 writes a←v1 at its head. Each "
                "member stores the write before it passes it on. Once the tail has stored it, it "
                "tells all members (choose). So slot 3 is acknowledged, and c0 gets its answer.",
     .source = "smr/chain/forwarder_slots.c"},
    {.linger = 20 * WIRE_MS},
    {.limits = {[2] = 3},
     .writes = true,
     .timeout = 20 * WIRE_MS,
     UNTIL_HOLDS(1, 4),
     .linger = WIRE_MS,
     .caption = "c0 writes a←v2, but the copy for the tail is lost. Only s0.0 and s0.1 hold v2 in "
                "slot 4. A chain counts no majority: until the tail has it, slot 4 is not "
                "acknowledged. c0 has no answer; it will give up, and not try again.",
     .source = "smr/chain/forwarder_slots.c"},
    {.down = REPLICA(1),
     .linger = 2 * WIRE_MS,
     .caption = "s0.1 dies, and no write can reach the tail. The others may not skip s0.1 by "
                "themselves: it might only be cut off, and still answer reads. Only the manager "
                "m0 changes the chain.",
     .source = "smr/chain/forwarder_epoch.c"},
    {.down = REPLICA(1),
     UNTIL_LEADS(0, 2),
     .caption = "m0 has waited until s0.1's lease for reads ran out, and has removed it. The "
                "chain is s0.0 → s0.2, and s0.0 leads epoch 2 as its head. (A member answers nack "
                "until it has heard of the new epoch.) If the head just went on with new writes, "
                "the tail would have a gap in slot 4.",
     .source = "manager/oracle.c"},
    {.down = REPLICA(1),
     UNTIL_SENDS(2, LINKED),
     .linger = WIRE_MS / 2,
     .caption = "So the head first asks its new successor what it lacks (link). s0.2 sends "
                "linked: “I have all slots up to 3.”",
     .source = "smr/chain/forwarder_epoch.c"},
    {.down = REPLICA(1),
     UNTIL_SENDS(0, ACCEPT),
     .linger = WIRE_MS / 2,
     .caption = "s0.0 passes on v2 in slot 4 again, now to s0.2. That is why a member keeps each "
                "write until the tail has acknowledged it, even after its successor has stored "
                "it: the successor may die.",
     .source = "smr/chain/forwarder_slots.c"},
    {.down = REPLICA(1),
     UNTIL_APPLIES(0, 4),
     .caption = "The tail stores it, so slot 4 is acknowledged, and s0.0 applies v2. Head and "
                "tail have the same log again, without any help from c0.",
     .source = "smr/chain/forwarder_slots.c"},
};

/* Tennage and others, "QuePaxa: Escaping the tyranny of timeouts in consensus". */
static const struct sim_step no_leader[] = {
    {UNTIL_LEADS(0, 1), .linger = 150 * WIRE_MS},
    {.writes = true,
     UNTIL_ANSWER,
     .caption = "s0.0 leads, and the client c0 writes a←v1. Every proposal has a priority, and "
                "only the leader may use the top one. A majority records it with that priority in "
                "phase 0 (“p0 top” in the log), so nothing can beat it. After one round trip slot "
                "7 is decided, and c0 gets its answer.",
     .source = "smr/quepaxa/phases.c"},
    {UNTIL_APPLIES(2, 7), .linger = 20 * WIRE_MS},
    {.cut_off = REPLICA(0),
     .writes = true,
     UNTIL_HOLDS(0, 8),
     .linger = WIRE_MS,
     .caption = "s0.0 is cut off, and c0 writes a←v2. Only s0.0 holds v2 in slot 8. That is no "
                "majority, so slot 8 is not decided, and c0 has no answer. Paxos and Raft would "
                "now wait a second or two, and then elect another leader.",
     .source = "smr/quepaxa/phases.c"},
    {.cut_off = REPLICA(0),
     UNTIL_SENDS(2, HIGHEST),
     .linger = 3 * WIRE_MS / 2,
     .caption = "c0 waits only about 10 ms, and then hedges: it sends a copy of its call to s0.1. "
                "To see whether the leader still answers, s0.1 sends barrier to all. s0.2 answers "
                "(highest), and the leader does not.",
     .source = "smr/quepaxa/hedging.c"},
    {.cut_off = REPLICA(0),
     UNTIL_SENDS(2, RECORDED),
     .linger = 3 * WIRE_MS / 4,
     .caption = "25 ms later s0.1 proposes v2 in slot 8 itself, and three no-ops behind it. It "
                "needs no election, because any replica may propose at any time. But it may not "
                "use the top priority, so in phase 0 each replica draws a random one: the number "
                "beside “p0”. (c0 has hedged to s0.2 as well, but s0.2 waits longer.)",
     .source = "smr/quepaxa/recorder.c"},
    {.cut_off = REPLICA(0),
     UNTIL_SENDS(2, RECORDED),
     .linger = 3 * WIRE_MS / 4,
     .caption = "s0.1 adopts the best proposal that the majority reports, and spreads it in phase "
                "1. Both logs now show the higher number. Yet slot 8 is not decided: a rival "
                "might be spreading a better proposal at this very moment.",
     .source = "smr/quepaxa/phases.c"},
    {.cut_off = REPLICA(0),
     UNTIL_ANSWER,
     .caption = "In phase 2 a majority confirms that it saw nothing better in phase 1. So slot 8 "
                "is decided, and c0 gets its answer. Without a leader that took three round trips "
                "in place of one. For winning four slots in a row, s0.1 leads from now on. s0.0 "
                "does not know that yet, which is harmless.",
     .source = "smr/quepaxa/phases.c"},
    {UNTIL_APPLIES(0, 8), .linger = WIRE_MS,
     .caption = "s0.0 is connected again, and learns the decisions. Its own proposal for slot 8 "
                "has lost despite the top priority, because the majority of s0.1 and s0.2 never "
                "saw it. s0.0 applies v2 from s0.1's proposal. So suspecting a living leader is "
                "safe, and the waits can be short.",
     .source = "smr/quepaxa/recorder.c"},
};

/* The same paper. The seed decides which follower gets the write, and which proposal wins. */
static const struct sim_step two_proposals[] = {
    {UNTIL_LEADS(0, 1), .linger = 150 * WIRE_MS},
    {.writes = true, UNTIL_ANSWER},
    {UNTIL_APPLIES(2, 7), .linger = 20 * WIRE_MS},
    {.down = REPLICA(0),
     .limits = {0, 7, 7},
     .writes = true,
     .timeout = 15 * WIRE_MS,
     UNTIL_HOLDS(1, 8),
     .linger = WIRE_MS,
     .caption = "The leader s0.0 is down. c0 writes a←v2 through a follower, and soon gives up. "
                "s0.1 tries to take over, and makes a proposal for slot 8, but the network loses "
                "the copy for s0.2. Its own recorder draws a random priority for it, the number "
                "beside “p0”, and flushes both to disk (▪).",
     .source = "smr/quepaxa/recorder.c"},
    {.down = REPLICA(0),
     .cut_off = REPLICA(1),
     UNTIL_HOLDS(2, 8),
     .linger = WIRE_MS,
     .caption = "s0.1 is cut off for a moment, so s0.2 tries to take over, too, and draws another "
                "priority. Now v2 and a no-op compete for slot 8: only one of the two followers "
                "got the call. Neither proposal has a majority, so slot 8 is not decided.",
     .source = "smr/quepaxa/hedging.c"},
    {.down = REPLICA(0),
     .limits = {[1] = 7},
     UNTIL_SENDS(2, RECORDED),
     .linger = 3 * WIRE_MS / 4,
     .caption = "s0.1 is connected again and repeats its request, so the two proposals meet at the "
                "recorder of s0.2. A Paxos acceptor would refuse one proposer, and the two could "
                "interrupt each other for ever. A recorder refuses neither: in phase 0 it keeps "
                "the first proposal that it got, and s0.2 reports its own proposal to s0.1.",
     .source = "smr/quepaxa/recorder.c"},
    {.down = REPLICA(0),
     UNTIL_SENDS(2, RECORDED),
     .linger = 3 * WIRE_MS / 4,
     .caption = "s0.1 has now seen both proposals. It adopts the one with the higher priority, "
                "even if that is its rival's, and spreads it in phase 1. Both logs now show the "
                "higher number. s0.2 would adopt the same one, so rivals do each other's work.",
     .source = "smr/quepaxa/phases.c"},
    {.down = REPLICA(0),
     UNTIL_APPLIES(1, 8),
     .caption = "In phase 2 nothing better turns up, so slot 8 is decided. Why are priorities "
                "random? A round can fail if the best proposal reaches only some replicas in time. "
                "With fixed priorities, one slow link could cause that in every round. A random "
                "best one is among the timely majority at least half of the time, so no timeout "
                "is needed. With another seed, the other proposal may win.",
     .source = "smr/quepaxa/phases.c"},
};

const struct sim_scene sim_scenes[] = {
    {.name = "adopt_value",
     .title = "Paxos: a proposer must adopt an accepted value",
     .protocol = WIRE_PROTOCOL_MULTIPAXOS,
     .replicas = 3,
     STEPS(adopt_value)},
    {.name = "figure_8",
     .title = "Raft's figure 8: a majority does not commit an entry of an older term",
     .protocol = WIRE_PROTOCOL_RAFT,
     .replicas = 5,
     STEPS(figure_8)},
    {.name = "figure_8_e",
     .title = "Raft's figure 8, stage (e)",
     .protocol = WIRE_PROTOCOL_RAFT,
     .replicas = 5,
     .repeats = FIGURE_8_UP_TO_C,
     STEPS(figure_8_e)},
    {.name = "lose_middle",
     .title = "A chain loses its middle",
     .protocol = WIRE_PROTOCOL_CHAIN,
     .replicas = 3,
     STEPS(lose_middle)},
    {.name = "no_leader",
     .title = "QuePaxa decides without its leader",
     .protocol = WIRE_PROTOCOL_QUEPAXA,
     .replicas = 3,
     STEPS(no_leader)},
    {.name = "two_proposals",
     .title = "QuePaxa: two proposals meet at a recorder",
     .protocol = WIRE_PROTOCOL_QUEPAXA,
     .replicas = 3,
     STEPS(two_proposals)},
    {0},
};
