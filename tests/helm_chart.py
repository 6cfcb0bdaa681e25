"""Runs the Helm chart and the plain example on a real kubelet. Needs root and micromamba.

Usage: helm_chart.py PROGRAMS IMAGE [STEP...]. IMAGE is the file of `./dev image`.
"""

import contextlib
import itertools
import json
import sys
import tempfile
import textwrap
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.commands import REPOSITORY, Done, Failure, require, say, wait_until
from lab.kubernetes import KubernetesNode
from lab.namespaces import Switch

UPGRADE = "helm upgrade keelson deploy/helm/keelson --reuse-values"
ENDPOINTS = ",".join(f"https://keelson-{n}.keelson-members.default.svc.cluster.local:2379" for n in range(3))
MAX_PAUSE_SECONDS = 10


def shell(node: KubernetesNode, script: str) -> str:
    return node.run("env", f"--chdir={REPOSITORY}", "sh", "-ec", script, timeout=900).stdout


def follow_manual(node: KubernetesNode, containing: str) -> None:
    blocks = (REPOSITORY / "docs/store/kubernetes.md").read_text().split("\n\n")
    block = next(block for block in blocks if block.startswith("    ") and containing in block)
    shell(node, textwrap.dedent(block).replace("REGISTRY/", "").replace("VERSION", "latest"))


def kvctl(node: KubernetesNode, *words: str) -> Done:
    return node.run("kvctl", f"--endpoints={ENDPOINTS}", "--cacert=/srv/ca.crt", "--cert=/srv/tls.crt",
                    "--key=/srv/tls.key", *words, check=False)


def expect_voters(node: KubernetesNode, count: int) -> None:
    """Waits until exactly `count` members vote and serve the data. No container may have crashed."""
    pods = [f"keelson-{number}" for number in range(count)]

    def settled() -> bool:
        listing = node.sh("kubectl exec keelson-0 -- kvctl member list -o json", check=False).stdout
        names = ["learner" if member.get("isLearner") else member.get("name", "")
                 for member in json.loads(listing or "{}").get("members", [])]
        return sorted(names) == pods and all(
            "hello" in node.sh(f"kubectl exec {pod} -- kvctl get greeting", check=False).stdout for pod in pods)

    wait_until(f"{count} members vote and serve", settled, 300, pause=3)
    shell(node, f"kubectl wait --for jsonpath={{.status.availableReplicas}}={count} sts/keelson --timeout 3m")
    restarts = shell(node, f"kubectl get pods {' '.join(pods)} -o jsonpath={{..restartCount}}")
    require(set(restarts.split()) == {"0"}, f"containers have restarted: {restarts}")


@contextlib.contextmanager
def load(node: KubernetesNode) -> Iterator[None]:
    """Writes keys meanwhile, with the first certificate. Requires that none is lost or long delayed."""
    stop = threading.Event()
    acknowledged: dict[str, float] = {}

    def write() -> None:
        while not stop.wait(0.2):
            key = f"load/{time.monotonic_ns()}"
            if kvctl(node, "put", key, "x" * 4096).returncode == 0:
                acknowledged[key] = time.monotonic()

    begin = time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            stop.set()
        writer.result()
    pause = max(b - a for a, b in itertools.pairwise([begin, *acknowledged.values(), time.monotonic()]))
    lost = acknowledged.keys() - kvctl(node, "get", "--prefix", "--keys-only", "load/").stdout.split()
    say(f"{len(acknowledged)} writes, {len(lost)} lost, longest pause {pause:.1f} s")
    require(not lost and pause < MAX_PAUSE_SECONDS, "writes were lost, or paused for too long")


def lose_volumes(node: KubernetesNode, *numbers: int) -> None:
    shell(node, "kubectl delete pvc --wait=false " + " ".join(f"data-keelson-{n}" for n in numbers))
    shell(node, "kubectl delete pod " + " ".join(f"keelson-{n}" for n in numbers))


def wait_for_log(node: KubernetesNode, pod: str, *texts: str) -> None:
    wait_until(f"{pod} logs {texts}", lambda: any(
        all(text in line for text in texts)
        for line in node.sh(f"kubectl logs {pod}", check=False).stdout.splitlines()), 180, pause=3)


