#!/usr/bin/env python3
"""Tests of the planner of `apply`, against a model that fails on any unsafe step (model_cluster.py)."""

import contextlib
import copy
import dataclasses
import io
import random
import sys
import unittest
import unittest.mock

sys.dont_write_bytecode = True
# pylint: disable=wrong-import-position, wrong-import-order
from model_cluster import Model, places_on
import forecast
import planner
from facts import HARMLESS, Failure, Keys, Kind, Presence, Step
from host_commands import Consent, require_spare
from layout import Place


def nothing(_model):
    """Leaves the cluster as it is."""


THREE = places_on("abc", 2, 3)
# Each is one edit of THREE, and what happened to the cluster before it.
EDITS = {
    "five replicas": (places_on("abcde", 2, 5), nothing),
    "one replica": (places_on("abc", 2, 1), nothing),
    "four partitions": (places_on("abc", 4, 3), nothing),
    "one partition": (places_on("abc", 1, 3), nothing),
    "more replicas of fewer partitions": (places_on("abcde", 1, 5), nothing),
    "fewer replicas of more partitions": (places_on("abc", 3, 1), nothing),
    "a dead machine": (places_on("adc", 2, 3), lambda model: model.lose("b")),
    "a dead machine, and growth": (places_on("adcef", 3, 5), lambda model: model.lose("b")),
    "all managers": (places_on("abc", 2, 3, "def"), nothing),
    "five managers": (places_on("abc", 2, 3, "abcde"), nothing),
    "one manager, on another machine": (places_on("abc", 2, 3, "d"), nothing),
    "more managers beside a dead machine": (places_on("adc", 2, 3, "adcef"), lambda model: model.lose("b")),
    "a machine has another address": (places_on("adc", 2, 3), lambda model: model.carry_disks("b", "d")),
    "lost managers": (THREE, lambda model: model.lose_managers("a", "b")),
    "lost managers and a dead machine": (places_on("adc", 2, 3, "e"),
                                         lambda model: (model.lose_managers("a"), model.lose("b"))),
    "all machines": (places_on("def", 2, 3), nothing),
    "machines change places": (places_on("bca", 2, 3), nothing),
    "an upgrade": (THREE, Model.install_new_version),
    "an upgrade beside a dead machine": (places_on("adc", 4, 3), lambda model: (model.install_new_version(),
                                                                               model.lose("b"))),
    "all stopped": (places_on("abcde", 2, 5), lambda model: [model.crash(name) for name in THREE]),
}


def founded(places=None, seed=0):
    model = Model(seed)
    model.apply(places or THREE)
    model.taken.clear()
    return model


def plan(model, places, **more):
    goal = model.goal(places, **more)
    return [str(step) for step in forecast.plan(goal, model.view(goal))]


