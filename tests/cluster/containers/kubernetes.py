"""Carries out the page's kubectl commands on the real manifests, as Kubernetes would.

It is stricter in one way: no container is restarted, so one that ends or fails its liveness probe fails the test.
The assumed behaviours, by their pages in Kubernetes' documentation:

    StatefulSets            Pods are NAME-0 and so on, with claims TEMPLATE-POD that outlive them. `Parallel` starts all
                            at once. An update replaces them from the highest down, each after the last is ready.
                            A claim gets the selector's labels.
                            Claim templates cannot change, and a new StatefulSet adopts orphaned pods.
    Jobs                    A finished job keeps its name.
    DNS for Services        A pod is HOST.SERVICE.NAMESPACE.svc.cluster.local; an unready one only with
    and Pods                publishNotReadyAddresses. Pods search three domains, with ndots:5.
    Volumes; Secrets        A Secret is a read-only tmpfs, whose files follow a change of the Secret.
    Security context        fsGroup owns the volumes, and is a further group of the process.
    Dependent variables     $(NAME) in commands and later variables is replaced, and $$ is a dollar.
    Pod lifecycle           preStop runs first, and then process 1 gets SIGTERM.
"""

import json
import os
import re
import shutil
import signal
import socket
import time

from containers.runtime import HASTE, Container, Refused, Runtime, Spec, call, get
from lab.checks import at_once, require, wait_until
from lab.processes import read, write

NAMESPACE = "shop"
DOMAIN = f"{NAMESPACE}.svc.cluster.local"
DNS_CACHE_S = 30


def expand(text, env):
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: env[found[1]] if found[1] else "$", text)


def selects(selector, item):
    """A label without a value selects any value."""
    labels = item["metadata"].get("labels", {})
    return all(name in labels and value in ("", labels[name]) for name, value in selector.items())


class Pod(Container):
    """`owner`: the spec of its StatefulSet, Deployment or Job."""

    def __init__(self, cluster, name, owner):
        self.runtime, self.template, self.secrets = cluster, owner["template"], []
        self.container, = self.template["spec"]["containers"]
        self._group = self.template["spec"]["securityContext"]["fsGroup"]
        volumes = {volume["name"]: self._mount(volume) for volume in self.template["spec"]["volumes"]}
        for claim in owner.get("volumeClaimTemplates", ()):
            called = f"{claim['metadata']['name']}-{name}"
            labels = {**claim["metadata"].get("labels", {}), **owner["selector"]["matchLabels"]}
            cluster.objects.setdefault(("persistentvolumeclaim", called), {**claim, "metadata": {"labels": labels}})
            volumes[claim["metadata"]["name"]] = self._mount({"persistentVolumeClaim": {"claimName": called}})
        mounts = [word for at in self.container["volumeMounts"] for word in (*volumes[at["name"]], at["mountPath"])]
        env = self._environment()
        command = [expand(word, env) for word in self.container["command"] + self.container.get("args", [])]
        if self.container["image"].endswith(":wrong"):
            command = ["sleep", "infinity"]
        self.write_secrets()
        super().__init__(cluster, Spec(self.template["spec"].get("hostname", name), command, env, mounts,
                                       group=self._group, dns_name=self._dns_name(name, owner.get("serviceName"))))
        self._started = time.monotonic()

    def _dns_name(self, name, service_name):
        service = self.runtime.objects.get(("service", service_name), {}).get("spec", {})
        is_published = service.get("clusterIP") == "None" and service.get("publishNotReadyAddresses")
        return f"{name}.{service_name}.{DOMAIN}" if is_published and selects(service["selector"], self.template) else ""

    def _environment(self):
        env = {}
        for source in self.container["envFrom"]:
            env.update(self.runtime.objects["configmap", source["configMapRef"]["name"]]["data"])
        for item in self.container.get("env", ()):
            env[item["name"]] = (expand(item["value"], env) if "value" in item else
                                 {"metadata.namespace": NAMESPACE}[item["valueFrom"]["fieldRef"]["fieldPath"]])
        return env

    def _mount(self, volume):
        if claim := volume.get("persistentVolumeClaim"):
            require(("persistentvolumeclaim", claim["claimName"]) in self.runtime.objects, f"there is no {claim}")
            return "--bind", self.runtime.volume(claim["claimName"], 0o2775, self._group)
        path = self.runtime.memory()
        if "secret" in volume:
            self.secrets.append((path, volume["secret"]))
        return "--ro-bind" if "secret" in volume else "--bind", path

    def write_secrets(self):
        """The files are links through ..data, which one rename replaces."""
        for top, secret in self.secrets:
            version = f"..{next(self.runtime.numbers)}"
            os.mkdir(f"{top}/{version}")
            for item in secret["items"]:
                path = f"{top}/{version}/{item['path']}"
                write(path, self.runtime.secrets[secret["secretName"]][item["key"]])
                os.chown(path, 0, self._group)
                os.chmod(path, secret["defaultMode"])
                if not os.path.islink(f"{top}/{item['path']}"):
                    os.symlink(f"..data/{item['path']}", f"{top}/{item['path']}")
            os.symlink(version, f"{top}/..next")
            os.rename(f"{top}/..next", f"{top}/..data")

    def ask(self, kind):
        """The status and the text of a probe. A pod passes one that it does not have."""
        self.require_runs()
        probe = self.container.get(f"{kind}Probe", {})
        if "exec" in probe:
            return 200 if self.execute(*probe["exec"]["command"]).status == 0 else 0, ""
        if "tcpSocket" in probe:
            with socket.socket() as link:
                return 0 if link.connect_ex((self.address, probe["tcpSocket"]["port"])) else 200, ""
        return get(self.address, probe["httpGet"]["port"], probe["httpGet"]["path"]) if probe else (200, "")

    def wait_ready(self):
        delay_s = self.container.get("readinessProbe", {}).get("initialDelaySeconds", 0) / HASTE

        def is_ready():
            status, text = self.ask("liveness")
            require(status in (0, 200), f"{self.spec.hostname} is not live: {text}")
            is_due = time.monotonic() >= self._started + delay_s
            return is_due and self.ask("startup")[0] == self.ask("readiness")[0] == 200
        wait_until(f"ready ({self.spec.hostname})", is_ready, 90 + delay_s)

    def delete(self):
        if hook := self.container.get("lifecycle"):
            self.execute(*hook["preStop"]["exec"]["command"]).succeeded()
        if self.spec.command[0].startswith("madkv-") or self.container["name"] == "follow":
            require(self.stop() == 0, f"{self.spec.hostname} ended badly: {self.log()}")
        self.stop(signal.SIGKILL)


