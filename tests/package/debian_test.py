"""Installs our packages on fresh Debian 12 machines, and follows the manual there.

Run it as root, from the repository's root: ./dev package --test [OLDER.deb].
"""

import argparse
import contextlib
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, "deploy")
import operating  # noqa: E402: the path comes first
from machine import Machine, download_dependencies, make_origin, run, wait_until  # noqa: E402
from manual import Page  # noqa: E402
from network import three_namespaces  # noqa: E402


def renumbered(build: Path, out: Path) -> Path:
    """Returns today's server package under an earlier version number."""
    run("cpack", "--config", build / "CPackConfig.cmake", "-B", out, "-D", "CPACK_PACKAGE_VERSION=0.0.1",
        "-D", "CPACK_COMPONENTS_ALL=server", "-D", "CPACK_OUTPUT_FILE_PREFIX=")
    return next(out.glob("keelson-server_0.0.1*.deb"))


def the_tarball_needs_no_package(machine: Machine, page: Page) -> None:
    machine.type(page.line("tar "))
    machine.launch("by-hand", page.line("kvd"))
    machine.wait_for_store(10)
    machine.type("kvctl put greeting hello; kvagent --version; systemctl stop by-hand; test -d default.etcd")
    machine.run("systemd-analyze", "verify", "--man=no", "kvd.service")
    platforms = Page("docs/start/platforms.md")
    for beginning in ("systemd-sysusers", "mkdir ", "cp ", "systemctl enable"):
        machine.type(platforms.line(beginning))
    machine.type("kvctl put greeting hello; systemctl disable --now kvd; userdel keelson")
    machine.type("rm -r /usr/local/* default.etcd /etc/keelson /var/lib/keelson")


def a_member_serves_once_it_is_installed(machine: Machine) -> None:
    readme = Page("README.md")
    began = time.monotonic()
    machine.type(readme.line("apt install ./keelson-server"))
    installed = time.monotonic()
    machine.type(readme.line("kvctl put"))
    stored = time.monotonic()
    wait_until(lambda: machine.answers("systemctl", "is-active", "kvd"), "it tells systemd that it serves", 10)
    print(f"installed in {installed - began:.1f} s, first key {stored - installed:.1f} s later")
    machine.run("systemd-analyze", "verify", "--man=no", "kvd.service")


def a_restart_of_the_machine_keeps_the_data(machine: Machine) -> None:
    machine.stop()
    machine.start()
    assert machine.value("greeting") == "hello"


def all_packages_work_and_tell_one_version(machine: Machine) -> None:
    # An engine can't run in such a machine; tests/lab tries the agent on real ones.
    machine.run("systemctl", "mask", "docker.service", "docker.socket", "containerd.service")
    machine.type("apt install ./keelson-agent_*.deb ./libkeelson-dev_*.deb g++ pkg-config curl")
    machine.run("systemd-analyze", "verify", "--man=no", "kvagent.service")
    machine.type("c++ -std=c++20 main.cc $(pkg-config --cflags --libs keelson)")
    assert machine.type("./a.out 127.0.0.1:2379") == "works\n"
    version = machine.run("dpkg-query", "--show", "--showformat=${Version}", "keelson-server")
    for line in ("kvd --version", "kvagent --version", "kvctl version", "journalctl --unit kvd",
                 "curl -s http://127.0.0.1:2379/version", "pkg-config --modversion keelson",
                 "echo KEELSON_CLIENT_VERSION | cpp -P -include keelson/version.h"):
        assert version in machine.type(line), f"'{line}' does not tell {version}"


def a_removal_keeps_the_data(machine: Machine) -> None:
    machine.type("apt remove keelson-server keelson-agent")
    assert not machine.answers("kvctl", "--command-timeout=1s", "get", "greeting"), "a removal stops the member"
    assert (machine.root / "var/lib/keelson/data").exists()


def data_moves_from_etcd_and_back(machine: Machine) -> None:
    page = Page("docs/migrate/from-etcd.md")
    machine.type("apt install etcd-server etcd-client; etcdctl put from etcd")
    for beginning in ("etcdctl snapshot save", "systemctl disable", "apt install", "kvd snapshot status",
                      "systemctl stop kvd", "mv ", "kvd snapshot restore", "chown", "systemctl start"):
        machine.type(page.line(beginning))
    assert machine.value("from") == "etcd"
    machine.type("etcdctl put and back")
    for beginning in ("kvctl snapshot save", "kvd snapshot convert", "systemctl stop kvd"):
        machine.type(page.line(beginning))
    machine.type(page.line("etcdutl").replace("etcdutl", "etcdctl"))  # as the page says of older versions
    machine.launch("back", "etcd --data-dir new.etcd")
    machine.wait_for_store()
    assert (machine.value("from"), machine.value("and")) == ("etcd", "back")
    page.require_all_taken()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("older", type=Path, nargs="?",
                        help="the server package to upgrade from (default: today's under a lower number)")
    options = parser.parse_args()
    build = options.build.resolve()
    page = Page("docs/store/operating.md")
    with tempfile.TemporaryDirectory(prefix="keelson-debian-") as directory, three_namespaces() as networks:
        scratch = Path(directory)
        origin = scratch / "origin"
        make_origin(origin, [*build.glob("packages/*.deb"), *build.glob("packages/*.tar.gz"),
                             Path("tests/package/outside/main.cc")],
                    ["etcd-server", "etcd-client", "g++", "pkg-config", "curl"])
        if options.older:
            download_dependencies(origin, options.older)
        with Machine(scratch / "single", origin, networks[0]) as machine:
            the_tarball_needs_no_package(machine, page)
            a_member_serves_once_it_is_installed(machine)
            a_restart_of_the_machine_keeps_the_data(machine)
            all_packages_work_and_tell_one_version(machine)
            a_removal_keeps_the_data(machine)
        with Machine(scratch / "etcd", origin, networks[0]) as machine:
            data_moves_from_etcd_and_back(machine)
        with contextlib.ExitStack() as stack:
            machines = [stack.enter_context(Machine(scratch / f"m{number}", origin, network))
                        for number, network in enumerate(networks, 1)]
            operating.follow(page, machines, options.older or renumbered(build, scratch / "older"))
    page.require_all_taken()
    print("packages: the commands of docs/store/operating.md and docs/migrate/from-etcd.md work as printed")


if __name__ == "__main__":
    main()
