"""Builds the archives that Debian lacks, and copies them to OUT: libraries.py OUT TRIPLET SYSROOT.

Debian's libcurl.a and libmicrohttpd.a need Kerberos and p11-kit, which have no archives. These builds of
Debian's sources leave out the features that need them. Each libNAME.a has a .version and a .copyright
file beside it. The result stays in ~/.cache/keelson until Debian's package or this script changes.
"""

import fcntl
import hashlib
import os
import shutil
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from commands import run
from mirror import Mirror

CFLAGS = "-O1 -fPIC -ffunction-sections -fstack-protector-strong -D_FORTIFY_SOURCE=2"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "keelson" / "libraries"
JOBS = os.environ.get("KEELSON_JOBS") or str(len(os.sched_getaffinity(0)))


@dataclass(frozen=True)
class Target:
    triplet: str
    sysroot: Path


def build_curl(source: Path, target: Target) -> Path:
    # The programs name the bundle of CAs themselves: base/system_cas.h.
    options = {
        "CMAKE_C_COMPILER": f"{target.triplet}-gcc", "CMAKE_C_FLAGS": CFLAGS, "CMAKE_SYSROOT": target.sysroot,
        "CURL_CA_BUNDLE": "none", "CURL_CA_PATH": "/etc/ssl/certs",
        **dict.fromkeys(["HTTP_ONLY", "CURL_USE_OPENSSL", "USE_NGHTTP2"], "ON"),
        **dict.fromkeys(["BUILD_SHARED_LIBS", "BUILD_CURL_EXE", "BUILD_TESTING", "PICKY_COMPILER", "USE_LIBIDN2",
                         "CURL_USE_LIBPSL", "CURL_USE_LIBSSH2", "CURL_ZLIB", "CURL_BROTLI", "CURL_ZSTD"], "OFF")}
    if target.sysroot != Path("/"):
        options |= {"CMAKE_SYSTEM_NAME": "Linux", "HAVE_POLL_FINE": "1"}
    run("cmake", "-G", "Ninja", "-B", "out", *(f"-D{key}={value}" for key, value in options.items()), cwd=source)
    run("ninja", "-C", "out", "-j", JOBS, "lib/libcurl.a", cwd=source)
    return source / "out/lib/libcurl.a"


def build_microhttpd(source: Path, target: Target) -> Path:
    unused = ["shared", "https", "doc", "examples", "curl", "nls", "dependency-tracking"]
    run("./configure", f"--host={target.triplet}", f"CFLAGS={CFLAGS}", *(f"--disable-{part}" for part in unused),
        cwd=source)
    # The times of the unpacked files must not make it call the autotools.
    run("make", "-C", "src/microhttpd", "-j", JOBS, "ACLOCAL=:", "AUTOCONF=:", "AUTOMAKE=:", "AUTOHEADER=:",
        "--old-file=Makefile", "libmicrohttpd.la", cwd=source)
    return source / "src/microhttpd/.libs/libmicrohttpd.a"


def build_all(target: Target, destination: Path) -> None:
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        mirror = Mirror("source", Path(scratch))
        out = Path(scratch) / "out"
        out.mkdir()
        for package, build in {"libmicrohttpd": build_microhttpd, "curl": build_curl}.items():
            source = mirror.source(package)
            archive = Path(shutil.copy(build(source, target), out))
            version = run("dpkg-parsechangelog", "--show-field", "Version", cwd=source)
            archive.with_suffix(".version").write_text(f"{package} {version}")
            shutil.copy(source / "debian/copyright", archive.with_suffix(".copyright"))
        out.rename(destination)


def main() -> None:
    out, target = Path(sys.argv[1]), Target(sys.argv[2], Path(sys.argv[3]))
    versions = run("dpkg-query", f"--admindir={target.sysroot}/var/lib/dpkg", "--show",
                   "libcurl4-openssl-dev", "libmicrohttpd-dev")
    key = hashlib.sha256(versions.encode() + Path(__file__).read_bytes()).hexdigest()[:16]
    cached = CACHE / f"{target.triplet}-{key}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not cached.exists():
            build_all(target, cached)
    shutil.copytree(cached, out, copy_function=shutil.copy, dirs_exist_ok=True)


if __name__ == "__main__":
    main()
