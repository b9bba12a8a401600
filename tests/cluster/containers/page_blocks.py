"""The commands of tools/docs/containers.md."""

import pathlib
import re

FILES = str(pathlib.Path(__file__).resolve().parents[3] / "tools" / "containers")


def blocks_below(heading):
    """Returns the code blocks from that heading to the next one."""
    page = pathlib.Path(FILES, "..", "docs", "containers.md").read_text(encoding="utf-8")
    return re.findall(r"```sh hosts\n(.*?)```", re.search(rf"^#+ {heading}\n(.*?)^#", page, re.M | re.S)[1], re.S)
