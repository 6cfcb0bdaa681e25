"""Images of real programs, made once from Debian's packages and kept in build/lab.

Each image stands in for the public image of its name, with the same paths, users, volumes, ports
and stop signal. BusyBox provides the shell and the usual tools.
"""

import hashlib
import json
import shutil
from dataclasses import dataclass, field
from pathlib import Path

from lab.cache import cached
from lab.commands import run
from lab.debian import Archive

SUITE = "bookworm"
FILES = Path(__file__).with_name("image_files")  # IMAGE/ is copied over the image's root.
PATH = "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# Other dependencies serve installation scripts and init systems, which an image does not run.
NEEDED_DEPENDENCIES = ("lib", "python3", "zlib")
UNNEEDED_LIBRARY = "libllvm"  # PostgreSQL loads these 100 MB only to compile expensive queries.
UNNEEDED_FILES = ("usr/share/doc", "usr/share/man", "usr/share/locale", "usr/lib/*/gconv",
                  "usr/lib/postgresql/*/lib/bitcode", "usr/lib/postgresql/*/lib/llvmjit*",
                  "usr/share/postgresql/*/man")


@dataclass(frozen=True)
class Recipe:
    name: str
    tag: str
    packages: tuple[str, ...]
    setup: str  # a shell script that runs in the image; it also proves that the programs start
    config: dict[str, object] = field(default_factory=dict)  # as in the OCI image specification


RECIPES = (
    Recipe("postgres", "15", ("postgresql-15", "postgresql-client-15", "tzdata", "gosu"),
           "mkdir -p /var/lib/postgresql/data /run/postgresql; /usr/lib/postgresql/15/bin/postgres -V",
           {"Env": [f"{PATH}:/usr/lib/postgresql/15/bin", "PGDATA=/var/lib/postgresql/data"],
            "Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["postgres"], "StopSignal": "SIGINT",
            "Volumes": {"/var/lib/postgresql/data": {}}, "ExposedPorts": {"5432/tcp": {}}}),
    Recipe("redis", "7", ("redis-server", "redis-tools", "gosu"),
           "mkdir /data; redis-server --version",
           {"Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["redis-server"], "WorkingDir": "/data",
            "Volumes": {"/data": {}}, "ExposedPorts": {"6379/tcp": {}}}),
    Recipe("nginx", "1.22", ("nginx",),
           "mkdir -p /etc/nginx/conf.d /var/lib/nginx /var/log/nginx; nginx -v",
           {"Cmd": ["nginx", "-g", "daemon off;"], "StopSignal": "SIGQUIT",
            "ExposedPorts": {"80/tcp": {}}}),
    # The lab has no package index, so the image already has what the shop's `pip install` asks for.
    # The imports leave compiled modules behind, which saves each container a second at its start.
    Recipe("python", "3.11", ("python3-pip", "gunicorn", "python3-psycopg2", "python3-redis"),
           "ln -s python3 /usr/bin/python; rm /usr/lib/python3*/EXTERNALLY-MANAGED;"
           "pip install --no-index --no-cache-dir gunicorn psycopg2 redis;"
           "python -c 'import gunicorn.app.wsgiapp, gunicorn.workers.sync, psycopg2, redis'",
           {"Cmd": ["python3"]}),
)


def images() -> Path:
    """Returns a directory with NAME.tar.gz, the only layer, and NAME.json for each recipe."""
    sources = [Path(__file__), *sorted(path for path in FILES.rglob("*") if path.is_file())]
    version = hashlib.sha256(b"".join(path.read_bytes() for path in sources)).hexdigest()[:12]
    names = ", ".join(recipe.name for recipe in RECIPES)
    return cached(f"images-{version}", f"making images of {names}", make_all)


def make_all(scratch: Path, target: Path) -> None:
    archive = Archive(SUITE, scratch)
    for recipe in RECIPES:
        make_root(recipe, archive, scratch / recipe.name)
        pack(recipe, scratch / recipe.name, target)


def with_libraries(archive: Archive, packages: set[str]) -> set[str]:
    found, new = set(packages), packages
    while new:
        new = {name for name in archive.dependencies(new) - found
               if name.startswith(NEEDED_DEPENDENCIES) and not name.startswith(UNNEEDED_LIBRARY)}
        found |= new
    return found


def make_root(recipe: Recipe, archive: Archive, root: Path) -> None:
    archive.unpack(with_libraries(archive, {"busybox", *recipe.packages}), root)
    run("rm", "-rf", *(path for pattern in UNNEEDED_FILES for path in root.glob(pattern)))
    for directory in ("etc", "root", "run", "tmp", "var"):
        (root / directory).mkdir(exist_ok=True)
    (root / "tmp").chmod(0o1777)
    (root / "var" / "run").symlink_to("../run")
    accounts = {"root": 0, recipe.name: 999, "nobody": 65534}
    (root / "etc" / "passwd").write_text("".join(
        f"{name}:x:{number}:{number}::{'/' if number else '/root'}:/bin/sh\n"
        for name, number in accounts.items()))
    (root / "etc" / "group").write_text("".join(
        f"{name}:x:{number}:\n" for name, number in accounts.items()))
    if (FILES / recipe.name).exists():
        shutil.copytree(FILES / recipe.name, root, dirs_exist_ok=True)
    for tool in run("chroot", root, "/bin/busybox", "--list").stdout.split():
        if tool != "busybox":
            (root / "bin" / tool).symlink_to("busybox")
    run("env", "--ignore-environment", PATH, "chroot", root, "/bin/sh", "-ec", recipe.setup,
        timeout=300)


def pack(recipe: Recipe, root: Path, target: Path) -> None:
    layer = target / f"{recipe.name}.tar"
    # The modes must not depend on the umask of the checkout or of this process.
    run("tar", "--numeric-owner", "--owner=0", "--group=0", "--mode=go+rX", "-C", root, "-cf", layer,
        ".", timeout=300)
    (target / f"{recipe.name}.json").write_text(json.dumps({
        "architecture": run("dpkg", "--print-architecture").stdout.strip(), "os": "linux",
        "config": {"Env": [PATH], **recipe.config}, "history": [{"created_by": "Debian's packages"}],
        "rootfs": {"type": "layers",
                   "diff_ids": [f"sha256:{hashlib.sha256(layer.read_bytes()).hexdigest()}"]}}))
    run("gzip", "--fast", layer, timeout=300)
