"""The tests of madkv-redis, and the programs with Redis client libraries that they run."""

import os
import shutil

from harness import EXIT_OK, TOOL_TIMEOUT_S, Skip
from lab.processes import execute

HERE = os.path.dirname(os.path.abspath(__file__))
NPM_VERSIONS = {
    "ioredis": "5.11.1", "redis": "5.12.4", "redlock": "4.2.0", "redis-semaphore": "5.8.0",
    "rate-limiter-flexible": "11.6.2", "rate-limit-redis": "6.0.1", "express-rate-limit": "8.7.5", "keyv": "5.6.0",
    "@keyv/redis": "5.1.6", "unstorage": "1.17.6", "bullmq": "6.7.6", "bull": "4.16.5", "bee-queue": "2.0.0",
    "node-resque": "9.7.1", "socket.io": "4.8.4", "@socket.io/redis-adapter": "8.3.0",
}
NPM_BEFORE = "2026-12-01"  # pins the packages that those depend on: npm ignores later releases


def install_from_npm(place, packages):
    """Installs ioredis, node-redis and these, for scripts below the test's directory."""
    if shutil.which("node") is None or shutil.which("npm") is None:
        raise Skip("there is no node or no npm")
    done = execute(["npm", "install", "--prefix", place.directory, f"--before={NPM_BEFORE}", "--prefer-offline",
                    "--ignore-scripts", "--omit=optional", "--no-audit", "--no-fund", "--fetch-retry-mintimeout=500",
                    *(f"{name}@{NPM_VERSIONS[name]}" for name in ("ioredis", "redis", *packages))],
                   timeout=TOOL_TIMEOUT_S)
    if done.status != EXIT_OK:
        raise Skip(f"npm cannot install the packages: {done.stderr.strip()[:300]}")
