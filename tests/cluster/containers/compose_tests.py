"""The page's steps for Compose, on the file as Compose itself reads it."""

import contextlib
import glob
import os
import re

from containers.kubernetes_tests import follow_and_restore, rotate, timed_writes
from containers.page_blocks import FILES, blocks_below
from containers.runtime import USER, Container, Refused, Runtime, Spec, call
from harness import EXIT_IDENTITY, TOOL_TIMEOUT_S
from madkv_http.web import Web
from madkv_redis.resp import Speaker
from lab.checks import at_once, require, wait_until
from lab.processes import read
from lab.resident import resident

MANAGERS = "m-0:3666,m-1:3666,m-2:3666"


class Compose(Runtime):
    """A secret is a read-only mount of the host's file, and a new volume has the mode of its folder in the image."""

    def __init__(self, place):
        self.running, self.started_as, self._file, self._sources = {}, {}, {}, None
        super().__init__(place)

    def _read_files(self):
        import yaml  # pylint: disable=import-outside-toplevel  # the first tier lacks it
        if (sources := read(f"{self.folder}/.env") + read(f"{self.folder}/compose.yaml")) != self._sources:
            text = call("docker-compose", "--profile=tools", "--profile=http", "--profile=follow", "config",
                        cwd=self.folder)
            self._file, self._sources = yaml.safe_load(text.replace("$$", "$")), sources
        call("chown", USER, *(path for name in ("keys", "keys/*", "disk/*")
                              for path in glob.glob(f"{self.folder}/{name}")))

    def _start(self, name, command=None, more=()):
        service, mounts = self._file["services"][name], ["--dir", "/run/secrets"]
        if service["image"] == "madkv:wrong":
            raise Refused("the image has no such program")
        mode, *folders = re.search(r"install -d -m (.*)", read(f"{FILES}/Containerfile"))[1].split()
        for secret in service["secrets"]:
            mounts += ["--ro-bind", self._file["secrets"][secret["source"]]["file"],
                       os.path.join("/run/secrets", secret.get("target", secret["source"]))]
        for volume in (*service.get("volumes", ()), *more):
            source, target = volume.split(":")[:2] if isinstance(volume, str) else (volume["source"], volume["target"])
            if not os.path.isabs(source):
                source = self.volume(source, int(mode, 8) if target in folders else 0o755)
            mounts += ["--bind", source, target]
        return Container(self, Spec(service.get("hostname", "3f2a"), command or service["command"],
                                    service["environment"], mounts, service["user"],
                                    dns_name="" if command else f"{name}.test"))

    def _stop(self, name):
        """A follower ends by itself once a new cluster has the addresses, as in a restore."""
        if name in self.running:
            status = self.running.pop(name).stop()
            require(status == 0 or (name, status) == ("follow", EXIT_IDENTITY), f"{name} ended with {status}")

    def _up(self, name, flags):
        service = self._file["services"][name]
        if "--force-recreate" in flags or self.started_as.get(name) != service:
            self._stop(name)
        if name not in self.running:
            self.running[name], self.started_as[name] = self._start(name), service

    def wait_healthy(self, name):
        check = self.started_as[name].get("healthcheck", {"test": ["CMD", "true"]})["test"][1:]
        wait_until(f"healthy ({name})", lambda: self.running[name].execute(*check).status == 0)

    def _run(self, words):
        more, (name, *command) = ([words[1]], words[2:]) if words[0] == "-v" else ([], words)
        container = self._start(name, command, more)
        container.process.wait(TOOL_TIMEOUT_S)
        return container.stop(), container.log().encode(), b""

    def docker(self, words, _given):
        if words[0] != "compose":
            return super().docker(words, _given)
        self._read_files()
        active = {None, *"".join(re.findall(r"COMPOSE_PROFILES=(.*)", read(f"{self.folder}/.env"))).split(",")}
        services = [name for name, service in self._file["services"].items()
                    if service.get("profiles", [None])[0] in active]
        names = [word for word in words[2:] if not word.startswith("-")] or services
        match words[1:]:
            case ["config", "--services"]:
                return 0, "\n".join(services).encode(), b""
            case ["exec", "-T", name, *command]:
                return self.running[name].answer(command) if name in self.running else (1, b"", b"not running")
            case ["run", "--rm", *rest]:
                return self._run(rest)
            case ["rm", "--stop", "--force", *_]:
                at_once(self._stop, names)
            case ["up", "-d", *flags]:
                for name in names:
                    self._up(name, flags)
                for name in names if "--wait" in flags else ():
                    self.wait_healthy(name)
            case _:
                require(False, f"the test does not know docker {words}")
        return None


