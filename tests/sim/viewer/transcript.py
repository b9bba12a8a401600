"""What the simulator's transcript says of a moment. The tests hold the page against it."""
import re
import subprocess

import page


class Transcript:
    """Of one run with a single fault. Times are microseconds."""

    def __init__(self, *flags):
        said = subprocess.run([page.SIMULATOR, "--verbose", *flags], stdout=subprocess.PIPE, encoding="latin-1",
                              check=True).stdout
        self.lines = [(int(whole + part), node, text)
                      for whole, part, node, text in re.findall(r"^ *(\d+)\.(\d{6}) (\S+) +(.*)$", said, re.M)]

    def matches(self, pattern, until=float("inf")):
        """(time, node, match) of the lines whose text begins with the pattern."""
        compiled = re.compile(pattern)
        return [(us, node, found) for us, node, text in self.lines if us <= until and (found := compiled.match(text))]

    def times(self, pattern):
        return sorted({us for us, _, _ in self.matches(pattern)})

    def leaders(self, now):
        """The ballot of each node that leads."""
        leading = {}
        for _, node, found in self.matches(r"=+ leads, ballot (\S+)|=+ leads no more|\*+ (?:crashes|dies)", now):
            leading[node] = found[1]
        return {node: ballot for node, ballot in leading.items() if ballot}

    def down(self, now):
        last = {node: found[1] for _, node, found in self.matches(r"\*+ (crashes|dies|starts again)", now)}
        return {node for node, word in last.items() if word != "starts again"}

    def open_calls(self, now):
        """By client and number: the call's words, such as "PUT a v7"."""
        calls = {}
        for _, node, found in self.matches(r"call (\d+) +(\w+) (.*)", now):
            if calls.pop((node, found[1]), None) is None:
                calls[node, found[1]] = f"{found[2].upper()} {found[3]}".strip()
        return calls

    def durable(self, now):
        """The time of the last commit of each (node, slot). A commit names its lowest and its highest slot."""
        commits = self.matches(r"disk +durable, slots (\d+) to (\d+)", now)
        return {(node, slot): us if slot in (int(found[1]), int(found[2])) else None for us, node, found in commits
                for slot in range(int(found[1]), int(found[2]) + 1)}

    def rounds(self, now):
        """Each (slot, round) that a leader has asked an acceptor to store. A Raft entry bears its own term."""
        asked = self.matches(r"acceptor <- .* (?:accept|append|hand) ballot=(\d+)\S+ slot=(\d+)(?: entry=(\d+))?", now)
        recorded = self.matches(r"acceptor <- .* record slot=(\d+) step=(\d+)", now)
        return ({(int(found[2]), int(number)) for _, _, found in asked for number in (found[1], found[3]) if number} |
                {(int(found[1]), int(found[2]) // 4) for _, _, found in recorded})

    def applied(self, now):
        """Bounds by node: the last slot that its applier has reported, and the last one that it was given."""
        bounds = {}
        pattern = (r"acceptor <- own applier +applied slot=(\d+)|applier +<- own \w+ +chosen slot=(\d+)"
                   r"|\*+ (?:crashes|dies)")
        for _, node, found in self.matches(pattern, now):
            least, most = bounds.get(node, (0, 0))
            reported, given = (int(slot or 0) for slot in found.groups())
            bounds[node] = (max(least, reported), max(most, given)) if "slot=" in found[0] else (0, 0)
        return bounds
