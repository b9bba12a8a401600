"""One test for each mutant. tests/mutants/run does the work, and passes its flags in MADKV_MUTANTS.

Without that variable the simulator begins at MADKV_SEED or at 1, so that a run can be repeated.
"""

import os
import shlex

import pytest

from harness import SEED, module_of

workshop = module_of("tests/mutants/run")
GIVEN, MUTANTS = workshop.parse(shlex.split(os.environ.get("MADKV_MUTANTS", f"--seed {SEED}")))
KILLERS = sorted({killer for mutant in MUTANTS for killer in workshop.killers_of(mutant)})

pytestmark = pytest.mark.stage("mutants")


@pytest.mark.stage("style")
def test_mutants_fit_the_code():
    assert not list(filter(None, map(workshop.misfit, MUTANTS)))


@pytest.mark.parametrize("killer", KILLERS)
def test_killer_passes_without_a_mutant(killer):
    """Otherwise it would notice any mutant."""
    assert workshop.sound(killer) is None


def name_of(mutant):
    """Begins with its first killer, by which tests/budget.txt divides the mutants into parts."""
    killer = workshop.killers_of(mutant)[0]
    return f"{'simulator' if killer in workshop.PROFILES else killer}: {mutant[0]}"


@pytest.mark.parametrize("mutant", MUTANTS, ids=name_of)
def test_mutant_is_noticed(mutant):
    print(workshop.judge(mutant, GIVEN))
