"""Compiles the sources of libkeelson and kvctl for macOS on arm64, with zig. Nothing is linked.

zig has the C headers of macOS and libc++. The headers of the other libraries are Debian's.
"""

import argparse
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.cache import cached
from lab.commands import REPOSITORY, run

ZIG = "0.17.1"
LIBRARY_HEADERS = ("absl", "archive.h", "archive_entry.h", "curl", "google", "grpc", "grpcpp", "kainjow",
                   "libtsm.h", "microhttpd.h", "openssl", "xxhash.h", "yaml.h", "zconf.h", "zlib.h")
# zig leaves these headers of macOS out. Both systems have the resolver of BIND, so Debian's
# declarations stand in for it. Those for extended attributes follow the manual pages of macOS.
RESOLVER_HEADERS = ("resolv.h", "arpa/nameser.h", "bits/types/res_state.h")
STAND_INS = {
    "arpa/nameser_compat.h": "",
    "sys/xattr.h": """#define XATTR_NOFOLLOW 1
        extern "C" ssize_t getxattr(const char*, const char*, void*, size_t, u_int32_t, int);
        extern "C" ssize_t listxattr(const char*, char*, size_t, int);
        extern "C" int setxattr(const char*, const char*, const void*, size_t, u_int32_t, int);
        extern "C" int removexattr(const char*, const char*, int);""",
}
GLIBC_MACROS = ("-D__THROW=", "-D__attribute_deprecated__=", "-D__attribute_deprecated_msg__(text)=")
FLAGS = ("-target", "aarch64-macos", "-std=c++20", "-O0", "-g0", "-fno-sanitize=undefined", "-DNDEBUG", "-w")


def zig() -> Path:
    def make(work: Path, result: Path) -> None:
        run(sys.executable, "-m", "venv", work / "venv")
        run(work / "venv/bin/pip", "install", "--target", result, f"ziglang=={ZIG}", timeout=900)

    return cached(f"zig-{ZIG}", "downloading zig", make) / "ziglang/zig"


def include_flags(work: Path) -> list[str]:
    """Makes the headers of the libraries visible, but not those of glibc beside them."""
    flags = [*GLIBC_MACROS, "-isystem", str(work)]
    for name, text in STAND_INS.items():
        (work / name).parent.mkdir()
        (work / name).write_text(text)
    for system in (Path("/usr/include"), Path("/usr/include", run("g++", "-print-multiarch").stdout.strip())):
        links = work / system.name
        for name in LIBRARY_HEADERS + RESOLVER_HEADERS:
            (links / name).parent.mkdir(parents=True, exist_ok=True)
            (links / name).symlink_to(system / name)
        flags += ["-isystem", str(links)]
    return flags


def units_of_kvctl(build: Path) -> dict[str, str]:
    """Returns the text of each batch and single source, by its name. kvctl contains libkeelson."""
    commands = run("ninja", "-C", build, "-t", "commands", "kvctl").stdout
    files = map(Path, re.findall(r" -c (\S+\.cc)$", commands, re.MULTILINE))
    return {file.name: file.read_text().replace("base/os_linux.cc", "base/os_macos.cc") for file in files}


def compiles(compiler: list[str], file: Path, text: str) -> bool:
    file.write_text(text)
    done = subprocess.run([*compiler, "-c", file, "-o", file.with_suffix(".o")],
                          capture_output=True, text=True, check=False)
    print(f"{done.stderr}{file.name}: {'compiles' if done.returncode == 0 else 'FAILED'}")
    return done.returncode == 0


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev test --macos", description=__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="compile only the batches whose names match")
    parser.add_argument("--build", type=Path, default=REPOSITORY / "build/release", help=argparse.SUPPRESS)
    parser.add_argument("--jobs", type=int, required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    units = {name: text for name, text in units_of_kvctl(options.build).items() if re.search(options.only, name)}
    if not units:
        parser.error(f"no batch matches {options.only}")
    with tempfile.TemporaryDirectory() as work, ThreadPoolExecutor(options.jobs) as pool:
        compiler = ["env", f"ZIG_GLOBAL_CACHE_DIR={work}/cache", str(zig()), "c++", *FLAGS, f"-I{REPOSITORY}",
                    f"-I{options.build}/gen", *include_flags(Path(work))]
        results = list(pool.map(lambda name: compiles(compiler, Path(work, name), units[name]), units))
    print(f"macOS: {len(results)} units, of which {results.count(False)} failed")
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
