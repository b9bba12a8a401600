"""A search among fresh seeds of the simulator. All three tiers run fixed ones, so that a run can be repeated."""

import os
import subprocess

import pytest


@pytest.mark.stage("seeds")
def test_fresh_seeds_pass():
    subprocess.run([os.path.join(os.path.dirname(__file__), "run"), "--nightly", "30m"], check=True)
