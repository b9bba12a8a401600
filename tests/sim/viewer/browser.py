"""Headless Chromium, for the tests and for the picture in smr/README.md."""
import contextlib
import os
import pathlib
import shutil
import tempfile
from collections.abc import Iterator

from selenium import webdriver
from selenium.webdriver.chrome.service import Service

# Chromium's own traffic is switched off, and it resolves no name: a page must work without a network.
FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--host-resolver-rules=MAP * ~NOTFOUND",
         "--disable-dev-shm-usage", "--hide-scrollbars")
PATIENCE_S = 120  # only ends a test that hangs


class Missing(Exception):
    """Chromium or its driver is not installed."""


def find(*names: str) -> str:
    for path in filter(None, map(shutil.which, names)):
        return path
    raise Missing(f"{names[0]} is missing: run tools/deps test")


@contextlib.contextmanager
def chromium() -> Iterator[webdriver.Chrome]:
    """A browser with a new profile, which logs its console and its requests."""
    options = webdriver.ChromeOptions()
    options.binary_location = find("chromium", "chromium-browser")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
    with tempfile.TemporaryDirectory(prefix="madkv-chromium-", ignore_cleanup_errors=True) as profile:
        for flag in (*FLAGS, f"--user-data-dir={profile}", *(["--no-sandbox"] if os.geteuid() == 0 else [])):
            options.add_argument(flag)
        with webdriver.Chrome(service=Service(find("chromedriver")), options=options) as driver:
            driver.set_script_timeout(PATIENCE_S)
            yield driver


def show(driver: webdriver.Chrome, path: str, fragment: str = "", scheme: str = "light",
         size: tuple[int, int] = (1400, 900)) -> None:
    """Loads a page afresh, in a window of that size on a system with that colour scheme."""
    driver.get("about:blank")
    driver.execute_cdp_cmd("Emulation.setEmulatedMedia",
                           {"features": [{"name": "prefers-color-scheme", "value": scheme}]})
    driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                           {"width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False})
    driver.get(pathlib.Path(path).absolute().as_uri() + fragment)
