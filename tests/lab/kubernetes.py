"""A machine that is a Kubernetes cluster of one node. It has no kube-proxy, so only pods have addresses."""

import hashlib
import io
import json
import shutil
import tarfile
from pathlib import Path

from lab.cache import cached
from lab.commands import require, run, wait_until
from lab.debian import unpacked
from lab.engines import DEBIAN_12
from lab.host import DockerHost
from lab.namespaces import Switch

PROGRAMS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl", "coredns", "helm")
CONTAINERD = """version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {bin_dir = "/usr/local/sbin", conf_dir = "/srv/cni"}
"""
COREFILE = """. {
  kubernetes cluster.local {
    kubeconfig /srv/config lab
    ttl 30
  }
  cache 30
}
"""


def download_programs(scratch: Path, result: Path) -> None:
    require(shutil.which("micromamba"), "install micromamba, which downloads Kubernetes from conda-forge")
    run("micromamba", "create", "--yes", "--prefix", scratch / "env", "--channel", "conda-forge",
        "kubernetes=1.34", "kubernetes-helm=4", "coredns", timeout=1200)
    for name in PROGRAMS:
        (scratch / "env/bin" / name).rename(result / name)


def tar_of(files: dict[str, bytes]) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, content in files.items():
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(content), 0o755
            archive.addfile(info, io.BytesIO(content))
    return out.getvalue()


def pause_image(busybox: Path) -> bytes:
    layer = tar_of({"sleep": busybox.read_bytes()})
    config = {"architecture": run("dpkg", "--print-architecture").stdout.strip(), "os": "linux",
              "config": {"Entrypoint": ["/sleep", "999999"]},
              "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}}
    manifest = [{"Config": "config.json", "Layers": ["layer.tar"], "RepoTags": ["localhost/pause:1"]}]
    return tar_of({"layer.tar": layer, "config.json": json.dumps(config).encode(),
                   "manifest.json": json.dumps(manifest).encode()})


class KubernetesNode(DockerHost):
    def __init__(self, switch: Switch, directory: Path) -> None:
        super().__init__(switch, directory, 11, DEBIAN_12)
        self.environment["KUBECONFIG"] = "/srv/config"

    def start_kubernetes(self, programs: Path, image: Path) -> None:
        """The kvd in `programs` is the store of the API server. Pods can use `image`."""
        tools = cached("kubernetes-1.34", "downloading Kubernetes, CoreDNS and Helm", download_programs)
        debian = unpacked("cni", "bookworm", ["containernetworking-plugins", "busybox-static"])
        plugins = [debian / "usr/lib/cni" / name for name in ("bridge", "host-local", "loopback")]
        for program in (*tools.iterdir(), *plugins, programs / "kvd", programs / "kvctl"):
            self.install(program)
        self.path("/srv/pause.tar").write_bytes(pause_image(debian / "bin/busybox"))
        shutil.copyfile(image, self.path("/srv/keelson.tar"))

        self._start_control_plane()
        self._start_kubelet()
        self._create_volumes(24)

    def _start_control_plane(self) -> None:
        self.write("/etc/resolv.conf", f"nameserver {self.address}\n")
        self.write("/srv/tokens", "test,admin,1,system:masters\n")
        self.write("/srv/Corefile", COREFILE)
        self.sh("""set -e
            openssl genrsa -out /srv/key 2048
            kubectl config set-cluster lab --server https://127.0.0.1:6443 --insecure-skip-tls-verify
            kubectl config set-credentials lab --token test
            kubectl config set-context lab --cluster lab --user lab
            kubectl config use-context lab""")
        self.start("kvd", "kvd", "--data-dir=/srv/store")
        self.start("api", "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
                   f"--advertise-address={self.address}", "--token-auth-file=/srv/tokens",
                   "--service-account-key-file=/srv/key", "--service-account-signing-key-file=/srv/key",
                   "--service-account-issuer=lab", "--service-cluster-ip-range=10.97.0.0/24",
                   "--disable-admission-plugins=ServiceAccount")
        wait_until("the API server is ready",
                   lambda: self.sh("kubectl get --raw /readyz", check=False).returncode == 0, 240, pause=2)
        flags = ("--kubeconfig=/srv/config", "--leader-elect=false")
        self.start("scheduler", "kube-scheduler", *flags)
        self.start("controllers", "kube-controller-manager", *flags, "--flex-volume-plugin-dir=/srv/plugins")
        self.start("dns", "coredns", "-conf", "/srv/Corefile")

    def _start_kubelet(self) -> None:
        self.write("/srv/containerd.toml", CONTAINERD)
        self.write("/srv/cni/pods.conf", json.dumps({
            "cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isDefaultGateway": True,
            "ipam": {"type": "host-local", "subnet": "10.98.0.0/24"}}))
        self.write("/srv/kubelet.json", json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "failSwapOn": False, "protectKernelDefaults": True, "oomScoreAdj": 0,
            "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "volumePluginDir": "/srv/plugins",
            "clusterDNS": [self.address], "clusterDomain": "cluster.local",
            "authentication": {"anonymous": {"enabled": True}}, "authorization": {"mode": "AlwaysAllow"},
            "evictionHard": {"nodefs.available": "0%"}, "imageGCHighThresholdPercent": 100}))
        self.start("kubelet", "bash", Path(__file__).resolve().with_name("kubelet.sh"), self._cgroup, self.address)

    def _create_volumes(self, count: int) -> None:
        """Each volume serves one claim, so a new claim always gets an empty one."""
        anywhere = {"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}
        volumes = []
        for number in range(count):
            self.path(f"/srv/v{number}").mkdir()
            volumes.append(json.dumps({
                "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"v{number}"},
                "spec": {"capacity": {"storage": "8Gi"}, "accessModes": ["ReadWriteOnce"],
                         "local": {"path": f"/srv/v{number}"},
                         "nodeAffinity": {"required": {"nodeSelectorTerms": [anywhere]}}}}))
        self.run("kubectl", "create", "--validate=false", "--filename=-", stdin="\n".join(volumes))
