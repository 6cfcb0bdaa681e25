"""Programs that run on a machine without any of our packages: portable.py BUILD [--image].

Makes a tarball with the programs and the libraries that they need, but for the C library: the machine needs
glibc 2.36 or newer. With --image it makes a container image in place of that, glibc included: a file for
`docker load`.
"""

import argparse
import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

# Parts of glibc: they fit the machine's loader, and no other one.
OF_THE_SYSTEM = re.compile(r"ld-linux|lib(c|m|dl|rt|pthread|resolv|nss_\w+|anl)\.so")
USER = 65532
CERTIFICATES = Path("/etc/ssl/certs/ca-certificates.crt")


def run(*command: object) -> str:
    return subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          check=True).stdout


def libraries(program: Path) -> list[Path]:
    """All shared libraries that a program loads, also those of its libraries."""
    return [Path(path) for path in re.findall(r"(/\S+) \(0x", run("ldd", program))]


def install(build: Path, components: list[str], root: Path) -> None:
    """The programs in bin/ with their libraries in lib/keelson/, wherever both are put."""
    for component in components:
        run("cmake", "--install", build, "--component", component, "--prefix", root, "--strip")
    for unit in root.glob("lib/systemd/system/*.service"):
        unit.write_text(unit.read_text().replace(f"={root}/", "=/usr/local/"))  # where the manual unpacks it
    own = root / "lib" / "keelson"
    own.mkdir(parents=True)
    for program in sorted((root / "bin").iterdir()):
        for library in libraries(program):
            if not OF_THE_SYSTEM.match(library.name) and not (own / library.name).exists():
                shutil.copy(library, own / library.name)
                run("patchelf", "--set-rpath", "$ORIGIN", own / library.name)
        run("patchelf", "--set-rpath", "$ORIGIN/../lib/keelson", program)


def add(archive: tarfile.TarFile, root: Path, name: str, owner: int = 0) -> None:
    """A tree below `name`, the same bytes for the same files."""
    for path in [root, *sorted(root.rglob("*"))]:
        info = archive.gettarinfo(path, str(Path(name) / path.relative_to(root)))
        info.uid = info.gid = owner
        info.uname = info.gname = ""
        info.mtime = 0
        with open(path, "rb") if info.isreg() else io.BytesIO() as content:
            archive.addfile(info, content)


def make_tarball(build: Path, version: str, out: Path) -> Path:
    name = f"keelson-{version}-linux-{os.uname().machine}"
    with tempfile.TemporaryDirectory(prefix="keelson-tarball-") as scratch:
        root = Path(scratch) / name
        install(build, ["server", "agent", "kvctl"], root)
        path = out / f"{name}.tar.gz"
        with tarfile.open(path, "w:gz", compresslevel=6) as archive:
            add(archive, root, name)
    return path


def make_root(build: Path, root: Path) -> None:
    """The file system of the image: the programs, glibc, and what both look for."""
    install(build, ["server", "kvctl"], root / "usr")
    for program in ("kvd", "kvctl"):
        for library in libraries(root / "usr" / "bin" / program):
            if OF_THE_SYSTEM.match(library.name):
                place = root / library.relative_to("/")
                place.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(library, place)
    etc = root / "etc"
    (etc / "ssl" / "certs").mkdir(parents=True)
    (etc / "passwd").write_text(f"root:x:0:0::/:/sbin/nologin\nkeelson:x:{USER}:{USER}::/:/sbin/nologin\n")
    (etc / "group").write_text(f"root:x:0:\nkeelson:x:{USER}:\n")
    (etc / "nsswitch.conf").write_text("hosts: files dns\n")
    if CERTIFICATES.exists():
        shutil.copy(CERTIFICATES, etc / "ssl" / "certs")
    (root / "tmp").mkdir()
    (root / "tmp").chmod(0o1777)  # whatever the umask is
    # As kubeadm and compose files for etcd call them.
    names = root / "usr" / "local" / "bin"
    names.mkdir(parents=True)
    for theirs, own in {"etcd": "kvd", "etcdctl": "kvctl"}.items():
        (names / theirs).symlink_to(f"../../bin/{own}")


def layer_of(build: Path, scratch: Path) -> bytes:
    root, data = scratch / "root", scratch / "data"
    make_root(build, root)
    data.mkdir(mode=0o700)
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        add(archive, root, ".")
        add(archive, data, "var/lib/keelson", USER)
    return layer.getvalue()


def make_image(build: Path, version: str, out: Path) -> Path:
    with tempfile.TemporaryDirectory(prefix="keelson-image-") as scratch:
        layer = layer_of(build, Path(scratch))
    digest = hashlib.sha256(layer).hexdigest()
    machine = {"x86_64": "amd64", "aarch64": "arm64"}.get(os.uname().machine, os.uname().machine)
    created = run("git", "log", "-1", "--format=%cI").strip()
    config = json.dumps({
        "architecture": machine, "os": "linux", "created": created,
        "config": {
            "User": f"{USER}:{USER}",
            "Env": ["PATH=/usr/local/bin:/usr/bin", "ETCD_DATA_DIR=/var/lib/keelson/data",
                    "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379",
                    "ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379"],
            "Entrypoint": ["kvd"],
            "ExposedPorts": {"2379/tcp": {}, "2380/tcp": {}},
            "Volumes": {"/var/lib/keelson": {}},
            "Healthcheck": {"Test": ["CMD", "kvctl", "endpoint", "health"],
                            "Interval": 10_000_000_000, "Timeout": 5_000_000_000,
                            "StartPeriod": 10_000_000_000, "Retries": 3}},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
        "history": [{"created": created, "created_by": "./dev image"}]}).encode()
    config_name = hashlib.sha256(config).hexdigest() + ".json"
    manifest = json.dumps([{"Config": config_name, "Layers": [f"{digest}/layer.tar"],
                            "RepoTags": [f"keelson:{version}", "keelson:latest"]}]).encode()
    path = out / f"keelson-{version}-image.tar"
    with tarfile.open(path, "w") as archive:
        for name, content in {config_name: config, f"{digest}/layer.tar": layer,
                              "manifest.json": manifest}.items():
            info = tarfile.TarInfo(name)
            info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    return path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--image", action="store_true")
    options = parser.parse_args()
    version = run(options.build / "bin" / "kvctl", "version").split()[2]
    out = options.build / "packages"
    out.mkdir(exist_ok=True)
    make = make_image if options.image else make_tarball
    path = make(options.build, version, out)
    print(f"{path} ({path.stat().st_size / 1e6:.0f} MB)")


if __name__ == "__main__":
    main()
