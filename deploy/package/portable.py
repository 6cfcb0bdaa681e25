"""Packs the programs of a build into BUILD/packages: portable.py BUILD tarball|rpm|image|relink...

The image is a file for `docker load`. SHA256SUMS is rewritten for all files of that directory.
"""

import argparse
import hashlib
import io
import json
import re
import shutil
import tarfile
import tempfile
from pathlib import Path

from commands import run
from notices import library_of_package, write_notices
from release import COMPONENTS, Release, needed_libraries
from relink import make_relink_archive

USER = 65532
CERTIFICATES = Path("/etc/ssl/certs/ca-certificates.crt")


def add(archive: tarfile.TarFile, root: Path, name: str, owner: int = 0) -> None:
    """A tree below `name`, the same bytes for the same files."""
    for path in [root, *sorted(root.rglob("*"))]:
        info = archive.gettarinfo(path, str(Path(name) / path.relative_to(root)))
        info.uid = info.gid = owner
        info.uname = info.gname = ""
        info.mtime = 0
        with open(path, "rb") if info.isreg() else io.BytesIO() as content:
            archive.addfile(info, content)


def make_tarball(release: Release) -> None:
    name = f"keelson-{release.version}-linux-{release.machine}"
    with tempfile.TemporaryDirectory(prefix="keelson-tarball-") as scratch:
        root = Path(scratch) / name
        for program in COMPONENTS:
            release.install(program, root)
        for unit in root.glob("lib/systemd/system/*.service"):
            unit.write_text(unit.read_text().replace(f"={root}/", "=/usr/local/"))  # The manual unpacks it there.
        with tarfile.open(release.packages / f"{name}.tar.gz", "w:gz", compresslevel=4) as archive:
            add(archive, root, name)


def make_rpms(release: Release) -> None:
    with tempfile.TemporaryDirectory(prefix="keelson-rpm-") as scratch:
        macros = {"_topdir": scratch, "_dbpath": scratch, "keelson_version": release.version,
                  "keelson_glibc": release.glibc, "keelson_build": release.build}
        run("rpmbuild", "-bb", f"--target={release.machine}-linux",
            *(f"--define={name} {value}" for name, value in macros.items()), Path(__file__).with_name("keelson.spec"))
        for package in Path(scratch).glob("RPMS/*/*.rpm"):
            shutil.copy(package, release.packages)


def copy_libraries(release: Release, file: Path, root: Path) -> None:
    """Copies the loader and the shared libraries that `file` needs. For a release, these are parts of glibc."""
    loader = re.findall(r"interpreter: /(.+)\]", run("readelf", "--program-headers", file))
    for path in [*loader, *(f"lib/{release.machine}-linux-gnu/{name}" for name in needed_libraries(file))]:
        if not (root / path).exists():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(release.sysroot / path, root / path)
            copy_libraries(release, root / path, root)


def make_root(release: Release, root: Path) -> None:
    """Fills the image's file system with the programs, glibc, and the files that both read."""
    for program in ("kvd", "kvctl"):
        release.install(program, root / "usr")
        copy_libraries(release, root / "usr/bin" / program, root)
    write_notices([library_of_package(release.sysroot, f"libc6:{release.architecture}"),
                   library_of_package(Path("/"), "ca-certificates")], root / "usr/share/doc/keelson-image")
    etc = root / "etc"
    (etc / "ssl" / "certs").mkdir(parents=True)
    (etc / "passwd").write_text(f"root:x:0:0::/:/sbin/nologin\nkeelson:x:{USER}:{USER}::/:/sbin/nologin\n")
    (etc / "group").write_text(f"root:x:0:\nkeelson:x:{USER}:\n")
    (etc / "nsswitch.conf").write_text("hosts: files dns\n")
    shutil.copy(CERTIFICATES, etc / "ssl" / "certs")
    (root / "tmp").mkdir()
    (root / "tmp").chmod(0o1777)  # whatever the umask is
    # As kubeadm and compose files for etcd call them.
    names = root / "usr" / "local" / "bin"
    names.mkdir(parents=True)
    for theirs, own in {"etcd": "kvd", "etcdctl": "kvctl"}.items():
        (names / theirs).symlink_to(f"../../bin/{own}")


def layer_of(release: Release, scratch: Path) -> bytes:
    root, data = scratch / "root", scratch / "data"
    make_root(release, root)
    data.mkdir(mode=0o700)
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        add(archive, root, ".")
        add(archive, data, "var/lib/keelson", USER)
    return layer.getvalue()


def make_image(release: Release) -> None:
    with tempfile.TemporaryDirectory(prefix="keelson-image-") as scratch:
        layer = layer_of(release, Path(scratch))
    digest = hashlib.sha256(layer).hexdigest()
    created = run("git", "log", "-1", "--format=%cI").strip()
    config = json.dumps({
        "architecture": release.architecture, "os": "linux", "created": created,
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
                            "RepoTags": [f"keelson:{release.version}", "keelson:latest"]}]).encode()
    path = release.packages / f"keelson-{release.version}-image.tar"
    with tarfile.open(path, "w") as archive:
        for name, content in {config_name: config, f"{digest}/layer.tar": layer,
                              "manifest.json": manifest}.items():
            info = tarfile.TarInfo(name)
            info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    print(path)


def write_checksums(directory: Path) -> None:
    names = sorted(path.name for path in directory.glob("*keelson*"))
    (directory / "SHA256SUMS").write_text(run("sha256sum", *names, cwd=directory))


def main() -> None:
    makers = {"tarball": make_tarball, "rpm": make_rpms, "image": make_image, "relink": make_relink_archive}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("formats", nargs="+", choices=makers)
    options = parser.parse_args()
    release = Release(options.build)
    release.packages.mkdir(exist_ok=True)
    for name in options.formats:
        makers[name](release)
    write_checksums(release.packages)


if __name__ == "__main__":
    main()
