"""The tests of madkv-redis, and the programs with Redis client libraries that they run."""

import os
import shutil

from harness import EXIT_OK, TOOL_TIMEOUT_S, Skip
from lab.processes import execute

HERE = os.path.dirname(os.path.abspath(__file__))
NODE_OLDEST = 26
NPM_VERSIONS = {
    "ioredis": "6.2.0", "redis": "6.4.0", "redlock": "4.2.0", "redis-semaphore": "6.0.0",
    "rate-limiter-flexible": "11.10.0", "rate-limit-redis": "6.0.2", "express-rate-limit": "8.7.6", "keyv": "6.3.0",
    "@keyv/redis": "6.3.0", "unstorage": "1.17.6", "bullmq": "6.9.14", "bull": "4.16.5", "bee-queue": "2.0.0",
    "node-resque": "9.8.0", "socket.io": "4.8.4", "@socket.io/redis-adapter": "8.3.0",
}
OLDER_PEERS = {"unstorage": {"ioredis": "5.11.1"}}  # npm refuses these packages beside the newest release
NPM_BEFORE = "2027-01-08"  # pins the packages that those depend on: npm ignores later releases


def install_from_npm(place, packages):
    """Installs ioredis, node-redis and these, for scripts below the test's directory."""
    if shutil.which("node") is None or shutil.which("npm") is None:
        raise Skip("there is no node or no npm")
    version = execute(["node", "--print", "process.versions.node"]).stdout.strip()
    if int(version.partition(".")[0]) < NODE_OLDEST:
        raise Skip(f"found Node.js {version}; expected {NODE_OLDEST} or newer")
    versions = dict(NPM_VERSIONS)
    for name in packages:
        versions.update(OLDER_PEERS.get(name, {}))
    done = execute(["npm", "install", "--prefix", place.directory, f"--before={NPM_BEFORE}", "--prefer-offline",
                    "--ignore-scripts", "--omit=optional", "--no-audit", "--no-fund", "--fetch-retry-mintimeout=500",
                    *(f"{name}@{versions[name]}" for name in ("ioredis", "redis", *packages))],
                   timeout=TOOL_TIMEOUT_S)
    if done.status != EXIT_OK:
        raise Skip(f"npm cannot install the packages: {done.stderr.strip()[:300]}")
