"""The client library serves programs outside of this tree: package_test.py BUILD [--part], from the root.

Installs it to a prefix of its own, looks at what the public headers show, builds tests/package/outside
with CMake and with pkg-config, and runs both against a cluster of deploy/cluster.py. With --part it does so
with tests/package/part, which fetches this clone and builds the library itself.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402: the path comes first

# What an including program must not have to see.
HIDDEN = ("/grpc", "/google/protobuf/", "/client/keelson/internal/", "/recipes/internal/", ".pb.h", "/detour.h")


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    deploy.expect(" ".join(map(str, command)), done.returncode == 0, done.stdout + done.stderr)
    return done.stdout


def check_headers(prefix, work):
    """All public headers in one source, on their own; and what they include, at any depth."""
    include = prefix / "include/keelson"
    headers = sorted(path.relative_to(include) for path in include.rglob("*.h"))
    deploy.expect("headers are installed", Path("client/keelson/client.h") in headers)
    source = work / "all.cc"
    source.write_text("".join(f'#include "{header}"\n' for header in headers))
    flags = ["-std=c++20", "-Wall", "-Wextra", "-Werror", f"-I{include}", str(source)]
    run("c++", "-fsyntax-only", *flags)
    included = run("c++", "-M", *flags).replace("\\\n", " ").split()
    shown = [name for name in included if any(part in name for part in HIDDEN)]
    deploy.expect("they show neither gRPC nor protobuf, nor what is internal", not shown, shown)


def build_with_cmake(prefix, work):
    build = work / "cmake"
    run("cmake", "-S", "tests/package/outside", "-B", str(build), f"-DCMAKE_PREFIX_PATH={prefix}")
    run("cmake", "--build", str(build))
    return build / "outside"


def build_with_pkg_config(prefix, work):
    config = next(prefix.rglob("keelson.pc")).parent
    flags = run("pkg-config", "--cflags", "--libs", "keelson",
                env={**os.environ, "PKG_CONFIG_PATH": str(config)}).split()
    binary = work / "with-pkg-config"
    run("c++", "-std=c++20", "tests/package/outside/main.cc", "-o", str(binary), *flags)
    return binary


def build_as_part(work):
    """A project of its own, by FetchContent: no flags of ours, and nothing but the library."""
    build = work / "part"
    commit = run("git", "rev-parse", "HEAD").strip()
    run("cmake", "-S", "tests/package/part", "-B", str(build), "-G", "Ninja",
        f"-DKEELSON_REPOSITORY=file://{os.getcwd()}", f"-DKEELSON_COMMIT={commit}",
        "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON")
    commands = (build / "compile_commands.json").read_text()
    own = next(line for line in commands.splitlines() if '"command"' in line and "part/main.cc" in line)
    deploy.expect("no flags of ours are in its command", "-Werror" not in own and "keelson-src " not in own,
                  own)
    deploy.expect("it gets no tests and no server", "gtest" not in commands and "/server/" not in commands)
    run("cmake", "--build", str(build))
    return build / "part"


def check_part(build):
    with tempfile.TemporaryDirectory(prefix="keelson-part-") as directory:
        program = build_as_part(Path(directory))
        cluster = deploy.Cluster(f"{build}/bin")
        try:
            cluster.start()
            cluster.wait_healthy()
            said = [run(str(program), cluster.members[0].endpoint) for _ in range(2)]
            deploy.expect("a program with Keelson as a part works", said == ["1\n", "2\n"], said)
        finally:
            cluster.stop()


def check_installed_server(build: str, work: Path) -> None:
    run("cmake", "--install", build, "--component", "server", "--prefix", str(work / "server"))
    unit = (work / "server/lib/systemd/system/kvd.service").read_text()
    deploy.expect("the unit starts the installed program", f"ExecStart={work}/server/bin/kvd " in unit, unit)
    settings = work / "root/etc/keelson/kvd.yaml"
    settings.parent.mkdir(parents=True)
    settings.write_text("name: mine\n")
    run("cmake", "--install", build, "--component", "server", "--prefix", "/usr",
        env={**os.environ, "DESTDIR": str(work / "root")})
    deploy.expect("an installation keeps the settings", settings.read_text() == "name: mine\n")


def main():
    build = sys.argv[1]
    if "--part" in sys.argv:
        check_part(build)
        return
    with tempfile.TemporaryDirectory(prefix="keelson-package-") as directory:
        work = Path(directory)
        prefix = work / "prefix"
        run("cmake", "--install", build, "--component", "client", "--prefix", str(prefix))
        check_installed_server(build, work)
        check_headers(prefix, work)
        programs = [build_with_cmake(prefix, work), build_with_pkg_config(prefix, work)]
        cluster = deploy.Cluster(f"{build}/bin")
        try:
            cluster.start()
            cluster.wait_healthy()
            for program in programs:
                said = run(str(program), cluster.members[0].endpoint)
                deploy.expect(f"{program.name} works", said == "works\n", said)
        finally:
            cluster.stop()


if __name__ == "__main__":
    main()