class PlanTest(unittest.TestCase):
    """What the operator is shown."""

    def test_empty_hosts_get_keys_then_managers_then_servers(self):
        self.assertEqual(plan(Model(), places_on("abc", 1, 3)), [
            "make the cluster's keys", "copy the keys to a, b, c",
            "found a new, empty cluster: 3 managers, 1 partition of 3 replicas",
            "start s0.0 on a, s0.1 on b, s0.2 on c"])

    def test_a_cluster_that_is_as_the_file_says_needs_nothing(self):
        self.assertEqual(plan(founded(), THREE), [])

    def test_start_beside_a_dead_host_takes_only_nodes_with_data_and_keys(self):
        def startable(model):
            model.lose("a")
            goal = model.goal(THREE, may_change=False)
            return " ".join(planner.PartialStart(goal, model.view(goal)).startable())
        self.assertEqual(startable(Model()), "")
        model = founded()
        model.crash("s0.1")
        model.crash("s1.1")
        del model.machines["b"].nodes["s1.1"]
        self.assertEqual(startable(model), "s0.1")
        model.crash("m.2")
        self.assertEqual(startable(model), "m.2 s0.1")
        model.machines["b"].key_mode, model.machines["b"].keys = "none", Keys()
        self.assertEqual(startable(model), "m.2")

    def test_new_hosts_get_keys_before_the_order_and_servers_after_it(self):
        self.assertEqual(plan(founded(), places_on("abcde", 2, 5)), [
            "copy the keys to d, e", "order 5 replicas for each partition", "start s0.3 s1.3 on d, s0.4 s1.4 on e",
            "wait until each partition has 5 replicas"])

    def test_a_new_list_of_clients_is_copied_and_far_ms_restarts_in_turns(self):
        model = founded()
        model.keys = Keys("key", "longer list")
        self.assertEqual(plan(model, THREE), ["copy the keys to a, b, c"])
        self.assertEqual(plan(model, THREE, may_change=False), [])
        self.assertEqual([step.partition(",")[0] for step in plan(model, THREE, far_ms=80)[1:]], [
            "restart m.0 on a", "restart m.1 on b", "restart m.2 on c", "restart s0.0 s1.0 on a",
            "restart s0.1 s1.1 on b", "restart s0.2 s1.2 on c"])

    def test_one_manager_leaves_after_all_changes_of_the_servers(self):
        def stops_and_orders(places):
            return [step.split()[1] if step.startswith("stop") else step for step in plan(founded(), places)
                    if step.startswith("order") or step.endswith("to move it")]
        servers = ["s0.0", "s0.1", "s0.2", "s1.0", "s1.1", "s1.2"]
        self.assertEqual(stops_and_orders(places_on("def", 2, 3)), ["m.0", "m.1", *servers, "m.2"])
        self.assertEqual(stops_and_orders(places_on("dbc", 2, 3)), ["s0.0", "s1.0", "m.0"])
        self.assertEqual(stops_and_orders(places_on("abc", 3, 3, "def")), ["m.0", "m.1", "order 3 partitions", "m.2"])
        self.assertEqual(stops_and_orders(places_on("abc", 3, 3, "d")),
                         ["m.0", "order 3 partitions", "order 1 manager"])

    def test_managers_are_rebuilt_only_if_they_are_lost_and_the_operator_asks(self):
        model = founded()
        model.rebuilds = True
        self.assertEqual(plan(model, THREE), [])
        model.lose_managers("a", "b")
        model.rebuilds = False
        with self.assertRaisesRegex(Failure, "rebuild them with `apply --rebuild`"):
            plan(model, THREE)

    def test_two_replicas_of_a_group_on_one_host_are_a_warning(self):
        self.assertEqual(planner.crowded_hosts(THREE), [])
        self.assertEqual(planner.crowded_hosts(places_on("aac", 1, 3, "abc")), [
            "a has s0.0 and s0.1: if it fails, a group loses several replicas at once"])

    def test_another_login_of_the_same_machine_does_not_make_its_nodes_left_over(self):
        model = founded()
        model.machines["d"] = model.machines["a"]
        self.assertEqual(plan(model, THREE), [])


