"""The builds that later steps need. They come first, so that no cluster runs beside a compiler."""

import os

import pytest

import debian_machines
import releases
from harness import need_build
from package_tests import built_packages, packages_locked
from lab import cluster as local
from lab.processes import read

FUZZERS = [f"tests/fuzz/fuzz-{name}" for name in ("decoders", "replay", "lines", "handshake", "consul")]

pytestmark = pytest.mark.step("builds")


def need_fuzzers():
    need_build("clang", ["build.ninja"])
    if FUZZERS[0] not in read(os.path.join(local.build_directory("clang"), "meson-info", "intro-targets.json")):
        pytest.skip("this clang has no libFuzzer: run tools/deps test")
    need_build("clang", FUZZERS)


@pytest.mark.parametrize("kind", [pytest.param(kind, marks=pytest.mark.stage(kind))
                                  for kind in ("asan", "tsan", "clang", "arm64")])
def test_tree_compiles(kind):
    need_build(kind)


@pytest.mark.stage("fuzz")
def test_fuzzers_compile():
    need_fuzzers()


@pytest.mark.stage("cluster")
@pytest.mark.parametrize("release", releases.ALL)
def test_release_compiles(release):
    releases.programs(release)


@pytest.mark.stage("cluster")
def test_packages_compile():
    with packages_locked():
        assert built_packages()


@pytest.mark.stage("cluster")
def test_debian_image_and_released_package_are_built():
    """For the tests under real systemd."""
    with packages_locked():
        debian_machines.prepare()
    for release in (releases.FORMAT_11, releases.NEWEST):
        debian_machines.released_package(release)
