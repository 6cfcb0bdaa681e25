"""Downloads from the Debian mirrors of this machine. It needs no root, and leaves apt's own state alone."""

import sys
from pathlib import Path

from commands import run

KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


class Mirror:
    """The constructor downloads the index to `scratch`. The architecture `source` selects source packages."""

    def __init__(self, architecture: str, scratch: Path) -> None:
        self._scratch = scratch
        kind = "deb-src" if architecture == "source" else "deb"
        sources = run("apt-get", "indextargets", "--format",
                      f"{kind} [signed-by={KEYRING}] $(REPO_URI) $(RELEASE) main",
                      "Origin: Debian", "Component: main", "Identifier: Packages")
        if not sources.strip():
            sys.exit("apt has no index of a Debian mirror. Releases are built on Debian; "
                     "there, run: sudo apt-get update")
        for folder in ("lists", "archives"):
            (scratch / folder / "partial").mkdir(parents=True)
        (scratch / "sources.list").write_text("\n".join(sorted(set(sources.splitlines()))) + "\n")
        # The machine's hooks would clean the machine's cache.
        (scratch / "apt.conf").write_text("#clear APT::Update;\n")
        self._options = {
            "Dir::Etc::SourceList": scratch / "sources.list", "Dir::Etc::SourceParts": "-",
            "Dir::State::Lists": scratch / "lists", "Dir::State::status": "/dev/null", "Dir::Cache": scratch,
            "Acquire::Languages": "none", "Acquire::Retries": 3, "Debug::NoLocking": "true"}
        if kind == "deb":
            self._options |= {"APT::Architecture": architecture, "APT::Architectures": architecture}
        self._apt_get("update", "--error-on=any")

    def _apt_get(self, *words: str) -> None:
        run("apt-get", "--config-file=apt.conf", *(f"--option={key}={value}" for key, value in self._options.items()),
            *words, cwd=self._scratch)

    def source(self, package: str, version: str | None = None) -> Path:
        """Returns the package's source tree, with Debian's patches."""
        self._apt_get("source", f"{package}={version}" if version else package)
        return next(self._scratch.glob(f"{package}-*/debian")).parent

    def packages(self, names: list[str]) -> list[Path]:
        """Returns the files of the packages and of all their dependencies."""
        self._apt_get("install", "--yes", "--download-only", "--no-install-recommends", *names)
        return sorted(self._scratch.glob("archives/*.deb"))