@contextlib.contextmanager
def started(place):
    """Its first image is wrong."""
    with Compose(place) as compose:
        compose.shell(blocks_below("Compose")[0].replace("madkv:1", "madkv:wrong"), fails=True)
        compose.shell("sed -i s/madkv:wrong/madkv:1/ .env")
        compose.follow("Compose")
        at_once(compose.wait_healthy, compose.running)
        os.environ["MADKV_KEY_FILE"] = f"{compose.folder}/keys/shop.key"
        yield compose
        compose.wait_healthy("redis")
        with Speaker(6379, compose.running["redis"].address) as speaker:
            speaker.call("AUTH", read(f"{compose.folder}/keys/redis.password").strip())
            require(speaker.call("GET", "fruit") == b"apple", "the first write is lost")


def test_compose_file_starts_a_cluster_that_is_replaced_container_by_container(place):
    """The first try stops at a wrong image. The first steps, in a later shell, do not undo the upgrade."""
    (upgrade,) = blocks_below("Upgrading the containers")
    with started(place) as compose, resident(MANAGERS, place.directory), timed_writes(MANAGERS):
        compose.shell(upgrade.replace("madkv:2", "madkv:wrong").replace("./restart", "./restart m-1"), fails=True)
        compose.shell(upgrade)
        compose.shell(blocks_below("Compose")[0])
        require({service["image"] for service in compose.started_as.values()} == {"madkv:2"}, "an old image runs")


def test_containers_get_a_new_key_a_larger_disk_and_a_backup_from_before(place):
    backup, restore = blocks_below("Backing up and restoring the containers")
    with started(place) as compose:
        backups = re.findall(r"^\d\S*Z$", compose.twice(backup), re.M)
        require(len(backups) == 2, f"two runs have made {backups}")
        compose.follow("HTTP clients")
        rotate(compose, "Rotating the containers' key", MANAGERS)
        with Web(f"{compose.running['http'].address}:3680") as web:
            token = read(f"{compose.folder}/keys/http.token").strip()
            require(web.call("GET", "/v1/keys/fruit", Authorization=f"Bearer {token}").body == b"apple",
                    "HTTP is not served")
        with Web(f"{compose.running['http'].address}:8500", False) as web:
            require(web.call("PUT", "/v1/kv/fruit", X_Consul_Token=token).done(), "Consul's routes are not served")
        with timed_writes(MANAGERS):
            compose.follow("Moving to a larger disk")
            require(all(os.listdir(f"{compose.folder}/disk/s0-{number}") for number in range(3)), "the disk is unused")
            compose.shell(restore, fails=True)
        compose.shell("docker compose run --rm tools madkv-client put fruit rotten")
        compose.twice(f"BACKUP={backups[0]}\n{restore}")


def test_follower_in_a_container_restores_a_moment_and_follows_the_new_cluster(place):
    with started(place) as compose:
        compose.follow("HTTP clients")
        follow_and_restore(compose, "Following the containers", "docker compose run --rm tools ",
                           blocks_below("Backing up and restoring the containers")[1])
        require({"http", "follow"} <= compose.running.keys(), "one profile has replaced the other")
