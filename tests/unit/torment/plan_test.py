#!/usr/bin/env python3
"""Tests of the schedule of tools/torment: it keeps what torment promises, and a seed repeats it."""

import itertools
import os
import sys
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "tools"))
from lab import changes, schedule as plan  # pylint: disable=wrong-import-position

SEEDS = 60
SECONDS = 120.0


def groups_of(rf):
    """Three managers and two partitions."""
    return {"m": [f"m.{i}" for i in range(3)],
            **{f"s{p}": [f"s{p}.{i}" for i in range(rf)] for p in range(2)}}


def schedules():
    """(groups, events) of many seeds."""
    for seed in range(SEEDS):
        groups = groups_of((3, 5)[seed % 2])
        yield groups, plan.schedule(seed, SECONDS, groups, list(plan.KINDS))


class PlanTest(unittest.TestCase):
    """See the top of tools/lab/schedule.py."""

    def test_a_seed_repeats_its_schedule_and_another_does_not(self):
        groups = groups_of(3)
        first, again, other = (plan.schedule(seed, SECONDS, groups, list(plan.KINDS))
                               for seed in (1, 1, 2))
        self.assertEqual(first, again)
        self.assertNotEqual(first, other)

    def test_at_most_f_of_a_group_are_down_at_once(self):
        for groups, events in schedules():
            for event in events:
                group = groups[event.node.split(".")[0]]
                down = {other.node for other in events if other.node in group
                        and other.begin_s <= event.begin_s <= other.end_s}
                self.assertLessEqual(len(down), (len(group) - 1) // 2)

    def test_nobody_of_a_group_is_down_while_one_is_wiped(self):
        for groups, events in schedules():
            for wipe in events:
                if wipe.kind != "wipe":
                    continue
                group = groups[wipe.node.split(".")[0]]
                beside = [other for other in events if other.node in group and other != wipe
                          and other.begin_s <= wipe.end_s and wipe.begin_s <= other.end_s]
                self.assertEqual(beside, [])

    def test_nobody_is_struck_while_he_is_down(self):
        for _, events in schedules():
            until = {}
            for event in events:
                self.assertGreater(event.begin_s, until.get(event.node, -1))
                until[event.node] = event.end_s

    def test_every_kind_and_every_node_has_its_turn(self):
        for rf in (3, 5):
            groups = groups_of(rf)
            events = [event for seed in range(SEEDS)
                      for event in plan.schedule(seed, SECONDS, groups, list(plan.KINDS))]
            self.assertEqual({event.kind for event in events}, set(plan.KINDS))
            self.assertEqual({event.node for event in events}, set(sum(groups.values(), [])))

    def test_events_are_in_order_and_each_end_follows_its_beginning(self):
        for _, events in schedules():
            self.assertEqual(events, sorted(events, key=lambda event: event.begin_s))
            self.assertTrue(all(event.begin_s <= event.end_s for event in events))


def changes_of(seed, count=60):
    """The first changes of a cluster of two partitions of three replicas."""
    return [change for _, change in itertools.islice(changes.Planner(seed, 2, 3).changes(), count)]


class ChangesTest(unittest.TestCase):
    """See tools/lab/changes.py."""

    def test_a_seed_repeats_its_changes_and_another_does_not(self):
        self.assertEqual(changes_of(1), changes_of(1))
        self.assertNotEqual(changes_of(1), changes_of(2))

    def test_every_kind_comes_soon(self):
        for seed in range(SEEDS):
            self.assertEqual(len({type(change) for change in changes_of(seed, len(changes.DECK))}), 4)

    def test_every_machine_is_replaced_and_addresses_are_reused(self):
        for seed in range(SEEDS):
            replaced = [change for change in changes_of(seed) if isinstance(change, changes.Replace)]
            self.assertEqual([change.machine for change in replaced[:3]], [0, 1, 2])
            self.assertTrue(any(change.reuses for change in replaced))

    def test_each_replacement_names_the_machine_of_the_next(self):
        """New clients are kept from its manager's address, where another cluster is about to answer."""
        for seed in range(SEEDS):
            replaced = [change for change in changes_of(seed) if isinstance(change, changes.Replace)]
            for earlier, later in zip(replaced, replaced[1:]):
                self.assertIn(later.machine, earlier.next_machines)

    def test_partitions_return_in_every_way_and_only_onto_directories_that_fit(self):
        ways = set()   # (left running, on old directories)
        for seed in range(SEEDS):
            partitions, replicas, emptied = 2, 3, {}
            for change in changes_of(seed):
                if isinstance(change, changes.Replicate):
                    replicas = change.count
                elif isinstance(change, changes.Resize):
                    self.assertTrue(all(emptied[group][0] == replicas for group in change.reused))
                    back = [f"s{number}" for number in range(partitions, change.count)]
                    ways.update((emptied[group][1], group in change.reused) for group in back if group in emptied)
                    emptied.update({f"s{number}": (replicas, change.leaves_running)
                                    for number in range(change.count, partitions)})
                    partitions = change.count
        self.assertEqual(len(ways), 4)


if __name__ == "__main__":
    unittest.main()
