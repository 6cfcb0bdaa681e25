"""Backup targets for a lab. They are on the user's machine, so they survive the loss of all hosts.

    target = backup_targets.s3(lab)   # or sftp(lab), or directory(lab)
    target.add()
    lab.kvctl("backup-target", "default", target.name)
"""

import base64
import hashlib
import json
import os
from dataclasses import dataclass, field
from pathlib import Path

from lab.cache import cached
from lab.cluster import Lab
from lab.commands import Done, Word, run, wait_until
from lab.debian import unpacked
from lab.machine import USER_ADDRESS, Machine

RECOVERY_FILE = "/home/me/recovery.json"  # on the user's machine


@dataclass
class Target:
    lab: Lab
    name: str  # also of the server's daemon
    location: str
    files: str  # where the user's machine has the target's files
    flags: list[str] = field(default_factory=list)
    variables: dict[str, str] = field(default_factory=dict)

    def add(self, check: bool = True, recovery_file: str = RECOVERY_FILE) -> Done:
        return self.lab.user.run(
            "env", *(f"{name}={value}" for name, value in self.variables.items()), "kvctl",
            "backup-target", "add", self.name, self.location, "--recovery-file", recovery_file,
            *self.flags, check=check, timeout=400)

    def restic(self, repository: str, *words: Word, check: bool = True) -> Done:
        """Runs restic alone on the files of "cluster" or "apps/APP"."""
        entry = json.loads(self.lab.user.path(RECOVERY_FILE).read_text())["targets"][self.name]
        password = entry["cluster_password" if repository == "cluster" else "password"]
        return self.lab.user.run("env", f"RESTIC_PASSWORD={password}", "restic", "--no-cache", "--repo",
                                 f"{self.files}/{repository}", *words, check=check, timeout=300)


def _wait_for_port(user: Machine, port: int) -> None:
    wait_until(f"a server listens on port {port}",
               lambda: user.run("ss", "-Hltn", f"sport = {port}").stdout, 60)


def directory(lab: Lab) -> Target:
    path = lab.shared / "backups"
    path.mkdir(exist_ok=True)
    return Target(lab, "directory", str(path), str(path))


def sftp(lab: Lab) -> Target:
    """Mount a small tmpfs on `files` to get a target that fills up."""
    location, *flags = start_sftp(lab.user)
    return Target(lab, "sftp", location, "/srv/sftp", flags)


def start_sftp(user: Machine) -> list[str]:
    """Starts OpenSSH's server. Returns the location and the flags for `kvctl backup-target add`."""
    sshd = unpacked("sshd", "bookworm", ["openssh-server", "libwrap0"])
    home, port = "/srv/sshd", 2222
    user.sh(f"""set -e; mkdir -p {home} /srv/sftp /run/sshd; cd {home}
        id sshd || useradd --system sshd
        id backups || useradd --system --password '*' --home-dir /srv/sftp backups
        chown backups /srv/sftp
        for key in host client; do [ -e $key ] || ssh-keygen -q -t ed25519 -N '' -f $key; done
        echo "[{USER_ADDRESS}]:{port} $(cat host.pub)" > known_hosts""")
    user.write(f"{home}/config", f"ListenAddress {USER_ADDRESS}:{port}\nHostKey {home}/host\n"
                   f"AuthorizedKeysFile {home}/client.pub\nPasswordAuthentication no\n"
                   "Subsystem sftp internal-sftp\nForceCommand internal-sftp\n")
    user.start("sftp", sshd / "usr/sbin/sshd", "-D", "-e", "-f", f"{home}/config",
                   LD_LIBRARY_PATH=str(next(sshd.rglob("libwrap.so.0")).parent))
    _wait_for_port(user, port)
    return [f"sftp://backups@{USER_ADDRESS}:{port}//srv/sftp",
            "--ssh-key", f"{home}/client", "--known-hosts", f"{home}/known_hosts"]


def s3(lab: Lab) -> Target:
    key, secret, port = "lab-key", "lab-secret-5e1c07", 9000
    lab.user.run("mkdir", "-p", "/srv/s3/backups")
    lab.user.start("s3", lab.user.install(_rclone()), "serve", "s3", "/srv/s3", "--addr",
                   f"{USER_ADDRESS}:{port}", "--auth-key", f"{key},{secret}")
    _wait_for_port(lab.user, port)
    return Target(lab, "s3", f"s3:http://{USER_ADDRESS}:{port}/backups", "/srv/s3/backups",
                  variables={"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret})


def rest(lab: Lab) -> Target:
    """Starts restic's own server, which refuses to delete."""
    server = unpacked("rest-server", "trixie", ["restic-rest-server"]) / "usr/bin/restic-rest-server"
    password, port = "lab-secret-91d4/a7", 8000
    digest = base64.b64encode(hashlib.sha1(password.encode()).digest()).decode()
    lab.user.run("mkdir", "-p", "/srv/rest")
    lab.user.write("/srv/rest/.htpasswd", f"lab:{{SHA}}{digest}\n")
    lab.user.start("rest", lab.user.install(server), "--append-only", "--private-repos", "--path", "/srv/rest",
                   "--listen", f"{USER_ADDRESS}:{port}")
    _wait_for_port(lab.user, port)
    return Target(lab, "rest", f"rest:http://{USER_ADDRESS}:{port}/lab", "/srv/rest/lab",
                  variables={"RESTIC_REST_USERNAME": "lab", "RESTIC_REST_PASSWORD": password})


def _rclone() -> Path:
    """Debian's rclone lacks `serve s3`. Set KEELSON_RCLONE to one of 1.65 or later to save the build."""
    if given := os.environ.get("KEELSON_RCLONE"):
        return Path(given)
    return cached("rclone", "building rclone", _build_rclone) / "rclone"


def _build_rclone(scratch: Path, result: Path) -> None:
    """Builds only `serve s3` and the local backend, which are a small part of the whole."""
    module = "github.com/rclone/rclone"
    (scratch / "go.mod").write_text(f"module lab\ngo 1.21\nrequire {module} v1.68.2\n")
    (scratch / "main.go").write_text(f"""package main
import (_ "{module}/backend/local"; "{module}/cmd"; "{module}/cmd/serve/s3"; "github.com/spf13/cobra")
func main() {{
    serve := &cobra.Command{{Use: "serve"}}
    serve.AddCommand(s3.Command)
    cmd.Root.AddCommand(serve)
    cmd.Main()
}}
""")
    # The Go of Debian 12 is too old for it.
    go = unpacked("go", "trixie", ["golang-1.24-go", "golang-1.24-src"]) / "usr/lib/go-1.24"
    run("env", f"--chdir={scratch}", "CGO_ENABLED=0", f"GOROOT={go}", go / "bin/go", "build", "-mod=mod", "-buildvcs=false",
        "-o", result / "rclone", timeout=1800)
