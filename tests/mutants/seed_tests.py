"""No mutant depends on a seed, and no feature of the simulator on another."""

import subprocess

import pytest

from harness import module_of

workshop = module_of("tests/mutants/run")
TABLE = "static const struct feature features[] = {\n"
# The life sets this field again later, so the feature does nothing.
DUMMY = ("dummy feature", "tests/sim/sim_features.c", TABLE, TABLE + 'FIELD("dummy", weather.upgrades, 500, ON, ""),\n')
OBVIOUS = "reported values ignored"


def printed(program, *flags):
    """Leaves out the dummy, and the last line, which has the speed."""
    said = subprocess.run([program, "--quiet", *flags], stdout=subprocess.PIPE, check=True).stdout
    return said.replace(b"has dummy: \n", b"").splitlines()[:-1]


def test_new_feature_changes_no_other_draw():
    flags = ("--seeds", "6", "--scenario", "mixture", "--features", "--verbose")
    with workshop.compiled(DUMMY) as linked:
        program, _ = linked("simulator")
        printed(program, "--always", "dummy", "--seed", "1")  # it knows the name
        is_same = printed(program, *flags) == printed(workshop.program_of("simulator")[0], *flags)
    assert is_same, "the transcripts differ"


def test_seed_that_fails_without_the_mutant_is_no_kill(monkeypatch):
    given, (mutant,) = workshop.parse(["--only", OBVIOUS, "--seed", "1", "--seeds", "40"])
    with workshop.compiled(mutant) as linked:
        program, _ = linked("simulator")
        assert workshop.run_seeds("short reigns", program, given) is not None
        monkeypatch.setattr(workshop, "program_of", lambda _: (program, {}))
        with pytest.raises(AssertionError, match="^just sim .* fails without the mutant"):
            workshop.run_seeds("short reigns", program, given)


@pytest.mark.stage("style")
def test_each_profile_is_used():
    killers = {name for mutant in workshop.every_mutant() for name in workshop.killers_of(mutant)}
    assert not set(workshop.PROFILES) - killers


def test_each_profile_runs():
    assert not list(filter(None, map(workshop.sound, workshop.PROFILES)))
