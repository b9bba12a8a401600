"""Builds the wheel that pyproject.toml describes: the package madkv, with libmadkv.so.0 beside its modules.

meson builds the library from the tree around this folder, in a temporary directory.
"""

import os
import shutil
import subprocess
import sys
import tempfile

import setuptools  # type: ignore[import]
from setuptools.command.build_ext import build_ext  # type: ignore[import]

try:
    from setuptools.command.bdist_wheel import bdist_wheel  # type: ignore[import]
except ImportError:  # before setuptools 70.1
    from wheel.bdist_wheel import bdist_wheel  # type: ignore[import]

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(HERE)
LIBRARY = "libmadkv.so.0"


def meson(*words: str) -> None:
    """Ends the build with advice if meson fails."""
    env = {**os.environ, "PYTHONPATH": ""}  # pip's would hide the system's modules, meson's own among them
    if shutil.which("meson") is None or subprocess.run(["meson", *words], env=env, check=False).returncode != 0:
        sys.exit("madkv: cannot build the library; `tools/deps python` in MadKV's tree installs what that needs")


def version() -> str:
    """That of the tree. pip takes no + at the end, which marks edited sources."""
    told = subprocess.check_output([sys.executable, os.path.join(TOP, "tools", "version")], text=True).strip()
    return told[:-1] + ".edited" if told.endswith("+") else told


class BuildPackage(build_ext):  # type: ignore[misc]
    """Lays the package out as `meson install` does, and adds the library."""

    def run(self) -> None:
        if self.inplace or getattr(self, "editable_mode", False):
            sys.exit("madkv: given an editable installation, expected a plain one; in the tree, use PYTHONPATH=client")
        build, package = self.build_temp, os.path.join(self.build_lib, "madkv")
        meson("setup", "--buildtype=release", build, TOP)
        meson("compile", "-C", build, "client/madkv:shared_library")
        shutil.copytree(os.path.join(HERE, "madkv"), package, ignore=shutil.ignore_patterns("__pycache__"))
        shutil.copyfile(os.path.join(build, "client", LIBRARY), os.path.join(package, LIBRARY))
        shutil.copyfile(os.path.join(TOP, "LICENSE"), os.path.join(package, "LICENSE"))


class Wheel(bdist_wheel):  # type: ignore[misc]
    """The library does not link to Python, so one wheel serves every Python 3 on this kind of machine."""

    def get_tag(self) -> tuple[str, str, str]:
        return "py3", "none", super().get_tag()[2]


if not os.path.exists(os.path.join(TOP, "wire")):
    sys.exit("madkv: given the folder client alone, expected MadKV's whole source tree around it")
with tempfile.TemporaryDirectory() as scratch:
    setuptools.setup(version=version(), license="MIT", packages=[], py_modules=[],
                     ext_modules=[setuptools.Extension("madkv", [])],
                     cmdclass={"build_ext": BuildPackage, "bdist_wheel": Wheel},
                     options={"build": {"build_base": scratch}, "egg_info": {"egg_base": scratch}})