def install(node: KubernetesNode) -> None:
    shell(node, "helm lint --strict deploy/helm/keelson")
    for name in ("replicas", "storage.size"):  # An empty value in a file removes the default.
        shell(node, f"helm template deploy/helm/keelson --set {name}=null 2>&1 | grep 'missing property'")
    follow_manual(node, "helm install")
    for file in ("ca.crt", "tls.crt", "tls.key"):
        template = '{{index .data "' + file + '" | base64decode}}'
        shell(node, f"kubectl get secret keelson-client-tls --template '{template}' >/srv/{file}")
    expect_voters(node, 3)
    for command in ("user add root --no-password", "user grant-role root root", "auth enable"):
        shell(node, f"kubectl exec keelson-0 -- kvctl {command}")


def lost_volume(node: KubernetesNode) -> None:
    with load(node):
        follow_manual(node, "delete pvc data-")
        expect_voters(node, 3)


def scale_with_kubectl(node: KubernetesNode) -> None:
    with load(node):
        for count in (5, 3):
            shell(node, f"kubectl scale statefulset keelson --replicas {count}")
            expect_voters(node, count)


def scale_and_upgrade_with_helm(node: KubernetesNode) -> None:
    """The new pods find stale volumes, and the upgrade begins while two of five voters are absent."""
    with load(node):
        shell(node, f"{UPGRADE} --force-conflicts --set replicas=5")
        expect_voters(node, 5)
        shell(node, "ctr --namespace k8s.io images tag docker.io/library/keelson:latest docker.io/library/keelson:next")
        shell(node, f"{UPGRADE} --set replicas=3 --set image.tag=next")
        shell(node, "kubectl rollout status statefulset keelson --timeout 10m")
        expect_voters(node, 3)


def lost_majority(node: KubernetesNode) -> None:
    lose_volumes(node, 1, 2)
    wait_for_log(node, "keelson-1", "needs a quorum", "keelson-2 is empty")
    follow_manual(node, "kubernetes-recovery.yaml")
    expect_voters(node, 3)


def all_volumes_lost(node: KubernetesNode) -> None:
    shell(node, "kubectl scale statefulset keelson --replicas 0")
    shell(node, "kubectl delete pvc --all")
    shell(node, "kubectl scale statefulset keelson --replicas 3")
    wait_for_log(node, "keelson-0", "may not start a new cluster", "keelson-1 is empty", "keelson-2 is empty")


def uninstall(node: KubernetesNode) -> None:
    follow_manual(node, "helm uninstall")


def failed_install(node: KubernetesNode) -> None:
    """An upgrade completes an installation that named a wrong image."""
    shell(node, "helm install keelson deploy/helm/keelson --set image.pullPolicy=Never --set image.tag=wrong")
    shell(node, f"{UPGRADE} --set image.tag=latest")
    shell(node, "kubectl delete pod keelson-0 keelson-1 keelson-2 --ignore-not-found")
    shell(node, "kubectl wait --for condition=Complete job/keelson-init-2 --timeout 5m")
    uninstall(node)


def plain_example(node: KubernetesNode) -> None:
    follow_manual(node, "examples/kubernetes.yaml")
    shell(node, "kubectl exec keelson-0 -- kvctl put greeting hello")
    lose_volumes(node, 0)
    shell(node, "kubectl scale statefulset keelson --replicas 4")
    expect_voters(node, 4)
    shell(node, "kubectl apply -f deploy/examples/kubernetes.yaml")  # The Job must not run again.
    all_volumes_lost(node)


STEPS = {step.__name__: step for step in (install, lost_volume, scale_with_kubectl, scale_and_upgrade_with_helm,
                                          lost_majority, all_volumes_lost, uninstall, failed_install, plain_example)}


def main() -> None:
    steps = [STEPS[name] for name in sys.argv[3:] or STEPS]
    with contextlib.ExitStack() as cleanup:
        switch = cleanup.enter_context(contextlib.closing(Switch()))
        node = KubernetesNode(switch, Path(cleanup.enter_context(tempfile.TemporaryDirectory())) / "n1")
        cleanup.callback(node.power_off)
        node.boot()
        node.start_kubernetes(Path(sys.argv[1]), Path(sys.argv[2]))
        shell(node, "kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
        for step in steps:
            begin = time.monotonic()
            try:
                step(node)
            except Failure as failure:
                state = node.sh("kubectl get pods,pvc; kubectl events | tail -n 20; kubectl get pods -o name | "
                                "xargs -rn1 kubectl logs --prefix --tail 15", check=False).stdout
                sys.exit(f"{node.log_tail('kubelet')}\n{state}\n{step.__name__} failed: {failure}")
            say(f"{step.__name__} passed in {time.monotonic() - begin:.0f} s")


if __name__ == "__main__":
    main()
