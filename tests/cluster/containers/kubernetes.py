"""Carries out the page's kubectl commands on the real manifests, as Kubernetes would.

It is stricter in one way: no container is restarted, so one that ends or fails its liveness probe fails the test.
The assumed behaviours, by their pages in Kubernetes' documentation:

    StatefulSets            Pods are NAME-0 and so on, with claims TEMPLATE-POD that outlive them. `Parallel` starts all
                            at once. An update replaces them from the highest down, each after the last is ready.
    DNS for Services        A pod is HOST.SERVICE.NAMESPACE.svc.cluster.local; an unready one only with
    and Pods                publishNotReadyAddresses. Pods search three domains, with ndots:5.
    Volumes; Secrets        A Secret is a read-only tmpfs, whose files follow a change of the Secret.
    Security context        fsGroup owns the volumes, and is a further group of the process.
    Dependent variables     $(NAME) in commands and later variables is replaced, and $$ is a dollar.
    Pod lifecycle           preStop runs first, and then process 1 gets SIGTERM.
"""

import os
import re
import shlex
import shutil
import signal
import socket
import time

from containers.runtime import HASTE, Container, Runtime, Spec, call, commands_below, get
from lab.checks import at_once, require, wait_until
from lab.processes import read, write

NAMESPACE = "shop"
DOMAIN = f"{NAMESPACE}.svc.cluster.local"
DNS_CACHE_S = 30


def expand(text, env):
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: env[found[1]] if found[1] else "$", text)


def selects(selector, item):
    return selector.items() <= item["metadata"].get("labels", {}).items()


class Pod(Container):
    """`owner`: the spec of its StatefulSet, Deployment or Job."""

    def __init__(self, cluster, name, owner):
        self.runtime, self.template, self.secrets = cluster, owner["template"], []
        self.container, = self.template["spec"]["containers"]
        self._group = self.template["spec"]["securityContext"]["fsGroup"]
        volumes = {volume["name"]: self._mount(volume) for volume in self.template["spec"]["volumes"]}
        for claim in owner.get("volumeClaimTemplates", ()):
            called = f"{claim['metadata']['name']}-{name}"
            cluster.objects["persistentvolumeclaim", called] = claim
            volumes[claim["metadata"]["name"]] = self._mount({"persistentVolumeClaim": {"claimName": called}})
        mounts = [word for at in self.container["volumeMounts"] for word in (*volumes[at["name"]], at["mountPath"])]
        env = self._environment()
        self.write_secrets()
        super().__init__(cluster, Spec(self.template["spec"].get("hostname", name),
                                       [expand(word, env) for word in self.container["command"]], env, mounts,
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
        if "tcpSocket" in probe:
            with socket.socket() as link:
                return 0 if link.connect_ex((self.address, probe["tcpSocket"]["port"])) else 200, ""
        return get(self.address, probe["httpGet"]["port"], probe["httpGet"]["path"]) if probe else (200, "")

    def wait_ready(self):
        delay_s = self.container.get("readinessProbe", {}).get("initialDelaySeconds", 0) / HASTE

        def is_ready():
            status, text = self.ask("liveness")
            require(status in (0, 200), f"{self.spec.hostname} is not live: {text}")
            return time.monotonic() >= self._started + delay_s and self.ask("readiness")[0] == 200
        wait_until(f"ready ({self.spec.hostname})", is_ready, 90 + delay_s)

    def delete(self):
        if hook := self.container.get("lifecycle"):
            self.execute(*hook["preStop"]["exec"]["command"]).succeeded()
        if self.spec.command[0].startswith("madkv-"):
            require(self.stop() == 0, f"{self.spec.hostname} ended badly: {self.log()}")
        self.stop(signal.SIGKILL)


class Kubernetes(Runtime):
    """One namespace. `objects` has the applied ones by kind and name."""

    def __init__(self, place):
        super().__init__(place, f"{DOMAIN} svc.cluster.local cluster.local", DNS_CACHE_S / HASTE)
        self.objects, self.secrets, self.pods = {}, {}, {}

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
        for pod in reversed(self._pods_of(name)):
            if self.pods[pod].template != owner["template"]:
                self.pods[pod].delete()
                self.pods[pod] = Pod(self, pod, owner)
                self.pods[pod].wait_ready()

    def reconcile(self):
        at_once(self._reconcile, [key for key in self.objects if key[0] in ("statefulset", "deployment")])

    def _apply(self, folder, selector):
        import yaml  # pylint: disable=import-outside-toplevel  # the first tier lacks it
        for item in yaml.safe_load_all(call("kubectl", "kustomize", folder, cwd=self.folder)):
            if selects(selector, item):
                self.objects[item["kind"].lower(), item["metadata"]["name"]] = item

    def _put_secret(self, name, source):
        key, _, path = source.rpartition("=")
        path = f"{self.folder}/{path}"
        self.secrets[name] = {key: read(path)} if key else {file: read(f"{path}/{file}") for file in os.listdir(path)}
        for pod in self.pods.values():
            pod.write_secrets()

    def _delete(self, target, selector):
        kind, _, only = target.replace("pvc", "persistentvolumeclaim").partition("/")
        if kind == "pod":
            self.pods.pop(only).delete()
        for name in [name for (its_kind, name), item in self.objects.items()
                     if its_kind == kind and only in ("", name) and selects(selector, item)]:
            del self.objects[kind, name]
            at_once(Pod.delete, [self.pods.pop(pod) for pod in self._pods_of(name)])
            if kind == "persistentvolumeclaim":   # a pod that has it mounted keeps it
                shutil.move(self.volume(name, 0), self.place.path(f"deleted.{next(self.numbers)}"))

    def run(self, line):
        """Returns what a command in a pod has printed."""
        if not line.startswith("kubectl "):
            return self.shell(line)
        own, _, command = line.partition(" -- ")
        flags = dict(re.findall(r" --([\w-]+)=(\S+)", own))
        selector = dict([flags["selector"].split("=")]) if "selector" in flags else {}
        match [word for word in shlex.split(own)[1:] if not word.startswith("--")]:
            case ["exec", target]:
                pod = self.pods.get(target) or self.pods[target.removeprefix("deployment/") + "-0"]
                return pod.execute(*shlex.split(command)).succeeded()
            case ["apply", "-k", folder]:
                self._apply(folder, selector)
            case ["create", "secret", "generic", name, *_]:
                self._put_secret(name, flags["from-file"])
            case ["create", "job", name]:
                Pod(self, name, self.objects[tuple(flags["from"].split("/"))]["spec"]["jobTemplate"]["spec"]).finish()
            case ["delete", target]:
                self._delete(target, selector)
            case ["scale", target]:
                self.objects[tuple(target.split("/"))]["spec"]["replicas"] = int(flags["replicas"])
            case ["rollout", "status", target]:
                at_once(lambda pod: self.pods[pod].wait_ready(), self._pods_of(target.split("/")[1]))
            case ["wait", "pod"]:
                at_once(Pod.wait_ready, [pod for pod in self.pods.values() if selects(selector, pod.template)])
            case words:
                require(words[0] == "wait", f"the test does not know: {line}")
        self.reconcile()
        return ""

    def follow(self, heading):
        """Runs the commands of a section of the page."""
        for block in commands_below(heading):
            for line in block:
                self.run(line)
