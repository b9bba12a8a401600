"""Fresh seeds of the simulator. The other tiers run fixed ones, so that a run can be repeated."""

import os
import subprocess

import pytest


@pytest.mark.early
@pytest.mark.stage("seeds")
def test_fresh_seeds_pass():
    subprocess.run([os.path.join(os.path.dirname(__file__), "run"), "--nightly", "20000"], check=True)