class RefusalTest(unittest.TestCase):
    """The plan is refused as a whole, with the line of the file."""

    def refused(self, model, places, text, **more):
        with self.assertRaisesRegex(Failure, text):
            plan(model, places, **more)

    def test_a_file_that_has_described_a_cluster_founds_no_other(self):
        model = founded()
        for name, place in THREE.items():
            model.crash(name)
            del model.machines[place.host].nodes[name]
        self.refused(model, THREE, "this file has described a cluster.*--found")

    def test_a_file_without_a_state_founds_no_cluster_beside_the_data_of_its_own_nodes(self):
        def with_data_of(places):
            model = Model()
            for name, place in places.items():
                model.machines[place.host].elsewhere.setdefault("/old", {})[name] = place.port
            return model
        self.refused(with_data_of(THREE), THREE, "write `data = /old`, or .*--found")
        self.assertTrue(plan(with_data_of(THREE), THREE, founds_anew=True))
        other_port = {**THREE, "s1.2": dataclasses.replace(THREE["s1.2"], port=1)}
        for others in (other_port, places_on("abc", 1, 3), places_on("abc", 3, 3), places_on("abd", 2, 3)):
            self.assertTrue(plan(with_data_of(others), THREE))

    def test_managers_never_start_empty_beside_servers_with_data(self):
        model = founded()
        for name in ("m.0", "m.1", "m.2"):
            model.crash(name)
            del model.machines[THREE[name].host].nodes[name]
        model.cluster = None   # and the state file is lost, too
        self.refused(model, THREE, "f:7: too few replicas of m have their data: a has no data in /data.m.0")

    def test_servers_that_register_after_the_look_at_their_hosts_are_not_lost(self):
        model = founded()
        goal = model.goal(THREE)
        view = copy.deepcopy(model.view(goal))
        for name in ("s1.0", "s1.1", "s1.2"):
            view.presence(name).has_data = False
            del view.answering[name]
            view.ready.discard(name)
        self.assertIn("wait", str(planner.next_step(goal, view)))

    def test_two_dead_machines_of_three_cannot_be_replaced(self):
        model = founded(places_on("abc", 2, 3, "def"))
        model.lose("a")
        model.lose("b")
        self.refused(model, places_on("ghc", 2, 3, "def"), "too few replicas of s0 .* host a cannot be reached")

    def test_a_lone_replica_moves_only_by_growing(self):
        model = founded(places_on("a", 1, 1, "a"))
        self.refused(model, places_on("b", 1, 1, "a"), "s0.0 is alone in its group.*grow to 3")
        self.refused(model, places_on("a", 1, 1, "b"), "m.0 is alone in its group")
        self.assertTrue(model.apply(places_on("bcd", 1, 3, "a")) and model.is_as(places_on("bcd", 1, 3, "a")))

    def test_a_directory_of_another_cluster_is_never_started(self):
        model = founded()
        model.machines["d"].foreign["s0.3"] = "d has s0.3 of another cluster"
        self.refused(model, places_on("abcde", 2, 5), "f:7: d has s0.3 of another cluster")

    def test_what_cannot_change_is_named(self):
        self.refused(founded(), THREE, "the protocol is raft; expected multipaxos", protocol="raft")
        self.refused(founded(), THREE, "only a cluster of one partition can take tags", has_tags=True)

    def test_one_partition_grows_only_after_a_word_on_tags(self):
        model = founded(places_on("abc", 1, 3))
        self.refused(model, THREE, "write `key_tags = on`")
        self.assertEqual(plan(model, THREE, has_tags=True)[:2], ["turn key tags on", "order 2 partitions"])
        self.assertEqual(plan(model, THREE, has_tags=False)[0], "order 2 partitions")

    def test_a_partition_goes_only_with_all_its_servers(self):
        spread = {**THREE, "s1.1": Place("d", "d", 4011, 5011)}
        model = founded(spread)
        model.lose("d")
        self.refused(model, places_on("abc", 1, 3), "s1.1 does not answer at d:4011")

    def test_ports_and_directories_at_the_new_place_are_checked_before_the_old_node_stops(self):
        model = founded()
        model.machines["d"].busy_ports = [4011]
        self.refused(model, places_on("adc", 2, 3), "port 4011 of s1.1 is in use on d")
        model.machines["d"].nodes["s0.1"] = Presence(has_data=True)
        self.refused(model, places_on("adc", 2, 3), "d has a directory /data.s0.1, too")
        self.refused(model, {**THREE, "s0.0": THREE["s0.1"], "s0.1": THREE["s0.0"]}, "cannot take a port of s0.1")

    def test_a_node_that_answers_is_never_replaced_or_taken_for_the_files(self):
        model = founded()
        model.dead.add("b")   # only for ssh
        self.refused(model, places_on("adc", 2, 3), "s0.1 still answers at b:4001, and host b cannot be reached")
        goal = model.goal(THREE)
        view = model.view(goal)
        view.machines["a"].nodes.clear()
        with self.assertRaisesRegex(Failure, "m.0 answers at a:3666, but no process there uses /data.m.0"):
            forecast.plan(goal, view)

    def test_a_refused_key_is_not_taken_for_a_stopped_cluster(self):
        model = founded()
        goal = model.goal(THREE)
        with self.assertRaisesRegex(Failure, "^it requires a key$"):
            forecast.plan(goal, dataclasses.replace(model.view(goal), cluster=None, obstacle="it requires a key"))

    def test_keys_of_another_cluster_are_not_copied(self):
        model = founded()
        model.keys = Keys("other", "list")
        self.refused(model, THREE, "a has another cluster.key")
        model.keys = Keys()
        self.assertEqual(plan(model, THREE), [])
        self.refused(model, places_on("abcde", 2, 5), "d needs the cluster's keys")

    def test_changes_of_clients_are_named_in_the_plan(self):
        model = founded()
        model.keys = Keys("key", "shorter list")
        goal = model.goal(THREE, key_changes="remove app")
        self.assertEqual(list(map(str, forecast.plan(goal, model.view(goal)))),
                         ["copy the keys to a, b, c: remove app"])

    def test_keys_of_a_cluster_found_no_second_one(self):
        model = Model()
        model.keys = Keys("key", "list")
        self.refused(model, THREE, "the directory of keys is that of cluster 7", keys_cluster="7")

    def test_line_about_keys_must_be_true(self):
        model = founded()
        model.keys = None
        self.refused(model, THREE, "f:2: the cluster has credentials", keys_line=2)
        model.keys = Keys("key", "list")
        for machine in model.machines.values():
            machine.key_mode = "none"
        self.refused(model, THREE, "f:2: the cluster has no credentials", keys_line=2)
        self.assertEqual(plan(model, THREE), [])

    def test_start_changes_nothing(self):
        self.refused(founded(), places_on("abcde", 2, 5), "the cluster has 3 replicas, the file 5", may_change=False)

    def test_old_managers_are_upgraded_before_partitions_change(self):
        model = founded()
        model.cluster.can_retire = False
        self.refused(model, places_on("abc", 1, 3), "the managers are too old")
        model.install_new_version()
        self.assertEqual(plan(model, places_on("abc", 1, 3))[6], "order 1 partition")


