"""The page in a browser. No test knows what a seed does: each compares with the transcript, or looks for a seed."""
import contextlib
import functools
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

import pytest

import excerpt
import page
from transcript import Transcript

try:
    from selenium.webdriver import ActionChains, Keys
    from selenium.webdriver.common.by import By
    from selenium.webdriver.support.wait import WebDriverWait
    import browser
except ModuleNotFoundError as missing:
    pytestmark = pytest.mark.skip(f"Python lacks {missing.name}: run tools/deps test")

PROTOCOLS = ("multipaxos", "raft", "chain", "quepaxa")
FIGURE_8 = ("--protocol", "raft", "--fault", "figure_8")
ISOLATE = ("--protocol", "raft", "--fault", "isolate")
SEEDS_SEARCHED = 300
PRESSES_MAX = 12  # from the first caption of a scene to its last
# What a reader sees of each node of a run, taken from the elements.
READ_ROWS = """
    const rows = {};
    for (const row of document.querySelectorAll(`[data-protocol=${arguments[0]}] .names [data-node]`)) {
        const log = row.closest(".stage").querySelector(`.logs [data-node="${row.dataset.node}"]`);
        rows[row.dataset.node] = {role: row.dataset.role, name: row.textContent, text: log.textContent,
            open: log.dataset.open, cells: [...log.querySelectorAll("[data-slot]")].map(cell => cell.title)};
    }
    return rows;
"""
CELL = re.compile(r"\S+, slot (\d+): (\w+), (?:(?:ballot|term|epoch|round) (\d+))?")
SET_ADDRESS = """
    addEventListener("hashchange", () => arguments[1](), {once: true});
    location.hash = arguments[0] + "&visit=" + performance.now();
"""
# The frames follow each other at once, so that their cost does not depend on how often a busy machine paints.
SCROLL = """
    for (let i = 0; i < arguments[0]; i++) {
        document.querySelector(".timeline").dispatchEvent(new WheelEvent("wheel", {deltaX: 10}));
        document.body.getBoundingClientRect();
    }
"""
# The pairs of texts on the time line that cover each other.
OVERLAPS = """
    const texts = [...document.querySelectorAll(".run:not([hidden]) .timeline text")]
        .map(text => [text.firstChild.data, text.getBBox()]);
    return texts.flatMap(([first, a], i) => texts.slice(0, i)
        .filter(([, b]) => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height)
        .map(([second]) => [first, second]));
"""
PAINTED = "requestAnimationFrame(() => requestAnimationFrame(arguments[0]))"


@functools.cache
def events_of(seed):
    return page.simulate([page.SIMULATOR, "--seed", str(seed)])[0]


