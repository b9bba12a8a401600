"""The command line of `just cluster::COMMAND FILE` and `madkv-cluster COMMAND FILE`, and their exit statuses."""

import dataclasses
import os
import sys

import firewall
import programs
from facts import Failure
from hosts import Hosts, HostsError, Usage, command_text
from layout import PROTOCOLS

EXIT_USAGE, EXIT_INTERRUPTED = 2, 130


@dataclasses.dataclass(frozen=True)
class Command:
    """One line of the table of commands."""

    words_max: int | None = 0   # after the file; None: any number of nodes
    flags: tuple[str, ...] = ()
    example: str = ""           # after the file


COMMANDS = {"apply": Command(flags=("dry_run", "yes", "found", "rebuild"), example=" --dry_run"),
            "start": Command(None), "stop": Command(None, ("force",)),
            "restart": Command(None, ("force",)), "status": Command(),
            "log": Command(2, example=" s0.1"), "keys": Command(1, ("undo_rotation", "edited"), " keys"),
            "collect": Command(1, example=" /tmp/madkv-p3/collect"), "plan": Command(2)}


def check_plan(words: list[str]) -> None:
    if words and words[0] not in ("just", "systemd", "firewall"):
        raise Usage(f"form is '{words[0]}'; expected just, systemd or firewall")
    if len(words) == 2 and words[0] != "firewall":
        raise Usage(f"one parameter too many: '{words[1]}'")
    try:
        firewall.read_networks(words[1] if words[1:] else "::1")
    except ValueError as error:
        raise Usage(f"clients are '{words[1]}'; expected their networks, such as 10.0.0.0/8,192.0.2.7") from error


def parse(command: str, given: list[str]) -> tuple[list[str], set[str]]:
    """Returns the file and the words after it, and the flags."""
    known = COMMANDS[command]
    words = [word for word in given if not word.startswith("-")]
    flags = {word[2:].replace("-", "_") if word.startswith("--") else word: word for word in given
             if word.startswith("-")}
    for flag, word in flags.items():
        if flag not in known.flags:
            raise Usage(f"flag is {word!a}; expected {', '.join('--' + flag for flag in known.flags) or 'none'}")
    surplus = words[1 + known.words_max:] if known.words_max is not None else [
        word for word in words[2:] if "." not in word]
    if surplus:
        raise Usage(f"one parameter too many: '{surplus[0]}'")
    if not words or not words[0]:
        raise Usage("file is missing")
    if {"found", "rebuild"} <= set(flags):
        raise Usage("flags are --found and --rebuild; expected one of them")
    if command == "plan":
        check_plan(words[1:])
    if os.environ.get("MADKV_PROTOCOL", "") not in ("", *PROTOCOLS) and command in (
            "apply", "plan", "start", "restart"):
        raise Usage(f"MADKV_PROTOCOL is '{os.environ['MADKV_PROTOCOL']}'; expected multipaxos, chain, raft or quepaxa")
    return words, set(flags)


def main(command: str, given: list[str]) -> int:
    """Runs one of COMMANDS, and returns its exit status."""
    name, status = command if programs.IS_INSTALLED else f"cluster::{command}", 1
    os.environ.pop("MADKV_CLUSTER", None)  # the hosts file and its state say which cluster is meant
    try:
        words, flags = parse(command, given)
        hosts = Hosts(words[0])
        if command != "plan":
            hosts.check_run()
        # Python compiles the modules at each start, so bad input is refused before.
        import host_commands  # pylint: disable=import-outside-toplevel
        return host_commands.RUN[command](host_commands.Call(name, hosts, words[1:], flags))
    except Usage as usage:
        text = f"{usage}; for example: {command_text(command)} cluster.hosts{COMMANDS[command].example}"
        status = EXIT_USAGE
    except HostsError as error:
        text, status = str(error), EXIT_USAGE
    except (Failure, programs.ClusterError, OSError) as error:
        text = str(error)
    except KeyboardInterrupt:
        text, status = "interrupted; repeat the command to go on", EXIT_INTERRUPTED
    print(f"madkv: {name}: {text}", file=sys.stderr)
    return status
