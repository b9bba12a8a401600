"""Tests of other files, with --peer_sockets builtin. Chaos and torment test that flag, too (tests/fault_tests.py)."""

import os
import unittest.mock
from collections.abc import Callable

import address_tests
import hostile_tests
import keys_tests
import resize_tests
from lab.checks import Place


def run_with(sockets: str, place: Place, *tests: Callable[[Place], None]) -> None:
    """`sockets`: as MADKV_PEER_SOCKETS takes them."""
    with unittest.mock.patch.dict(os.environ, MADKV_PEER_SOCKETS=sockets):
        for test in tests:
            test(place)


def test_mixed_sockets_get_rotate_and_lose_keys(place: Place) -> None:
    run_with("mixed", place, keys_tests.test_running_cluster_gets_rotates_and_loses_keys)


def test_builtin_sockets_withstand_bad_input(place: Place) -> None:
    run_with("builtin", place, hostile_tests.test_garbage_on_every_port_disturbs_nothing,
             hostile_tests.test_oversized_frames_on_every_port_cut_their_sender,
             hostile_tests.test_half_open_connections_on_every_port_are_closed)


def test_builtin_sockets_find_peers_by_a_wrong_list(place: Place) -> None:
    run_with("builtin", place, address_tests.test_server_finds_its_peers_although_its_list_is_wrong)


def test_builtin_sockets_are_opened_when_a_group_grows(place: Place) -> None:
    run_with("builtin", place,
             resize_tests.test_growth_names_an_unreachable_seat_and_follows_a_lone_replica_to_another_port)
