"""flannel and Docker's overlay networks on two hosts, while members are killed.

The program runs in network, mount and process namespaces of its own, with its own three members.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path[:0] = [str(Path(__file__).parents[1]), str(Path(__file__).parents[2] / "protocols")]
from harness import expect, run_scenarios, until  # noqa: E402: the path comes first
from servers import V2, deploy  # noqa: E402

HOSTS = ("1", "2")
BRIDGE = "10.77.0.254"


def shell(script, host=None, check=True):
    done = subprocess.run([*(("ip", "netns", "exec", f"h{host}") if host else ()), "sh", "-ec", script],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
    expect(script, done.returncode == 0 or not check, done.stderr)
    return done.stdout if done.returncode == 0 else None


def start(host, script):
    """`ip netns exec` would mount a /sys without cgroups."""
    return subprocess.Popen(["nsenter", f"--net=/run/netns/h{host}", "unshare", "--uts", "sh", "-ec",
                             f"hostname h{host}; exec {script}"], stdout=sys.stderr)


def start_members():
    shell(f"""mount -t tmpfs none /run; ip link set lo up; ip link add hosts type bridge
              ip address add {BRIDGE}/24 dev hosts; ip link set hosts up""")
    for host in HOSTS:
        shell(f"ip netns add h{host}; ip link add v{host} type veth peer eth0 netns h{host}; ip link set v{host} master hosts up")
        shell(f"ip link set lo up; ip address add 10.77.0.{host}/24 dev eth0; ip link set eth0 up", host)
    cluster = deploy.Cluster(os.path.dirname(os.environ["SERVER"]))
    for member in cluster.members:
        member.flags = ["--enable-v2", f"--listen-client-urls=http://0.0.0.0:{member.client_port}",
                        f"--advertise-client-urls=http://{BRIDGE}:{member.client_port}"]
    cluster.start()
    cluster.wait_healthy()
    return cluster


def flannel(cluster):
    first, second, _ = cluster.members
    V2(first).call("PUT", "/coreos.com/network/config", value='{"Network": "10.78.0.0/16", "Backend": {"Type": "vxlan"}}')
    urls = ",".join(f"http://{BRIDGE}:{member.client_port}" for member in cluster.members)
    daemons, subnets = [], []
    for host, member in zip(HOSTS, (second, first), strict=True):
        member.kill()
        file = Path(f"/run/subnet{host}")
        daemons.append(start(host, f"{sys.argv[1]}/flannel/program --iface eth0 --etcd-endpoints {urls} --subnet-file {file}"))
        until("flannel has a subnet", 60, file.exists)
        subnets.append(re.search(r"FLANNEL_SUBNET=(.*)\.1/24", file.read_text())[1] + ".0")
        member.start()
        cluster.wait_healthy()
    until("the hosts reach each other", 60, lambda: shell(f"busybox ping -c 1 -W 1 {subnets[1]}", "1", check=False))
    daemons.pop().kill()
    V2(first).call("PUT", f"/coreos.com/network/subnets/{subnets[1]}-24", ttl=1, refresh="true", prevExist="true")
    until("the expiry removes the route", 60, lambda: subnets[1] not in shell("ip route", "1"))
    daemons.pop().kill()


def dockerd(cluster, directory):
    def docker(host, line, check=True):
        return shell(f"docker -H unix://{directory}/{host}.sock {line}", check=check)

    addresses = ",".join(f"{BRIDGE}:{member.client_port}" for member in cluster.members)
    shell(f"cd {directory}; echo {{}} >daemon.json; tar cf image.tar -C /bin busybox")
    for host in HOSTS:
        own = f"{directory}/{host}"
        start(host, f"dockerd -H unix://{own}.sock --data-root {own} --exec-root /run/docker{host} --pidfile {own}.pid "
                    f"--config-file {directory}/daemon.json --storage-driver vfs --iptables=false --cluster-store etcd://{addresses} "
                    f"--cluster-advertise 10.77.0.{host}:2376 --cluster-store-opt discovery.heartbeat=2 --cluster-store-opt discovery.ttl=10")
        until("the engine runs", 120, lambda host=host: docker(host, f"import {directory}/image.tar busybox", check=False))
    docker("1", "network create --driver overlay --internal shared")
    docker("1", "run --detach --name first --network shared busybox /busybox sleep 600")
    cluster.members[0].kill()
    until("a container of the other host reaches it by name", 120, lambda: docker(
        "2", "run --rm --network shared busybox /busybox ping -c 1 -w 10 first", check=False))
    docker("1", "rm --force first")
    docker("1", "network rm shared")
    until("the removal spreads", 60, lambda: "shared" not in docker("2", "network ls"))


def main():
    cluster = start_members()
    try:
        directory = tempfile.mkdtemp(dir="/run")
        run_scenarios([("flannel", lambda: flannel(cluster)), ("dockerd", lambda: dockerd(cluster, directory))])
    finally:
        cluster.stop()


if __name__ == "__main__":
    main()
