#!/usr/bin/env python3
"""The compiler refuses a line in the table of effects until wire_effect_apply has a case for it."""

import os
import pathlib
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[3]
FIRST_LINE, FIRST_CASE = "    X(GET, ", "    case WIRE_EFFECT_GET:"


def compile_with_trial(case: str) -> subprocess.CompletedProcess[str]:
    """Compiles without any flag for warnings, as a build may do."""
    with tempfile.TemporaryDirectory() as folder:
        os.makedirs(f"{folder}/wire/kv")
        for name, old, new in (("effect.h", FIRST_LINE, "X(TRIAL, true, true, false, false, false, 0)"),
                               ("effect.c", FIRST_CASE, case)):
            text = (TOP / "wire/kv" / name).read_text(encoding="utf-8")
            pathlib.Path(folder, "wire/kv", name).write_text(text.replace(old, new + old), encoding="utf-8")
        return subprocess.run(["cc", "-std=c23", "-fsyntax-only", "-I", folder, "-I", TOP, "wire/kv/effect.c"],
                              cwd=folder, capture_output=True, text=True, check=False)


class EffectTable(unittest.TestCase):
    """A trial effect gets a line."""

    def test_effect_without_a_case_does_not_compile(self) -> None:
        done = compile_with_trial("")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("WIRE_EFFECT_TRIAL", done.stderr)

    def test_effect_with_a_case_compiles(self) -> None:
        done = compile_with_trial("case WIRE_EFFECT_TRIAL:")
        self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main()
