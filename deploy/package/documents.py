"""Makes what packages have beside the programs, from the programs themselves: documents.py BUILD.

Man pages from --help, completions from `kvctl completion`, and the changelog that Debian asks for.
A second argument names another directory of programs, for a build that cannot run here.
"""

import gzip
import re
import sys
from email.utils import formatdate
from pathlib import Path

from commands import run

MAINTAINER = "Keelson"


def page(name: str, summary: str, text: str, version: str) -> str:
    """A help text as it is: it was written for a terminal."""
    body = text.replace("\\", "\\e")
    lines = ["\\&" + line if line.startswith((".", "'")) else line for line in body.splitlines()]
    title = name.upper().replace("-", "\\-")
    return "\n".join([f'.TH {title} 1 "" "Keelson {version}" "Keelson"', ".SH NAME",
                      f"{name} \\- {summary}", ".SH DESCRIPTION", ".nf",
                      *(line.replace("-", "\\-") for line in lines), ".fi", ""])


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    if path.suffix == ".gz":
        # The same input gives the same file: no name and no time in it.
        path.write_bytes(gzip.compress(text.encode(), mtime=0))
    else:
        path.write_text(text)


def listed_commands(text: str) -> dict[str, str]:
    """The commands that `kvctl help all` lists, with their summaries."""
    found = re.findall(r"^  ([a-z][a-z-]*(?: [a-z][a-z-]*)*)  +(\S.*)$", text, re.MULTILINE)
    return {name: summary for name, summary in found if not name.startswith("kvctl ")}


def main() -> None:
    build = Path(sys.argv[1])
    programs = Path(sys.argv[2]) if sys.argv[2:] else build / "bin"
    version = run(programs / "kvctl", "version").split()[2]
    man = build / "man"
    write(man / "server" / "kvd.1.gz",
          page("kvd", "one member of a Keelson store", run(programs / "kvd", "--help"), version))
    write(man / "agent" / "kvagent.1.gz",
          page("kvagent", "runs containers of a Keelson cluster on this host",
               run(programs / "kvagent", "--help"), version))
    listed = run(programs / "kvctl", "help", "all")
    help_text = "\n".join([run(programs / "kvctl", "help"), listed, run(programs / "kvctl", "help", "flags")])
    write(man / "kvctl" / "kvctl.1.gz",
          page("kvctl", "command line of Keelson and etcd", help_text, version))
    for command, summary in listed_commands(listed).items():
        name = "kvctl-" + command.replace(" ", "-")
        write(man / "kvctl" / f"{name}.1.gz",
              page(name, summary, run(programs / "kvctl", "help", *command.split()), version))
    for shell, path in {"bash": "bash-completion/completions/kvctl",
                        "zsh": "zsh/vendor-completions/_kvctl",
                        "fish": "fish/vendor_completions.d/kvctl.fish"}.items():
        write(build / "completion" / path, run(programs / "kvctl", "completion", shell))
    commit = run("git", "rev-parse", "--short=12", "HEAD").strip()
    write(man / "changelog.gz",
          f"keelson ({version}) stable; urgency=medium\n\n  * Built from commit {commit}.\n\n"
          f" -- {MAINTAINER} <keelson@packages.invalid>  {formatdate(localtime=True)}\n")
    print(f"{len(list(man.rglob('*.1.gz')))} man pages of version {version}")


if __name__ == "__main__":
    main()
