"""Runs a command inside what a systemd unit allows it to ask of the kernel, without systemd.

    sandbox.py UNIT COMMAND...

Two of the unit's lines are carried out as systemd does it, by seccomp: a socket of a family that
RestrictAddressFamilies does not name fails, and a call that SystemCallFilter does not name ends the process. The names
in a group of calls are asked of systemd-analyze; without it all calls are allowed.
"""

import ctypes
import errno
import os
import platform
import re
import shutil
import socket
import struct
import subprocess
import sys

SOCKET_CALL = {"x86_64": 41, "aarch64": 198}   # its number
HEADERS = {"x86_64": "x86_64-linux-gnu/asm/unistd_64.h", "aarch64": "asm-generic/unistd.h"}
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ALLOW, FAIL, KILL = 0x7fff0000, 0x00050000, 0x80000000
CALL_AT, FIRST_ARGUMENT_AT = 0, 16             # in struct seccomp_data
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, FILTER_MODE = 22, 38, 2


def step(code, value, if_true=0, if_false=0):
    """One instruction of a filter; a jump skips so many."""
    return struct.pack("HBBI", code, if_true, if_false, value)


def words(unit, key):
    """What the unit's lines with that key say together."""
    return " ".join(re.findall(rf"^{key}=(.*)$", unit, re.M)).split()


def calls_of(group):
    """Names in a group of systemd's and in those that it names; the name of a call stands for itself."""
    if not group.startswith("@"):
        return {group}
    done = subprocess.run(["systemd-analyze", "syscall-filter", group], capture_output=True, text=True, check=True)
    names = [line.strip() for line in done.stdout.splitlines()[1:] if line.strip() and not line.strip().startswith("#")]
    return {call for name in names for call in calls_of(name)}


def numbers():
    """{name: number} of the kernel's calls here."""
    path = os.path.join("/usr/include", HEADERS[platform.machine()])
    with open(path, encoding="utf-8") as file:
        return {name: int(number) for name, number in re.findall(r"#define __NR(?:3264)?_(\w+)\s+(\d+)", file.read())}


def socket_filter(families):
    """A socket of another family fails, and so a program may do without."""
    allowed = [getattr(socket, name) for name in families]
    count = len(allowed)
    return b"".join([
        step(LOAD, CALL_AT), step(JUMP_IF_EQUAL, SOCKET_CALL[platform.machine()], 0, count + 2),
        step(LOAD, FIRST_ARGUMENT_AT),
        *(step(JUMP_IF_EQUAL, family, count - i) for i, family in enumerate(allowed)),
        step(RETURN, FAIL | errno.EAFNOSUPPORT), step(RETURN, ALLOW)])


def call_filter(groups):
    """Any other call ends the process."""
    known = numbers()
    allowed = {known[name] for group in groups for name in calls_of(group) if name in known}
    return b"".join([step(LOAD, CALL_AT),
                     *(step(JUMP_IF_EQUAL, call, 0, 1) + step(RETURN, ALLOW) for call in sorted(allowed)),
                     step(RETURN, KILL)])


def install(program):
    """For this process and all that it becomes."""
    libc = ctypes.CDLL(None, use_errno=True)
    code = ctypes.create_string_buffer(program, len(program))
    header = struct.pack("HxxxxxxP", len(program) // 8, ctypes.addressof(code))
    if libc.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 or libc.prctl(PR_SET_SECCOMP, FILTER_MODE, header, 0, 0) != 0:
        sys.exit(f"no filter can be installed: {os.strerror(ctypes.get_errno())}")


def main():
    """Installs both and becomes the command."""
    with open(sys.argv[1], encoding="utf-8") as file:
        unit = file.read()
    filters = [socket_filter(words(unit, "RestrictAddressFamilies"))]
    if shutil.which("systemd-analyze") is not None:
        filters.append(call_filter(words(unit, "SystemCallFilter")))
    for program in filters:
        install(program)
    os.execvp(sys.argv[2], sys.argv[2:])


if __name__ == "__main__":
    main()
