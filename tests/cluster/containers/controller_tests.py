"""The page's steps under the real API server, scheduler and controllers of Kubernetes, in a network of their own.

No kubelet runs, and so no container: the test reports pods as ready or ended, and `kubectl exec` does nothing.
The programs must be on PATH; conda-forge has them as `kubernetes-server` and `etcd`."""

import contextlib
import json
import os
import shutil

import pytest

from containers.page_blocks import FILES, blocks_below
from harness import Skip, need_network
from lab import network
from lab.checks import at_work, require, wait_until
from lab.processes import execute, running, write

pytestmark = pytest.mark.long
PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "openssl")
STEP_TIMEOUT_S = 300
ROOM = {"cpu": "64", "memory": "256Gi", "pods": "100"}
READY = [{"type": "Ready", "status": "True"}]
SETTINGS = {"apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443",
                                                      "insecure-skip-tls-verify": True}}],
            "users": [{"name": "test", "user": {"token": "secret"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "shop"}}]}


class ControlPlane(contextlib.ExitStack):
    """Has six machines, and a namespace under the `restricted` standard. Each claim gets a volume at once."""

    def __init__(self, place):
        super().__init__()
        need_network()
        if not all(map(shutil.which, PROGRAMS)):
            raise Skip(f"it needs {', '.join(PROGRAMS)} on PATH")
        network.enter()
        self.place, self.dead = place, None
        self.folder = shutil.copytree(FILES, place.path("containers"))
        os.mkdir(place.path("bin"))
        write(place.path("bin/kubectl"), f'#!/bin/sh\n[ "$1" = exec ] || exec {shutil.which("kubectl")} "$@"\n')
        os.chmod(place.path("bin/kubectl"), 0o755)
        write(place.path("config"), json.dumps(SETTINGS))
        self.before = ["env", "-i", f"PATH={place.path('bin')}:{os.environ['PATH']}", f"HOME={place.directory}",
                       f"KUBECONFIG={place.path('config')}"]

    def start(self):
        key, tokens, config = (self.place.path(name) for name in ("signing.key", "tokens", "config"))
        execute(["openssl", "genrsa", "-out", key, "2048"]).succeeded()
        write(tokens, "secret,admin,1,system:masters\n")
        self._run("etcd", "--data-dir", self.place.path("etcd"), "--unsafe-no-fsync")
        self._run("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir", self.place.path("certs"),
                  "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
                  "--token-auth-file", tokens, "--service-account-key-file", key,
                  "--service-account-signing-key-file", key, "--service-account-issuer=https://127.0.0.1",
                  "--service-cluster-ip-range=10.96.0.0/16", "--disable-admission-plugins=TaintNodesByCondition")
        wait_until("serving", lambda: self.attempt("kubectl get --raw=/readyz").status == 0, STEP_TIMEOUT_S)
        shared = ("--kubeconfig", config, "--leader-elect=false", "--secure-port=0")
        self._run("kube-controller-manager", *shared, "--controllers=*,-node-lifecycle-controller",
                  "--flex-volume-plugin-dir", self.place.path("plugins"))
        self._run("kube-scheduler", *shared)
        self.shell("kubectl create namespace shop\n"
                   "kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted")
        for name in (f"machine-{number}" for number in range(6)):
            self.create({"kind": "Node", "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
                         "status": {"capacity": ROOM, "allocatable": ROOM, "conditions": READY}})
        self.enter_context(at_work(self._play_machines, 0.5))

    def _run(self, *command):
        with open(self.place.path(f"{command[0]}.out"), "wb") as log:
            self.enter_context(running([*self.before, *command], stderr=log))

    def attempt(self, script, given=""):
        return execute([*self.before, "bash", "-ec", script], stdin=given, cwd=self.folder, timeout=STEP_TIMEOUT_S)

    def shell(self, script):
        return self.attempt(script).succeeded()

    def create(self, item):
        self.attempt("kubectl apply --filename=-", json.dumps({"apiVersion": "v1", **item})).succeeded()

    def get(self, target):
        return json.loads(self.shell(f"kubectl get {target} --output=json"))

    def _play_machines(self):
        """An object may go meanwhile, so a command may fail."""
        for item in self.get("pod,pvc")["items"]:
            about, spec = item["metadata"], item["spec"]
            if item["kind"] != "Pod":
                if "volumeName" not in spec:
                    self.create({"kind": "PersistentVolume", "metadata": {"name": about["uid"]}, "spec": {
                        "capacity": spec["resources"]["requests"], "accessModes": spec["accessModes"],
                        "hostPath": {"path": "/unused"}, "claimRef": {
                            "name": about["name"], "namespace": "shop", "uid": about["uid"]}}})
            elif spec.get("nodeName", self.dead) == self.dead:
                continue
            elif "deletionTimestamp" in about:
                self.attempt(f"kubectl delete --raw=/api/v1/namespaces/shop/pods/{about['name']} --filename=-",
                             json.dumps({"gracePeriodSeconds": 0, "preconditions": {"uid": about["uid"]}}))
            elif item["status"]["phase"] != "Running":
                ready = json.dumps({"status": {"phase": "Running", "conditions": READY}})
                self.attempt(f"kubectl patch pod/{about['name']} --subresource=status --patch='{ready}'")

    def follow(self, heading, before=""):
        for block in blocks_below(heading):
            self.shell(before + block)

    def require_pods(self, **counts):
        """Also after another apply."""
        self.shell("kubectl apply -k kubernetes")
        wanted = {f"madkv-{name}": (count, count) for name, count in counts.items()}
        wait_until(f"ready: {wanted}", lambda: wanted == {
            item["metadata"]["name"]: (item["spec"]["replicas"], item["status"].get("readyReplicas"))
            for item in self.get("statefulset")["items"]}, STEP_TIMEOUT_S)


def test_real_controllers_keep_a_resize_and_replace_the_pods_of_a_dead_machine(place):
    with ControlPlane(place) as plane:
        plane.start()
        plane.follow("A follower")
        for block, count in zip(blocks_below("More or fewer replicas"), (5, 3)):
            plane.shell(block)
            plane.require_pods(m=3, s0=count, follow=1)
        plane.follow("One more partition")
        plane.require_pods(m=3, s0=3, s1=3, follow=1)
        plane.follow("One partition less")
        claims = {item["metadata"]["name"]: item["metadata"]["uid"] for item in plane.get("pvc")["items"]}
        require(sum("madkv-s" in name for name in claims) == 3, f"surplus volumes are left: {claims}")
        require("moments" not in plane.shell("kubectl get pvc --selector=madkv=node"), "a restore deletes the moments")

        plane.dead = plane.get("pod/madkv-s0-1")["spec"]["nodeName"]
        plane.follow("A machine is dead", f"NODE={plane.dead}\n")
        plane.follow("A volume is lost")
        plane.require_pods(m=3, s0=3, follow=1)
        require(plane.get("pvc/data-madkv-s0-1")["metadata"]["uid"] != claims["data-madkv-s0-1"], "the volume is old")

        plane.shell("kubectl create deployment shop --image=shop --replicas=0\n"
                    "kubectl patch deployment/shop --patch-file=kubernetes/http-sidecar.yaml")
        pod = plane.get("deployment/shop")["spec"]["template"]
        names = [container["name"] for container in pod["spec"]["containers"]]
        default = pod["metadata"].get("annotations", {}).get("kubectl.kubernetes.io/default-container", names[0])
        require(sorted(names) == ["madkv-http", "shop"] and default == "shop", f"kubectl chooses {default} of {names}")
