"""Unpacks Debian's arm64 packages for the cross compiler: sysroot.py DIRECTORY PACKAGE...

The directory also gets the parts of dpkg's database that tell the package and version of each file.
"""

import os
import sys
import tempfile
from pathlib import Path

from commands import run
from mirror import Mirror


def unpack(package: Path, root: Path) -> None:
    database = root / "var/lib/dpkg"
    files = run("dpkg-deb", "--vextract", package, root).splitlines()
    name = package.name.split("_")[0]
    (database / "info" / f"{name}.list").write_text("".join(f"{file[1:]}\n" for file in files if file[-1] != "/"))
    fields = run("dpkg-deb", "--field", package, "Package", "Source", "Version", "Architecture", "Maintainer",
                 "Description")
    with open(database / "status", "a") as status:
        status.write(f"{fields}Status: install ok installed\n\n")


def make_links_relative(root: Path) -> None:
    for link in list(root.rglob("*")):
        if link.is_symlink() and (target := link.readlink()).is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(root / target.relative_to("/"), link.parent))


def main() -> None:
    destination = Path(sys.argv[1]).resolve()
    destination.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=destination.parent) as scratch:
        root = Path(scratch) / "root"
        (root / "var/lib/dpkg/info").mkdir(parents=True)
        for package in Mirror("arm64", Path(scratch)).packages(sys.argv[2:]):
            unpack(package, root)
        make_links_relative(root)
        root.rename(destination)


if __name__ == "__main__":
    main()
