"""Collects the files with which a user can link the programs to a changed library.

Section 6 of the LGPL 2.1 allows a static link only if the user gets these files.
"""

import shlex
import shutil
import tempfile
from pathlib import Path

from commands import run
from mirror import Mirror
from notices import UNDER_LGPL, libraries_of_program
from release import COMPONENTS, Release

INSTRUCTIONS = """\
The directory `sources` has the libraries under the LGPL that Keelson's programs contain. Each other
directory has all inputs of one program's link. To use a changed library, replace its archive, such as
libcrypt.a, and run this command in the program's directory. It needs lld 14 or later.

    ld.lld @response.txt

Configure libmicrohttpd with --disable-https. Build the other libraries as their debian/rules do.
"""


def add_link_inputs(release: Release, program: str, root: Path, scratch: Path) -> None:
    words = shlex.split(run("ninja", "-C", release.build, "-t", "commands", "-s", f"bin/{program}"))
    command = [word for word in words if word not in (":", "&&")]
    command[command.index("-o") + 1] = str(scratch / program)
    run(*command, f"-Wl,--strip-all,--reproduce={scratch}/{program}.tar", cwd=release.build)
    run("tar", "-xf", scratch / f"{program}.tar", "-C", root)

    response = root / program / "response.txt"
    options = response.read_text().splitlines(keepends=True)
    response.write_text("".join(line for line in options if "--print-archive-stats" not in line))
    # The instructions must yield the same program.
    run("ld.lld", "@response.txt", cwd=root / program)
    run("cmp", root / program / program, scratch / program)
    (root / program / program).unlink()


def add_sources(release: Release, directory: Path, scratch: Path) -> None:
    mirror = Mirror("source", scratch)
    titles = {library.title for program in COMPONENTS for library in libraries_of_program(release, program)}
    for package, version in map(str.split, sorted(titles)):
        if package in UNDER_LGPL:
            shutil.copytree(mirror.source(package, version), directory / package, symlinks=True)


def make_relink_archive(release: Release) -> None:
    name = f"keelson-{release.version}-relink-{release.machine}"
    with tempfile.TemporaryDirectory(prefix="keelson-relink-") as directory:
        scratch = Path(directory)
        root = scratch / name
        add_sources(release, root / "sources", scratch)
        for program, component in COMPONENTS.items():
            add_link_inputs(release, program, root, scratch)
            shutil.copy(release.build / "notices" / component / "NOTICES", root / program)
        (root / "README").write_text(INSTRUCTIONS)
        run("tar", "--zstd", "--owner=0", "--group=0", "-cf", release.packages / f"{name}.tar.zst", name, cwd=scratch)