class ConvergenceTest(unittest.TestCase):
    """The model checks each step."""

    def test_each_edit_takes_the_steps_of_its_plan(self):
        for title, (places, happen) in EDITS.items():
            with self.subTest(title):
                model = founded()
                happen(model)
                goal = model.goal(places)
                planned = {effect for step in forecast.plan(goal, model.view(goal)) for effect in step.effects}
                self.assertTrue(model.apply(places) and model.is_as(places))
                self.assertEqual({effect for step in model.taken for effect in step.effects}, planned)
                self.assertEqual(plan(model, places), [])

    def test_each_edit_and_the_founding_survive_a_kill_in_each_step(self):
        for title, (places, happen) in {**EDITS, "founding": (THREE, nothing)}.items():
            model = Model() if title == "founding" else founded()
            happen(model)
            while True:
                goal = model.goal(places)
                if (step := planner.next_step(goal, model.view(goal))) is None:
                    break
                if step.kind not in HARMLESS or step.kind == Kind.START:
                    killed = copy.deepcopy(model)
                    killed.take_part(step)
                    self.assertTrue(killed.apply(places) and killed.is_as(places), f"{title}: {step}")
                model.take(step)

    def test_a_change_whose_new_hosts_died_is_taken_back(self):
        for places in (places_on("abcde", 2, 5), {**places_on("def", 4, 3), **THREE}, places_on("abc", 2, 3, "abcde")):
            model = founded()
            while not any(step.kind in (Kind.MANAGERS, Kind.REPLICAS, Kind.PARTITIONS) for step in model.taken):
                model.apply(places, 0)
            model.lose("d")
            model.lose("e")
            self.assertTrue(model.apply(THREE) and model.is_as(THREE))

    def test_random_edits_crashes_and_kills_end_at_the_last_file(self):
        for seed in range(10):
            dice, model = random.Random(seed), founded(seed=seed)
            for _ in range(4):
                hosts = "".join(dice.sample("abcdefghijkl", 5) if dice.random() < 0.4 else "abcde")
                places = places_on(hosts, dice.randint(1, 3), dice.choice((3, 5)), hosts[:dice.choice((3, 5))])
                for (host, name) in [key for key in model.ages if dice.random() < 0.05]:
                    model.crash(name, host)
                self.apply_as_told(model, places, dice.randint(0, 40))
            self.apply_as_told(model, places)
            self.assertTrue(model.is_as(places), f"seed {seed}")

    def apply_as_told(self, model, places, *steps_max):
        """The operator moves old directories away when a refusal says so."""
        while True:
            try:
                model.apply(places, *steps_max, has_tags=False)
                return
            except Failure as failure:
                self.assertRegex(str(failure), "has a directory")
                words = str(failure).split()
                del model.machines[words[6]].nodes[words[1]]


class Sparing(unittest.TestCase):
    """The guard of `stop` and `restart`."""

    def test_replica_that_runs_gets_further_looks(self):
        model, places = Model(), places_on("abc", 1, 3)
        model.apply(places)
        goal = model.goal(places)
        well = model.view(goal)
        late = dataclasses.replace(well, ready=well.ready - {"s0.2"})
        driver = unittest.mock.Mock(goal=lambda _: goal)
        driver.survey.take.side_effect = [late, well]
        require_spare(driver, late, ["s0.1"], may_be_alone=True)
        driver.survey.take.side_effect = [late, late, dataclasses.replace(well, ready=set())]
        with self.assertRaisesRegex(Failure, "would lose its majority"):
            require_spare(driver, late, ["s0.1"], may_be_alone=True)


class Counting(unittest.TestCase):
    """The numbers that `apply` prints."""

    def test_steps_keep_their_numbers_if_a_change_ends_before_it_is_followed(self):
        steps = [Step(kind, number=3) for kind in
                 (Kind.REPLICAS, Kind.FOLLOW_REPLICAS, Kind.PARTITIONS, Kind.FOLLOW_PARTITIONS)]
        consent = Consent(unittest.mock.Mock(flags={"yes"}))
        consent.ask(steps)
        with contextlib.redirect_stdout(io.StringIO()) as said:
            for step in steps[::2]:
                consent.announce(step, None, None)
            consent.pass_over(consent.ahead)
        self.assertEqual([line.removesuffix(": done already") for line in said.getvalue().splitlines()],
                         [f"[{number}/4] {step}" for number, step in enumerate(steps, 1)])


if __name__ == "__main__":
    unittest.main()
