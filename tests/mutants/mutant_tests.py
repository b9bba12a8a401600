"""One test for each mutant. tests/mutants/run does the work, and passes its flags in MADKV_MUTANTS."""

import os
import shlex

import pytest

from harness import module_of

workshop = module_of("tests/mutants/run")
GIVEN, MUTANTS = workshop.parse(shlex.split(os.environ.get("MADKV_MUTANTS", "")))
KILLERS = sorted({killer for mutant in MUTANTS for killer in workshop.killers_of(mutant)})

pytestmark = pytest.mark.stage("mutants")


@pytest.mark.stage("style")
def test_mutants_fit_the_code():
    assert not list(filter(None, map(workshop.misfit, MUTANTS)))


@pytest.mark.parametrize("killer", KILLERS)
def test_killer_passes_without_a_mutant(killer):
    """Otherwise it would notice any mutant."""
    assert workshop.sound(killer) is None


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant[0])
def test_mutant_is_noticed(mutant):
    print(workshop.judge(mutant, GIVEN))