def some(items, count):
    return items[::max(1, len(items) // count)]


class InBrowser(unittest.TestCase):
    """After each test, the console must be empty, and the browser must have loaded only pages."""

    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="madkv-viewer-"))
        try:
            cls.driver = stack.enter_context(browser.chromium())
        except browser.Missing as why:
            raise unittest.SkipTest(str(why)) from why
        cls.driver.get("about:blank")
        cls.driver.get_log("performance")  # of the browser's own first tab

    def tearDown(self):
        self.assertEqual(self.driver.get_log("browser"), [])
        told = [json.loads(entry["message"])["message"] for entry in self.driver.get_log("performance")]
        urls = {event["params"]["request"]["url"] for event in told if event["method"] == "Network.requestWillBeSent"}
        self.assertEqual({url for url in urls if not url.startswith("data:")}, {f"file://{self.path}"})

    @property
    def path(self):
        return os.path.join(self.directory, "run.html")

    def open(self, *flags, status=0):
        """Writes a page as a user does, and loads it. Returns what the command said."""
        done = subprocess.run([os.path.join(page.TOP, "tests/sim/run"), "1", *flags, "--html", self.path],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        browser.show(self.driver, self.path)
        return done.stdout

    def open_events(self, runs, fragment=""):
        with open(self.path, "w", encoding="utf-8") as file:
            file.write(page.render(runs, *page.choose_range(runs, None, None)))
        browser.show(self.driver, self.path, fragment)

    def text(self, selector):
        script = "return [...document.querySelectorAll(arguments[0])].map(node => node.textContent).join('\\n')"
        return self.driver.execute_script(script, selector)

    def count(self, selector):
        return len(self.driver.find_elements(By.CSS_SELECTOR, selector))

    def now(self):
        return int(re.sub(r"\D", "", self.text("#clock")))

    def go_to(self, now, more=""):
        self.driver.execute_async_script(SET_ADDRESS, f"t={now / page.SECOND:.6f}{more}")
        self.assertEqual(self.now(), now)

    def press(self, *keys):
        """Returns the moment afterwards."""
        ActionChains(self.driver).send_keys(*keys).perform()
        return self.now()

    def wait(self, condition):
        WebDriverWait(self.driver, browser.PATIENCE_S, poll_frequency=0.05).until(lambda _: condition())

    def use_new_tab(self):
        """Until the test ends. The tab gets a process of its own."""
        self.addCleanup(self.driver.switch_to.window, self.driver.current_window_handle)
        self.driver.switch_to.new_window("tab")
        self.addCleanup(self.driver.close)

    def processor_seconds(self, name):
        """Of the tab's process, or of its main thread since the first call."""
        self.driver.execute_cdp_cmd("Performance.enable", {})
        metrics = self.driver.execute_cdp_cmd("Performance.getMetrics", {})["metrics"]
        return next(metric["value"] for metric in metrics if metric["name"] == name)

    def mutant(self, new):
        """A simulator whose Raft has that statement in place of the rule of figure 8."""
        source = page.read("../../../smr/raft/proposer.c")
        rule = "return ballot_equal(p->entry, self->ballot);"
        self.assertIn(rule, source)
        build, program = os.path.join(page.TOP, ".build/rel"), os.path.join(self.directory, "mutant")
        subprocess.run(["gcc", "-D_GNU_SOURCE", "-I", page.TOP, "-x", "c", "-c", "-", "-o", program + ".o"], check=True,
                       input='#line 1 "smr/raft/proposer.c"\n' + source.replace(rule, new), text=True)
        commands = subprocess.check_output(["ninja", "-t", "commands", "tests/sim/madkv-sim"], cwd=build, text=True)
        link = shlex.split(commands.splitlines()[-1])
        output = link.index("-o") + 1
        link[output:output + 1] = [program, program + ".o"]  # the linker prefers it to the library's member
        subprocess.run(link, cwd=build, check=True)
        return program

    def compare(self, protocol, told, now):
        """Holds roles, calls and logs against the transcript. Returns how many slots it has compared."""
        rows = self.driver.execute_script(READ_ROWS, protocol)
        where = f"{protocol} at {now}"
        leaders = told.leaders(now)
        self.assertEqual({node for node, row in rows.items() if row["role"] in ("leader", "head")}, set(leaders), where)
        for node, ballot in leaders.items():
            self.assertRegex(rows[node]["name"], rf"ballot {ballot}|(term|epoch) {ballot.split('.')[0]}(?!\d)", where)
        self.assertEqual({node for node, row in rows.items() if row["role"] == "down"}, told.down(now), where)
        calls = told.open_calls(now)
        self.assertEqual({(node, number) for node, row in rows.items() for number in (row["open"] or "").split()},
                         set(calls), where)
        for (node, _), words in calls.items():
            self.assertIn(words, rows[node]["text"], where)
        return self.compare_logs(rows, told, now)

    def compare_logs(self, rows, told, now):
        durable, rounds, applied = told.durable(now), told.rounds(now), told.applied(now)
        cells = {(node, int(found[1])): found for node, row in rows.items() for found in map(CELL.match, row["cells"])}
        for (node, slot), cell in cells.items():
            least, most = applied.get(node, (0, 0))
            self.assertTrue(slot <= most if cell[2] == "applied" else slot > least, (now, cell[0], least, most))
            if cell[3]:
                self.assertIn((node, slot), durable, (now, cell[0]))
                self.assertIn((slot, int(cell[3])), rounds, (now, cell[0]))
        for (node, slot), when in durable.items():
            if when == now and any(other[0] == node[0] and shown == slot for other, shown in cells):
                self.assertTrue(cells[node, slot][3], f"{node} has stored slot {slot} at {now}")
        return len(cells)


class Page(InBrowser):
    """What the page shows and does."""

    def test_four_protocols_on_one_clock_show_what_their_transcripts_say(self):
        self.open("--protocol", "all", "--fault", "crash_leader")
        self.assertEqual(self.text(".caption h2").split(), ["MultiPaxos", "Raft", "Chain", "QuePaxa"])
        for protocol in PROTOCOLS:
            told = Transcript("--seed", "1", "--protocol", protocol, "--fault", "crash_leader")
            moments = told.times(r"\*+|=+") + some(told.times("disk +durable, slots"), 5) + some(told.times("call"), 4)
            compared = 0
            for now in moments:
                self.go_to(now)
                compared += self.compare(protocol, told, now)
            self.assertGreater(compared, 100)

    def test_keys_and_buttons_step_and_jump(self):
        self.open(*ISOLATE)
        told = Transcript("--seed", "1", *ISOLATE)
        elections, faults = told.times("=+ leads,"), told.times(r"\*+")
        self.assertEqual(self.now(), elections[0])
        self.assertRegex(self.text(".caption p"), r"has votes from 2 of 3 replicas and leads term \d+. smr/proposer/")
        self.assertEqual([self.press("e") for _ in elections], elections[1:] + elections[-1:])
        self.assertEqual(self.press("E"), elections[-2])
        self.assertEqual(self.press(Keys.HOME), 0)
        self.assertEqual([self.press("f") for _ in faults], faults)
        self.driver.find_element(By.CSS_SELECTOR, "[data-action=previous-fault]").click()
        self.assertEqual(self.now(), faults[-2])
        self.go_to(faults[0])
        slow = self.press("s")
        self.assertIn(self.text("#details-title").split(" ", 1)[1], told.open_calls(slow + 50_000).values())
        self.go_to(elections[0])
        steps = [self.press(Keys.RIGHT) for _ in range(12)]
        self.assertEqual(steps, sorted(set(steps)))
        arrivals = {us for us in told.times(r"\w+ +<- s\S+ \w+ +(append|vote)") if elections[0] < us <= steps[-1]}
        self.assertTrue(arrivals and arrivals <= set(steps), (arrivals, steps))
        self.assertEqual([self.press(Keys.LEFT) for _ in range(3)], steps[-2:-5:-1])

    def test_play_pause_zoom_drag_and_theme(self):
        self.open(*ISOLATE)
        start, span = self.now(), self.text("#span")
        self.press(" ")
        self.wait(lambda: self.now() > start)
        paused = self.press(" ")
        self.driver.execute_async_script(PAINTED)
        self.assertEqual(self.now(), paused)
        self.press("-")
        self.assertNotEqual(self.text("#span"), span)
        self.press("+")
        self.assertEqual(self.text("#span"), span)
        timeline = self.driver.find_element(By.CSS_SELECTOR, ".timeline")
        ActionChains(self.driver, duration=0).drag_and_drop_by_offset(timeline, -100, 0).perform()
        self.assertGreater(self.now(), paused)
        colour = "return getComputedStyle(document.body).backgroundColor"
        light = self.driver.execute_script(colour)
        browser.show(self.driver, self.path, scheme="dark")
        self.assertNotEqual(self.driver.execute_script(colour), light)
        self.press("t")
        self.assertEqual(self.driver.execute_script(colour), light)

    def test_heartbeats_are_hidden_at_first_and_the_address_restores_the_view(self):
        self.open(*ISOLATE)
        arrival = Transcript("--seed", "1", *ISOLATE).times(r"acceptor <- s\S+ proposer heartbeat ")[20]
        self.go_to(arrival - 1)
        self.assertNotIn("heartbeat", self.text("#details"))
        self.assertEqual(self.count(".arrows.heartbeat:not([d=''])"), 0)
        self.press("h")
        self.assertIn("heartbeat", self.text("#details"))
        self.assertEqual(self.count(".arrows.heartbeat:not([d=''])"), 1)
        now = self.press("-c")
        seen = self.text("header, #runs, .panels")
        self.wait(lambda: re.search(rf"#t={now / page.SECOND:.6f}.*call=", self.driver.current_url))
        browser.show(self.driver, self.path, "#" + self.driver.current_url.split("#")[1])
        self.assertEqual(self.text("header, #runs, .panels"), seen)
        browser.show(self.driver, self.path, "#t=soon&span=-1&call=%")
        self.assertIn("leads", self.text(".caption p"))

    def test_story_alone_tells_figure_8(self):
        """Without the scene's captions: these sentences follow from the events of any run."""
        self.open_events([page.simulate([page.SIMULATOR, "--seed", "1", *FIGURE_8])[0]])
        told = Transcript("--seed", "1", *FIGURE_8)

        def read_on(pattern):
            """Presses N until the caption has that sentence."""
            while not (found := re.search(pattern, self.text(".caption p"))):
                self.assertNotEqual(self.now(), self.press("n"), f"the story ends without '{pattern}'")
            self.compare("raft", told, self.now())
            return found

        def holders(slot, term):
            return self.count(f".cell.accepted[title*='slot {slot}: accepted, term {term},']")

        slot, old = read_on(r"leaves slots? (\d+).* of term (\d+) unconfirmed, on \S+ and ").groups()
        self.assertEqual(holders(slot, old), 2)
        second = read_on(rf"leaves slots? {slot}\b.* of term (?!{old} )(\d+) unconfirmed")[1]
        self.assertEqual(holders(slot, second), 1)
        copied = read_on(rf"Slot (\d+) of term {old} is on a majority now, but that does not commit it.*smr/raft/")[1]
        self.assertGreaterEqual(holders(copied, old), 3)
        read_on("its log ends in a later term")
        read_on(rf"replaces .* of term {old} in slot {slot} by the entry of term {second}")
        read_on("is the first to be committed under")

    def test_only_raft_drops_slots(self):
        self.open("--protocol", "multipaxos", "--fault", "figure_8")
        self.assertEqual(self.count("body.scene"), 0)
        sentences = self.driver.execute_script("return player.story.map(({text}) => text).join('\\n')")
        self.assertRegex(sentences, r"replaces no-op of ballot \S+ in slot \d+ by the value of ballot")
        self.assertNotRegex(sentences, "drops|term|entry")

    def test_quepaxa_is_told_in_its_own_words(self):
        self.open("--protocol", "quepaxa", "--fault", "isolate")
        sentences = self.driver.execute_script(
            "return player.story.filter(({node}) => node !== 'm0').map(({text}) => text).join('\\n')")
        self.assertRegex(sentences, r"(?s)is cut off.*a hedged call.*without the top priority.*without an election")
        steps = self.driver.execute_script(
            "return player.runs[0].events.filter(event => (event.node || event.from || 'm')[0] === 's')"
            ".map(event => stepSentence(player.runs[0], event)).join('\\n')")
        for words in ("in round 1, phase 2", r"round 1, phase 0 \(priority top\)", "are decided", "highest slot is"):
            self.assertRegex(steps, words)
        self.assertNotRegex(sentences + steps, r"vote|promise|chosen|undefined|NaN|\d{8}")

    def test_scenes_take_few_presses_and_their_labels_do_not_overlap(self):
        for name in page.SCENES:
            self.open("--fault", name)
            command = [page.SIMULATOR, "--seed", "1", "--fault", name]
            captions = [event for run in page.scene_runs(page.simulate(command)[0], command) for event in run
                        if event["event"] == "caption"]
            self.assertLessEqual(len(captions) - 1, PRESSES_MAX)
            for number, caption in enumerate(captions, 1):
                self.assertEqual(self.now(), caption["us"])
                self.assertEqual(self.text(".run:not([hidden]) .caption p"),
                                 f"{number}/{len(captions)} {caption['text']} {caption['source']}")
                self.assertGreater(self.count(".run:not([hidden]) .label"), 0)
                if "◆" in caption["text"]:
                    self.assertGreater(self.count(".run:not([hidden]) .promises:not([d=''])"), 1)
                self.assertEqual(self.driver.execute_script(OVERLAPS), [], (name, number))
                self.press("n")
            self.assertEqual(self.now(), captions[-1]["us"])

    def test_write_lights_up_its_messages_and_its_slot(self):
        self.open("--protocol", "all", "--fault", "crash")
        for protocol in PROTOCOLS:
            told = Transcript("--seed", "1", "--protocol", protocol, "--fault", "crash")
            now, client, found = told.matches(r"call (\d\d) +PUT (\w v\d+)")[0]  # it has a session by then
            self.go_to(now)
            self.driver.execute_script("arguments[0].click()", self.driver.find_element(
                By.CSS_SELECTOR, f"[data-protocol={protocol}] .logs [data-node={client}] button"))
            self.assertEqual(self.text("#details-title"), f"{client} PUT {found[2]}")
            details = self.text("#details li")
            slot = re.findall(r"PUT in slot (\d+) of partition 0: (?!another)", details)[0]
            for message in (rf"{client} → s\S+ PUT", rf"(accept|append|record) {slot}\n",
                            rf"(accepted|appended|recorded) {slot}\n|choose", rf"→ {client} reply: done"):
                self.assertRegex(details, message)
            self.assertEqual(self.count(f"[data-protocol={protocol}] .arrows.lit:not([d=''])"), 1)
            self.driver.execute_script("document.querySelector('#details li:last-child button').click()")
            self.assertGreaterEqual(self.count(f".cell.lit[data-slot='{slot}']"), 2)
            self.press(Keys.ESCAPE)
            self.assertEqual(self.count(".cell.lit"), 0)

    def test_transaction_lights_up_slots_of_two_partitions(self):
        for seed in range(1, SEEDS_SEARCHED):
            events = events_of(seed)
            batches = {event["batch"]: event["commands"] for event in events if event["event"] == "batch"}
            chosen = {(command["op"], command.get("call")): event for event in events if event["event"] == "chosen"
                      for command in batches[event["batch"]]}
            ended = [call for op, call in chosen if op == "DECIDE" and call and ("END", call) in chosen and
                     chosen[op, call]["node"][:2] != chosen["END", call]["node"][:2]]
            if ended and len(events) <= excerpt.EVENTS_MAX:
                break
        else:
            self.fail("no run has a transaction over two partitions")
        self.open_events([events], f"#t={chosen['END', ended[0]]['us'] / page.SECOND}"
                                   f"&call={events[0]['protocol']}.{ended[0]}")
        self.assertRegex(self.text("#details-title"), r"CHECK \S+ \S+")
        self.assertRegex(self.text("#details li"), r"(?s)TRY in slot.*DECIDE in slot.*END in slot")
        lit = self.driver.find_elements(By.CSS_SELECTOR, ".logs .row:has(.cell.lit)")
        self.assertGreaterEqual(len({row.get_attribute("data-node")[:2] for row in lit}), 2)

    def test_failing_seed_opens_at_the_broken_invariant(self):
        said = self.open(*FIGURE_8, "--simulator", self.mutant("return true;"), status=1)
        whole, part, text = re.search(r"FAILED at +(\d+)\.(\d+) (.*)", said).groups()
        self.assertEqual(self.now(), int(whole + part))
        self.assertIn(f"{text} tests/sim/sim_", self.text("#failure:not([hidden])"))
        self.assertIn(text, self.text(".caption p"))
        self.assertRegex(self.text("#failure"), r"fails at s0\.(\d): node \1")

    def test_failed_assertion_opens_at_the_last_event(self):
        self.open(*FIGURE_8, "--simulator", self.mutant("assert(p->slot < 5); return true;"), status=1)
        self.assertRegex(self.text("#failure:not([hidden])"), r"p->slot < 5' failed in line \d+ smr/raft/proposer.c")
        self.assertEqual(self.now(), self.press(Keys.END))

    def test_keys_and_values_stay_text(self):
        key, value = '</script><img src="x">', "<!-- data -->&amp;\0"
        events = page.simulate([page.SIMULATOR, "--seed", "1", *ISOLATE])[0]
        calls = [event for event in events if event["event"] == "call"]
        for call in calls:
            call.update(keys=[key], value=value)
        self.open_events([events], f"#t={calls[40]['us'] / page.SECOND}&call=raft.40")
        for selector in ("#calls", "#story", "#details-title", ".logs"):
            self.assertIn(f"{key} <!-- data -->&amp;\\x00", self.text(selector))
        self.assertEqual(self.count("img"), 0)

    def test_range_shows_the_same_as_the_whole_run(self):
        told = Transcript("--seed", "1", *ISOLATE)
        first, last = told.times(r"\*+")[0] + 100, told.times("=+ leads,")[1] + 100  # amid messages
        moments = (first, (first + last) // 2, last)

        def look():
            for now in moments:
                self.go_to(now)
                yield self.driver.execute_script(READ_ROWS, "raft"), self.text("#details")

        self.open(*ISOLATE)
        self.assertEqual(self.count("#range[hidden]"), 1)
        whole = list(look())
        said = self.open(*ISOLATE, "--from", str(first / page.SECOND), "--to", str(last / page.SECOND))
        self.assertEqual(self.text("#range:not([hidden])"), said.splitlines()[0])
        self.assertEqual(list(look()), whole)
        self.assertEqual((self.press(Keys.HOME), self.press(Keys.END)), (first, last))

    def test_longest_page_opens_and_scrolls(self):
        """Prints the processor time that it takes, and does not judge it: that depends on the machine."""
        runs, seed = [], 0
        while sum(map(len, runs)) <= excerpt.EVENTS_MAX:
            seed += 1
            runs = sorted([*runs, events_of(seed)], key=len)[-3:]
        self.use_new_tab()
        pathlib.Path(self.path).write_text("<p>What the browser needs for any page", encoding="ascii")
        browser.show(self.driver, self.path)
        self.driver.execute_async_script(PAINTED)
        empty = self.processor_seconds("ProcessTime")
        self.use_new_tab()
        self.open_events(runs, "#t=1&span=0.5")
        self.driver.execute_async_script(PAINTED)
        opened, before = self.processor_seconds("ProcessTime") - empty, self.processor_seconds("ThreadTime")
        self.driver.execute_script(SCROLL, 30)
        frame = (self.processor_seconds("ThreadTime") - before) / 30
        print(f"{opened:.2f} s beyond an empty page's {empty:.2f} s, {frame * 1000:.0f} ms a frame ... ", end="")
        self.assertGreater(self.now(), page.SECOND)
        self.assertIn("a page takes 100,000", self.text("#range:not([hidden])"))
