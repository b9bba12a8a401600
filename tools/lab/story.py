"""What the programs of tools/ have in common: their parameters, how they talk, and how they end."""

import os
import re
import signal
import subprocess
import sys
import textwrap

from lab import cluster as local
from lab.checks import Failure, require

CALL_LIMIT_S = 60.0
OUTPUT_ROOT = "/tmp/madkv-"   # and the project: p1, p2, p3
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
PROBLEM_LINES_MAX = 60
HELP_WIDTH = 100
# What may go wrong without a bug in the program itself.
ERRORS = (Failure, local.ClusterError, OSError, subprocess.SubprocessError)

class Usage(Exception):
    """What is wrong with a program's parameters."""


_log = []   # the file that say() writes to beside stdout, once there is one


def log_to(path):
    """From here on what is said stands in that file too."""
    _log[:] = [open(path, "w", encoding="utf-8")]  # pylint: disable=consider-using-with


def say(text):
    """A line of the story, or several. Where there is a log, goes on if nobody reads stdout."""
    for log in _log:
        log.write(text + "\n")
        log.flush()
    try:
        print(text, flush=True)
    except BrokenPipeError:
        if not _log:
            raise
        forget_stdout()


def say_row(*cells):
    """A row of a table in markdown."""
    say("|" + "".join(f" {cell} |" if cell != "" else " |" for cell in cells))


def say_head(*cells):
    """The first row of such a table, and the rule below it."""
    say_row(*cells)
    say("|---" * len(cells) + "|")


def show_progress(text):
    """In place of the last such line, if stderr is a terminal; "" takes it away."""
    if sys.stderr.isatty():
        print(f"\r\033[K{text}", end="", file=sys.stderr, flush=True)


def first_lines(problem):
    """As much of a long text or error as a person reads."""
    return "\n".join(str(problem).splitlines()[:PROBLEM_LINES_MAX])


def expect(client, call, answer):
    """Run one call, show it, and compare its answer (lines)."""
    lines = client.call(call, CALL_LIMIT_S)
    show(call, lines)
    require(lines == answer, f"{call} was answered {lines}; expected {answer}")


def show(call, lines):
    """A call and its answer."""
    say(f"    > {call}")
    for line in lines:
        say(f"      {line}")


def output_directory(name, project="p3"):
    """The directory for logs and histories of kind `name`, made if it is missing."""
    path = os.path.join(OUTPUT_ROOT + project, name)
    os.makedirs(path, exist_ok=True)
    return path


def parameter_problem(given, parameters):
    """What is wrong with a recipe's parameters, or "".

    `parameters`: (name, words it may be) of each, with numbers for words that are numbers in
    decimal, and None for addresses, HOST:PORT with commas between.
    """
    if len(given) > len(parameters):
        return f"one parameter too many: '{given[len(parameters)]}'"
    for (name, allowed), word in zip(parameters, [*given, *[""] * len(parameters)]):
        if allowed is None:
            try:
                wrong = any(local.address_problems(word.split(",")))
            except local.ClusterError as error:
                return str(error)
            expected = "HOST:PORT, with commas between several" if wrong else ""
        else:
            expected = "" if word in map(str, allowed) else words_of(allowed)
        if expected:
            return f"{name} is '{word}'; expected {expected}" if word else f"{name} is missing"
    return ""


# Parameters that only name a log: what the service's status says of each.
SIZES = {"nservers": len, "server_rf": lambda partitions: len(partitions[0]["replicas"])}


def size_of_service(name, given, status):
    """The parameter as the service's status has it, for a log; says so in a line if another one was given. A replicated
    service's protocol follows it."""
    status = status or {"groups": []}
    partitions = [group for group in status["groups"] if group["group"] != "m"]
    if not partitions:
        say(f"the managers do not answer; {name} was given as {given}, and names the log")
        return f"{name} not known"
    size = SIZES[name](partitions)
    if str(size) != given:
        say(f"the service has {name} {size}; {given} was given, and names the log")
    protocols = {replica.get("figures", {}).get("replica.protocol") for replica in partitions[0]["replicas"]} - {None}
    return f"{name} {size}" + (f", protocol {protocols.pop()}" if name == "server_rf" and protocols else "")


def words_of(allowed):
    """The words that a parameter may be, for people."""
    if isinstance(allowed, range):
        return f"a number from {allowed.start} to {allowed.stop - 1}"
    *others, last = map(str, allowed)
    return f"{', '.join(others)} or {last}" if others else last


def refuse(recipe, problem, example):
    """Says in one line what is wrong with a recipe's parameters; returns the exit status."""
    print(f"madkv: {recipe}: {problem}; for example: just {recipe} {example}".rstrip(),
          file=sys.stderr)
    return 2


def number_above_0(word, name):
    """That parameter as a number."""
    if not (word.isascii() and word.isdigit() and int(word) > 0):
        raise Usage(f"{name} is '{word}'; expected a number above 0")
    return int(word)


def take_value(words, flag, missing):
    """Takes a flag and its value out of the list. Returns the value, `missing` if there is none, and None if there is
    no such flag."""
    if flag not in words:
        return None
    at = words.index(flag)
    value = (words[at + 1:] or [missing])[0]
    del words[at:at + 2]
    return value


def first_word(program, name, choices):
    """(first parameter, the others). Ends the program with one line unless the first is among the choices."""
    word, *rest = sys.argv[1:] or [""]
    if word not in choices:
        print(f"madkv: {program}: {name} is '{word}'; expected {words_of(tuple(choices))}", file=sys.stderr)
        sys.exit(2)
    return word, rest


def fitted(manual):
    """Returns the text within HELP_WIDTH. It fills prose again; an indented line wraps under its last column."""
    lines = re.sub(r"^\S.*(\n\S.*)+", lambda prose: prose[0].replace("\n", " "), manual.strip(), flags=re.M).split("\n")
    return "\n".join(textwrap.fill(line, HELP_WIDTH, break_long_words=False, break_on_hyphens=False,
                                   subsequent_indent=" " * len(re.match(r"( .{0,80}  (?=\S)| *)", line)[0]))
                     for line in lines)


def run(name, main, manual=None, example=""):
    """Ends the program with the exit status that `main` returns, or with one line about an error. With --help it
    prints the `manual` instead. `example`: a recipe with parameters that work, for the line about a Usage."""
    try:
        if manual and "--help" in sys.argv:
            print(fitted(manual))
            sys.exit(0)
        sys.exit(main())
    except Usage as problem:
        print(f"madkv: {name}: {problem}" + (f"; for example: just {example}" if example else ""), file=sys.stderr)
        sys.exit(2)
    except ERRORS as error:
        print(f"madkv: {name}: {error}", file=sys.stderr)
        sys.exit(1)


def end_on_signals():
    """From here on a signal ends the program by an exception, so that it cleans up."""
    for number in SIGNALS:
        signal.signal(number, _interrupted)


def _interrupted(number, _frame):
    """Further signals do not disturb the cleaning up."""
    ignore_signals()
    raise SystemExit(128 + number)


def ignore_signals():
    """From here on nothing interrupts."""
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def forget_stdout():
    """Nobody reads it any more; what is said from here on goes nowhere."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
