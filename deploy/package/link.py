"""Runs a link command with archives in place of its shared libraries: link.py DIRECTORY COMMAND...

Debian's CMake packages of Abseil and gRPC describe only the shared libraries, so CMake cannot do this.
DIRECTORY holds the output of libraries.py. It also gets PROGRAM.archives, which tells notices.py the
archives that the linker used.
"""

import os
import re
import sys
from pathlib import Path

GLIBC = {"c", "dl", "m", "pthread", "resolv", "rt"}
ARCHIVE_NAMES = {"jemalloc": "jemalloc_pic"}
# An archive does not name its own dependencies. Their order does not matter to lld.
DEPENDENCIES = {"archive": ["acl", "bz2", "lz4", "lzma", "z", "zstd"], "crypto": ["z", "zstd"],
                "curl": ["nghttp2"], "protobuf": ["z"]}


def as_archives(argument: str) -> list[str]:
    if argument.startswith("-Wl,-rpath"):
        return []
    library = re.fullmatch(r"-l([^:]+)|.*/lib([^/]+)\.so[.\d]*", argument)
    if not library or (name := library[1] or library[2]) in GLIBC:
        return [argument]
    return [f"-l:lib{one}.a" for one in [ARCHIVE_NAMES.get(name, name), *DEPENDENCIES.get(name, [])]]


def main() -> None:
    directory, compiler, *arguments = sys.argv[1:]
    program = Path(arguments[arguments.index("-o") + 1]).name
    os.execvp(compiler, [
        compiler, f"-L{directory}", "-fuse-ld=lld", "-static-libstdc++", "-static-libgcc",
        "-Wl,--gc-sections,--as-needed,--build-id=sha1,-z,now",
        f"-Wl,--print-archive-stats={directory}/{program}.archives", f"{directory}/glibc_compat.o",
        *(word for argument in arguments for word in as_archives(argument))])


if __name__ == "__main__":
    main()
