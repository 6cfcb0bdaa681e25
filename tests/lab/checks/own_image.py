"""The store itself in containers: its image, with the compose file that comes with it."""

import json
import shutil

from lab.check import check
from lab.cluster import Lab
from lab.commands import REPOSITORY, require, run, wait_until

COMPOSE = REPOSITORY / "deploy/examples/compose.yaml"
# What kubeadm gives its etcd, but for certificates and addresses.
KUBEADM = ["etcd", "--name=node", "--data-dir=/tmp/etcd", "--advertise-client-urls=http://127.0.0.1:2379",
           "--experimental-initial-corrupt-check=true", "--experimental-watch-progress-notify-interval=5s",
           "--initial-advertise-peer-urls=http://127.0.0.1:2380", "--initial-cluster=node=http://127.0.0.1:2380",
           "--listen-client-urls=http://127.0.0.1:2379", "--listen-metrics-urls=http://127.0.0.1:2381",
           "--listen-peer-urls=http://127.0.0.1:2380", "--snapshot-count=10000"]


@check("own-image",
       "the store runs from its own image: by compose, healthy, and as kubeadm starts an etcd", calm=True)
def the_store_in_containers(lab: Lab, _: int) -> str:
    host = lab["h1"]
    said = run("python3", REPOSITORY / "deploy/package/portable.py", lab.programs.parent, "image",
               timeout=300).stdout
    shutil.copy(said.split()[0], host.path("/tmp/keelson-image.tar"))
    host.docker("load", "--input", "/tmp/keelson-image.tar")
    compose = ["docker-compose", "--file", str(COMPOSE), "--project-name", "store"]

    def healthy() -> bool:
        states = [json.loads(line) for line in host.docker(
            "ps", "--filter", "label=com.docker.compose.project=store", "--format", "{{json .}}").splitlines()]
        return len(states) == 3 and all("(healthy)" in one["Status"] for one in states)

    host.run(*compose, "up", "--detach")
    try:
        wait_until("all three members are healthy", healthy, 60)
        host.run(*compose, "exec", "-T", "m1", "etcdctl", "put", "greeting", "hello")
        read = host.run(*compose, "exec", "-T", "m3", "kvctl", "get", "greeting", "--print-value-only").stdout
        require(read == "hello\n", f"m3 has {read!r}")
    finally:
        host.run(*compose, "down", "--volumes", check=False)
    host.docker("run", "--detach", "--name", "as-kubeadm", "--entrypoint", KUBEADM[0], "keelson", *KUBEADM[1:])
    try:
        wait_until("it serves with kubeadm's flags", lambda: host.docker(
            "exec", "as-kubeadm", "kvctl", "put", "hello", "x", check=False) == "OK\n", 20)
    finally:
        host.docker("rm", "--force", "as-kubeadm")
    return f"{host.path('/tmp/keelson-image.tar').stat().st_size // 10**6} MB image"
