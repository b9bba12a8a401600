"""Runs processes under valgrind's callgrind and by a slow clock (slow_clock.c), and reads their counts."""

import collections
import contextlib
import dataclasses
import functools
import mmap
import os
import re
import time
from collections.abc import Iterator

from lab import cluster as local
from lab.checks import poll
from lab.processes import read
from meters import LIMIT_S

CLOCK_LIBRARY = "libmadkv_slow_clock.so"
CLOCK_PATH = os.path.join(local.build_directory("rel"), "tools", "costs", CLOCK_LIBRARY)
NEVER_NS = 2**63 - 1
FILE_BYTES_MAX = 4 << 30  # a server then maps smaller files; its usual maps exceed valgrind's address space
# glibc copies and fills long blocks by one `rep` instruction, which callgrind counts once for each byte.
NO_REP = ":".join(f"glibc.cpu.x86_rep_{kind}_threshold={1 << 30}" for kind in ("movsb", "stosb"))
NAMED = re.compile(r"(c?)(ob|fn)=(\(\d+\))(?: (.*))?")
SUFFIX = re.compile(r"[.'@].*")  # of gcc's copies of a function, of recursive calls, and of symbols' versions


@dataclasses.dataclass
class Profile:
    """The counts of some processes."""

    instructions: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)  # by function
    system_calls: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)  # likewise
    library_own: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)  # in libmadkv
    in_library: int = 0  # instructions within calls of libmadkv, with those of the libraries that it calls

    def of_library(self) -> collections.Counter[str]:
        """Returns `in_library` by function."""
        return self.library_own + collections.Counter({"other libraries": self.in_library - self.library_own.total()})

    def add(self, text: str) -> None:
        """Adds one of callgrind's files. Its manual describes them under "Callgrind Format Specification"."""
        names, current, is_call = {}, {"ob": "", "fn": "", "cob": ""}, False
        for line in text.splitlines():
            if found := NAMED.match(line):
                if found[4]:
                    names[found[2], found[3]] = os.path.basename(found[4])
                current[found[1] + found[2]] = names[found[2], found[3]]
            elif line.startswith("calls="):
                is_call = True
            elif line[:1] and line[0] in "0123456789+-*":
                _, instructions, system_calls, *_ = *line.split(), "0", "0"
                if not is_call:
                    self._add_own(current["ob"], current["fn"], int(instructions), int(system_calls))
                elif current["cob"].startswith("libmadkv.so") and not current["ob"].startswith("libmadkv.so"):
                    self.in_library += int(instructions)
                is_call, current["cob"] = False, ""

    def _add_own(self, file: str, function: str, instructions: int, system_calls: int) -> None:
        name = file if function.startswith("0x") else SUFFIX.sub("", function)
        if file != CLOCK_LIBRARY:
            self.instructions[name] += instructions
        if file.startswith("libmadkv.so"):
            self.library_own[name] += instructions
        if name != "clock_gettime":  # it is a system call only under valgrind
            self.system_calls[name] += system_calls


class Clock:
    """The clock that some processes share. It runs at the usual speed until `slow_down`."""

    def __init__(self, folder: str, slowdown: int) -> None:
        self._folder = folder
        path = os.path.join(folder, "clock")
        with open(path, "w+b") as file:
            file.truncate(mmap.PAGESIZE)
            self._orders = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")  # struct orders
        self._orders[0], self._orders[1] = slowdown, NEVER_NS
        self.env = {"LD_PRELOAD": CLOCK_PATH, "MADKV_CLOCK_FILE": path, "GLIBC_TUNABLES": NO_REP}

    def slow_down(self) -> None:
        self._orders[1] = time.clock_gettime_ns(time.CLOCK_BOOTTIME)

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds * self._orders[0])

    def callgrind(self) -> list[str]:
        """Returns the beginning of a command that runs under callgrind."""
        return ["prlimit", f"--fsize={FILE_BYTES_MAX}", "valgrind", "--quiet", "--tool=callgrind", "--vgdb=no",
                "--collect-systime=yes", "--instr-atstart=no",
                f"--callgrind-out-file={self._folder}/callgrind.%p"]

    @contextlib.contextmanager
    def counting(self) -> Iterator[None]:
        self._orders[2] += 1
        yield
        self._orders[2] += 1

    def profile(self, pids: list[int]) -> Profile:
        """Returns the counts of the last `counting`. A process writes them when it next reads its clock."""
        found = Profile()
        for pid in pids:
            written = functools.partial(complete_text, f"{self._folder}/callgrind.{pid}.{self._orders[2]}")
            found.add(poll(written, LIMIT_S, "callgrind writes no counts"))
        return found


def complete_text(path: str) -> str:
    """Returns the text of one of callgrind's files, or "" if that lacks its last line."""
    text = read(path) if os.path.exists(path) else ""
    return text if re.search(r"\ntotals:.*\n", text[-200:]) else ""
