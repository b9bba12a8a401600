"""The keys of one host: `<data>.keys/` holds cluster.key, the list of clients, and a file `mode` that says how the
host's nodes start: none, optional or required (tools/keys/README.md). Without that file they start without keys."""

import json
import os
import tempfile

NONE, OPTIONAL, REQUIRED = MODES = "none", "optional", "required"
FILES = {"cluster.key": 0o600, "clients": 0o644}


class KeysError(Exception):
    """The keys cannot be changed as asked; the text says why."""


def directory_of(data: str) -> str:
    """Where the nodes of this host find their keys."""
    return f"{data}.keys"


def _read(data: str, name: str) -> str:
    try:
        with open(os.path.join(directory_of(data), name), encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def _replace(data: str, name: str, text: str, mode: int) -> None:
    """As a whole and durably; the file is private until it is complete."""
    directory = directory_of(data)
    os.makedirs(directory, mode=0o700, exist_ok=True)
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", dir=directory, delete=False) as draft:
        draft.write(text)
        draft.flush()
        os.fchmod(draft.fileno(), mode)
        os.fsync(draft.fileno())
    os.rename(draft.name, os.path.join(directory, name))
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def mode_of(data: str) -> str:
    """How the nodes start."""
    mode = _read(data, "mode").strip() or NONE
    if mode not in MODES:
        raise KeysError(f"{directory_of(data)}/mode is damaged; write none, optional or required into it")
    return mode


def flags_of(data: str) -> list[str]:
    """What a node of this host is given."""
    keys = ["--keys", directory_of(data)]
    flags: dict[str, list[str]] = {NONE: [], OPTIONAL: [*keys, "--keys_optional"], REQUIRED: keys}
    return flags[mode_of(data)]


def _secrets(text: str) -> set[str]:
    return {word for word in text.split() if word.startswith("madkv-secret-")}


def install(data: str, sent: str) -> None:
    """Takes a JSON object with the texts of FILES, a mode, or both."""
    given = json.loads(sent)
    if "cluster.key" in given:
        in_use = _secrets(_read(data, "cluster.key")) if mode_of(data) != NONE else set()
        if in_use and not in_use & _secrets(given["cluster.key"]):
            raise KeysError("its nodes have the keys of another cluster than this directory; give the directory that "
                            "they got theirs from, or renew them with `madkv-admin keys rotate`")
        for name, mode in FILES.items():
            _replace(data, name, given[name], mode)
    if "mode" in given:
        if given["mode"] != NONE and not _read(data, "cluster.key"):
            raise KeysError("it has no keys; copy them with `just cluster::keys` first")
        _replace(data, "mode", given["mode"] + "\n", 0o644)