class Kubernetes(Runtime):
    """One namespace. `objects` has the applied ones by kind and name."""

    def __init__(self, place):
        super().__init__(place, f"{DOMAIN} svc.cluster.local cluster.local", DNS_CACHE_S / HASTE)
        self.objects, self.secrets, self.pods = {}, {}, {}
        self.is_bootstrapped = False

    @property
    def managers(self):
        return self.objects["configmap", "madkv"]["data"]["MADKV_MANAGER_ADDRS"]

    def nodes(self):
        return [pod for pod in self.pods.values() if pod.spec.dns_name]

    def _pods_of(self, name):
        return sorted(pod for pod in list(self.pods) if pod.rpartition("-")[0] == name)

    def _reconcile(self, key):
        """A Deployment's pods are replaced like those of a StatefulSet."""
        kind, name = key
        owner = self.objects[key]["spec"]
        for surplus in self._pods_of(name)[owner["replicas"]:]:
            self.pods.pop(surplus).delete()
        for pod in (f"{name}-{number}" for number in range(owner["replicas"])):
            if pod not in self.pods:
                self.pods[pod] = Pod(self, pod, owner)
                if kind == "statefulset" and owner.get("podManagementPolicy") != "Parallel":
                    self.pods[pod].wait_ready()
        is_rolling = any(self.pods[pod].template != owner["template"] for pod in self._pods_of(name))
        for pod in reversed(self._pods_of(name)):
            if self.pods[pod].template != owner["template"]:
                self.pods[pod].delete()
                self.pods[pod] = Pod(self, pod, owner)
            if not self.is_bootstrapped and kind == "statefulset":
                break   # that pod cannot get ready
            if self.is_bootstrapped and is_rolling:
                self.pods[pod].wait_ready()

    def reconcile(self):
        at_once(self._reconcile, [key for key in self.objects if key[0] in ("statefulset", "deployment")])

    def _apply(self, folder):
        import yaml  # pylint: disable=import-outside-toplevel  # the first tier lacks it
        for item in yaml.safe_load_all(call("kubectl", "kustomize", folder, cwd=self.folder)):
            key = item["kind"].lower(), item["metadata"]["name"]
            old, new = (one.get("spec", {}).get("volumeClaimTemplates") for one in (self.objects.get(key, item), item))
            if old != new:
                raise Refused(f"{key}: updates to that field are forbidden")
            self.objects[key] = item

    def _put_secret(self, name, source):
        key, _, path = source.rpartition("=")
        path = f"{self.folder}/{path}"
        self.secrets[name] = {key: read(path)} if key else {file: read(f"{path}/{file}") for file in os.listdir(path)}
        for pod in self.pods.values():
            pod.write_secrets()

    def _find(self, target, flags):
        """Returns the kinds and names of the objects that a command means."""
        kind, _, only = target.replace("pvc", "persistentvolumeclaim").partition("/")
        selector = dict([flags["selector"].partition("=")[::2]]) if "selector" in flags else {}
        known = {**self.objects, **{("pod", name): pod.template for name, pod in self.pods.items()}}
        found = [key for key, item in known.items()
                 if key[0] == kind and only in ("", key[1]) and selects(selector, item)]
        if only and not found and "ignore-not-found" not in flags:
            raise Refused(f"{target} not found")
        return found

    def _create(self, words, flags):
        kind, name = words[0], words[-1]
        if "dry-run" in flags:
            return 0, json.dumps([name, flags["from-file"]]).encode(), b""
        if (kind, name) in self.objects:
            raise Refused(f"{kind}/{name} already exists")
        self.objects[kind, name] = {"metadata": {}}
        if kind == "secret":
            return self._put_secret(name, flags["from-file"])
        job = self.objects[tuple(flags["from"].split("/"))]["spec"]["jobTemplate"]["spec"]
        job["template"].setdefault("metadata", {})
        self.pods[f"{name}-0"] = Pod(self, name, job)
        return None

    def _delete(self, key, flags):
        kind, name = key
        if kind == "pod":
            self.pods.pop(name).delete()
            return
        del self.objects[key]
        if flags.get("cascade") != "orphan" and kind != "poddisruptionbudget":
            at_once(Pod.delete, [self.pods.pop(pod) for pod in self._pods_of(name)])
        if kind == "persistentvolumeclaim":   # a pod that has it mounted keeps it
            shutil.move(self.volume(name, 0), self.place.path(f"deleted.{next(self.numbers)}"))

    def _change(self, words, flags):
        match words:
            case ["apply", "-k", folder]:
                self._apply(folder)
            case ["delete", *targets]:
                at_once(lambda key: self._delete(key, flags),
                        [key for target in targets for key in self._find(target, flags)])
            case ["patch", target]:
                (key,) = self._find(target, flags)
                self.objects[key] = {**self.objects[key], **json.loads(flags["patch"])}
            case ["rollout", "restart", *targets]:
                for spec in (self.objects[self._find(target, flags)[0]]["spec"] for target in targets):
                    spec["template"] = {**spec["template"], "restarted": next(self.numbers)}
            case ["rollout", "status", target]:
                at_once(lambda pod: self.pods[pod].wait_ready(), self._pods_of(self._find(target, flags)[0][1]))
            case ["wait", target] if flags["for"] == "condition=complete":
                self.pods.pop(self._find(target, flags)[0][1] + "-0").finish()
            case ["wait", target]:
                at_once(Pod.wait_ready if flags["for"] == "condition=ready" else Pod.require_runs,
                        [self.pods[name] for _, name in self._find(target, flags)])
            case _:
                require(False, f"the test does not know kubectl {words}")
        self.reconcile()

    def kubectl(self, words, given):
        """See Runtime.docker."""
        own = words[:words.index("--")] if "--" in words else words
        flags = dict(word[2:].partition("=")[::2] for word in own if word.startswith("--"))
        match [word for word in own if not word.startswith("--")]:
            case ["exec", target]:
                pod = self.pods.get(target) or self.pods[self._find(target, flags)[0][1] + "-0"]
                self.is_bootstrapped |= "bootstrap" in words
                return pod.answer(words[len(own) + 1:], given)
            case ["get", target]:
                return 0, "".join(f"{kind}/{name}\n" for kind, name in self._find(target, flags)).encode(), b""
            case ["create", *rest]:
                return self._create(rest, flags)
            case ["apply" | "replace"]:
                return self._put_secret(*json.loads(given))
            case rest:
                return self._change(rest, flags)
