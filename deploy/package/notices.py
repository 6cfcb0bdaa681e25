"""Lists the libraries inside each program, and collects their licence notices: notices.py BUILD.

The linker reports the archives that it used, and dpkg knows their packages. The results are
LIBRARIES and NOTICES in BUILD/notices/COMPONENT.
"""

import functools
import re
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from commands import run
from release import COMPONENTS, Release

# The linker never sees these libraries. Each program lists all of them.
HEADER_ONLY = ["libasio-dev", "libkainjow-mustache-dev", "libxxhash-dev"]
# These source packages put code under the LGPL into a program: see relink.py.
UNDER_LGPL = {"acl", "libmicrohttpd", "libtsm", "libxcrypt"}
COMMON_LICENCES = Path("/usr/share/common-licenses")
RELINKING = """\
The GNU Lesser General Public License 2.1 covers all or part of these libraries, and their use: {}.
The release's file keelson-VERSION-relink-ARCH.tar.zst has their sources, and all that is needed to link
this program to a changed version of them.
"""


@dataclass(frozen=True, order=True)
class Library:
    title: str  # Debian's source package and its version.
    notice: str


def dpkg_query(root: Path, *words: object) -> str:
    return run("dpkg-query", f"--admindir={root}/var/lib/dpkg", *words)


@functools.cache
def library_of_package(root: Path, package: str) -> Library:
    return Library(dpkg_query(root, "--show", "--showformat=${source:Package} ${source:Version}", package),
                   (root / "usr/share/doc" / package.split(":")[0] / "copyright").read_text())


def libraries_of_files(root: Path, files: list[Path]) -> set[Library]:
    owners = dpkg_query(root, "--search", *("/" / file.relative_to(root) for file in files)) if files else ""
    return {library_of_package(root, line.split(": ")[0]) for line in owners.splitlines()}


def libraries_of_program(release: Release, program: str) -> set[Library]:
    portable = release.build / "portable"
    rows = [line.split("\t") for line in (portable / f"{program}.archives").read_text().splitlines()[1:]]
    # Keelson's own archives have relative paths.
    used = {Path(path).resolve() for _, extracted, path in rows if int(extracted) and path.startswith("/")}
    rebuilt = {path for path in used if path.parent == portable}
    of_sysroot = {path for path in used - rebuilt if path.is_relative_to(release.sysroot)}
    return {*(Library(path.with_suffix(".version").read_text().strip(), path.with_suffix(".copyright").read_text())
              for path in rebuilt),
            *libraries_of_files(release.sysroot, sorted(of_sysroot)),
            *libraries_of_files(Path("/"), sorted(used - rebuilt - of_sysroot)),  # A cross compiler's own.
            *(library_of_package(release.sysroot, package) for package in HEADER_ONLY)}


def write_notices(libraries: Iterable[Library], directory: Path) -> None:
    sections = [(library.title, library.notice) for library in sorted(libraries)]
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "LIBRARIES").write_text("".join(sorted({f"{title}\n" for title, _ in sections})))
    # Debian's notices refer to these texts, which other systems do not have.
    cited = {name for _, text in sections for name in re.findall(r"common-licenses/([\w.-]*\w)", text)}
    under_lgpl = sorted(UNDER_LGPL & {title.split()[0] for title, _ in sections})
    if under_lgpl:
        cited.add("LGPL-2.1")
        sections.insert(0, ("Libraries under the LGPL", RELINKING.format(", ".join(under_lgpl))))
    sections += [(str(path), path.read_text()) for path in sorted(COMMON_LICENCES.iterdir()) if path.name in cited]
    (directory / "NOTICES").write_text(
        "This software contains the following libraries. Each title names a source package of Debian and its\n"
        "version. https://snapshot.debian.org has their sources.\n"
        + "".join(f"\n{title}\n{'=' * len(title)}\n\n{text}" for title, text in sections))


def main() -> None:
    release = Release(Path(sys.argv[1]))
    for program, component in COMPONENTS.items():
        write_notices(libraries_of_program(release, program), release.build / "notices" / component)


if __name__ == "__main__":
    main()
