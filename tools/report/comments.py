"""The places in a report where people write their own words. A new report takes these words over from the old one."""

import os
import re

from lab.checks import Failure
import hosts   # lab.cluster has added its folder

BEGIN = "<!-- begin of comment {}: write below this line, and a new report keeps your words -->"
END = "<!-- end of comment -->"
PROMPT = "> **Your comment:** "
MARK = re.compile(r"<!-- (?:begin|end) of comment")
COMMENT = re.compile(rf"<!-- begin of comment (\w+)[^\n]*?-->(.*?){END}", re.S)


def read_edited(path: str) -> str:
    """Returns the text of a file that people have saved. Raises Failure rather than lose a letter of it."""
    try:
        return hosts.read_text(path).replace("\r\n", "\n")
    except hosts.HostsError as error:
        raise Failure(f"the report stays as it is: {error}") from error


class Comments:
    """Reads the old report at `path`. Raises Failure if a new report could lose words of it."""

    def __init__(self, path: str) -> None:
        text = read_edited(path) if os.path.exists(path) else ""
        self._old = {name: words.strip("\n") for name, words in COMMENT.findall(text)}
        if len(MARK.findall(text)) != 2 * len(self._old):
            raise Failure(f"{path} stays as it is: each comment needs one line `<!-- begin of comment NAME -->` and "
                          f"one line `{END}`; restore them, or remove the file")
        self.unwritten: list[str] = []   # the names of the places that still show their question

    def place(self, name: str, question: str, is_asked: bool = True) -> str:
        """Returns a marked place. One that the report does not ask for remains only if people have written there."""
        words = self._old.pop(name, PROMPT + question)
        if not is_asked and words == PROMPT + question:
            return ""
        if PROMPT in words:
            self.unwritten.append(name)
        return f"{BEGIN.format(name)}\n\n{words}\n\n{END}"

    def rest(self) -> list[str]:
        """Returns the old comments that have no place yet."""
        return [self.place(name, "") for name in list(self._old)]
