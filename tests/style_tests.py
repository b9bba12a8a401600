"""One test for each rule of tests/style."""

import pytest

from harness import module_of

RULES = {name: rule for name, rule in vars(module_of("tests/style")).items() if name.startswith("rule_")}


@pytest.mark.stage("style")
@pytest.mark.parametrize("name", RULES)
def test_style(name):
    if broken := list(RULES[name]()):
        pytest.fail("\n".join([RULES[name].__doc__, *broken]), pytrace=False)
