"""The page's steps for Compose, on the file as Compose itself reads it."""

import os
import re
import shlex

from containers.kubernetes_tests import timed_writes
from containers.runtime import FILES, HASTE, Container, Runtime, Spec, call, commands_below
from madkv_redis.resp import Speaker
from lab.checks import hold, require, wait_until
from lab.processes import read
from lab.resident import resident

USER = "4321"


class Compose(Runtime):
    """A secret is a read-only mount of the host's file, and a new volume has the mode of its folder in the image."""

    def __init__(self, place):
        super().__init__(place)
        import yaml  # pylint: disable=import-outside-toplevel  # the first tier lacks it
        self.shell(f"chown -R {USER} keys")
        self.file = yaml.safe_load(call("docker-compose", "--profile=tools", "config", cwd=self.folder,
                                        env={"MADKV_USER": USER}))

    def start(self, name, command=None, more=()):
        service, mounts = self.file["services"][name], ["--dir", "/run/secrets", *more]
        mode, *folders = re.search(r"install -d -m (.*)", read(f"{FILES}/Containerfile"))[1].split()
        for secret in service["secrets"]:
            mounts += ["--ro-bind", self.file["secrets"][secret["source"]]["file"],
                       os.path.join("/run/secrets", secret.get("target", secret["source"]))]
        for volume in service.get("volumes", ()):
            source, target = volume.split(":")[:2] if isinstance(volume, str) else (volume["source"], volume["target"])
            mounts += ["--bind", self.volume(source, int(mode, 8) if target in folders else 0o755), target]
        return Container(self, Spec(service.get("hostname", "3f2a"), command or service["command"],
                                    service["environment"], mounts, service["user"], dns_name=f"{name}.test"))

    def wait_healthy(self, name, container):
        if check := self.file["services"][name].get("healthcheck"):
            wait_until(f"healthy ({name})", lambda: container.execute(*check["test"][1:]).status == 0)
        else:
            container.wait_logged("serving Redis clients")


def test_compose_file_starts_a_cluster_that_is_replaced_container_by_container(place):
    first, admission, upgrade = commands_below("Compose")
    with Compose(place) as compose:
        services = compose.file["services"]
        running = {name: compose.start(name) for name in services if "profiles" not in services[name]}
        for line in first[2:]:
            name, *command = shlex.split(line.removeprefix("docker compose run --rm"))
            compose.start(name, command).finish()
        managers = services["tools"]["environment"]["MADKV_MANAGER_ADDRS"]
        names = re.search(r" in (.*?);", upgrade[1])[1].split()
        require(sorted(names) == sorted(running), f"the page upgrades {names}")
        for name in names:
            compose.wait_healthy(name, running[name])
        compose.start("tools", admission[0].partition(" tools ")[2].split(),
                      ["--bind", f"{compose.folder}/keys", "/keys"]).finish()
        os.environ["MADKV_KEY_FILE"] = f"{compose.folder}/keys/shop.key"
        with resident(managers, place.directory), timed_writes(managers):
            for name in names:
                require(running[name].stop() == 0, f"{name} ended badly")
                running[name] = compose.start(name)
                compose.wait_healthy(name, running[name])
                hold(int(re.search(r"sleep (\d+)", upgrade[1])[1]) / HASTE)
        with Speaker(6379, running["redis"].address) as speaker:
            speaker.call("AUTH", read(f"{compose.folder}/keys/redis.password").strip())
            require(speaker.call("GET", "fruit") == b"apple", "the first write is lost")
