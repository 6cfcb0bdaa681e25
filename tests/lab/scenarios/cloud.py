"""A cluster behind one-to-one NAT, used from a computer that reaches only SSH."""

import json
import re
import time
from pathlib import Path

from lab.check import scenario
from lab.cloud import DOMAIN, PRIVATE_NETWORK, Cloud, CloudProvider, cloud, public_address
from lab.commands import require, say, wait_until
from lab.machine import Machine, python_module
from lab.problems.reports import CONSOLE
from lab.rented import RentedMachine
from lab.web import visit


def leftovers(user: Machine) -> str:
    return user.sh("ls -d /tmp/kvctl-*; pgrep --list-full --exact --runstates R,S,D,T ssh", check=False).stdout


def require_container_commands(made: Cloud, *flags: str) -> None:
    shop = made.shop
    (shop.directory / "sent").write_text(text := f"{time.time()}\n" * 100_000)
    shop.run(*flags, "cp", "sent", "db:/tmp/sent")
    require(shop.run(*flags, "exec", "-T", "db", "cat", "/tmp/sent").stdout == text, "cp or exec changed the file")
    require("ready to accept" in shop.run(*flags, "logs", "db").stdout, "the database's log is missing")


def require_public_addresses(made: Cloud) -> None:
    public = [public_address(machine) for machine in made.site.machines]
    labels = [one["settings"]["labels"]["keelson.public-address"] for one in made.site.json("node", "ls")["nodes"]]
    require(labels == public, f"the public addresses are {labels}")
    printed = made.shop.run("port", "proxy", "80").stdout
    require(printed.split(":")[0] in public, f"`kvctl port` prints {printed}")
    made.site.require_refusal(["node", "label", "h1", "keelson.public-address=h1.example.com"], "IPv4 address")


def require_further_logins(made: Cloud) -> None:
    site, first = made.site, made.site.machines[0]

    def log_in(name: str, address: str, *flags: str) -> None:
        token = site.kvctl("token", "create", "--role", "admin").stdout.strip()
        site.kvctl("login", "--context", name, "--name", name, "--token", token,
                   "--endpoints", f"https://{address}:2379", *flags)
        require_container_commands(made, "--context", name)

    log_in("colleague", first.address, "--via", first.login)
    with site.opened("2379, 7600"):
        log_in("without-ssh", public_address(first))


def is_healthy(site: CloudProvider) -> bool:
    """`doctor` also fails for slow syncs, which depend on the load of the lab's machine."""
    report = site.kvctl("doctor", check=False).stdout
    return "ok reach: 3 of 3" in report and not re.search(r"^FAILURE (?!disk: .* syncs)", report, re.MULTILINE)


def require_health(site: CloudProvider) -> None:
    require(is_healthy(site), "`kvctl doctor` reports a failure")
    with site.opened("2379"):
        for machine in site.machines:
            page = site.user.run("curl", "--insecure", f"https://{public_address(machine)}:2379/health").stdout
            require(json.loads(page)["health"] == "true", f"/health of {machine.name} is {page}")


def call_console(user: Machine, name: str, secret: str, body: dict[str, object]) -> str:
    return user.run("curl", "--silent", "--header", f"Origin: {CONSOLE}", "--header",
                    f"Authorization: Bearer {secret}", "--json", json.dumps(body), f"{CONSOLE}/api/{name}").stdout


def start_console(user: Machine) -> str:
    """Returns the secret of a session."""
    listeners = set(user.run("ss", "-Hltn").stdout.split())
    user.start("console", "kvctl", "ui", "--no-browser", "--port=8700")
    wait_until("the console prints its address", lambda: "token=" in user.news("console"), 30)
    new = {word for word in set(user.run("ss", "-Hltn").stdout.split()) - listeners if re.search(r":\d+$", word)}
    require(new == {"127.0.0.1:8700"}, f"kvctl listens on {new}")
    require(user.sh("stat --format %a /tmp/kvctl-*").stdout == "700\n", "other users can enter the sockets' directory")
    token = re.findall(r"token=(\w+)", user.news("console"))[0]
    return str(json.loads(call_console(user, "sign-in", token, {}))["secret"])


def connect_through(site: CloudProvider, first: Machine) -> None:
    machines = sorted(site.machines, key=lambda one: one is not first)
    site.user.write("/root/.config/keelson/default/via", "".join(f"machine {one.login}\n" for one in machines))


def machine_without_data(site: CloudProvider) -> RentedMachine:
    return next(one for one in site.machines if not re.search("postgres|redis", one.run("ps", "-e").stdout))


def require_one_warning(site: CloudProvider, warning: str) -> None:
    """Only the first command tries the faulty machine. A wait for its member would outlast the second one."""
    first = site.kvctl("put", "greeting", "hello", "--command-timeout=30s").stderr
    require(warning in first, f"the first command prints: {first}")
    second = site.kvctl("put", "greeting", "hello", "--dial-timeout=1m").stderr
    require(not second, f"the second command prints: {second}")


def cut_the_gateway_off(site: CloudProvider) -> None:
    machine, user = machine_without_data(site), site.user
    connect_through(site, machine)
    user.start("watch", "kvctl", "watch", "greeting")
    wait_until("the watch runs", lambda: site.kvctl("put", "greeting", "before") and "before" in user.news("watch"), 30)

    machine.run("nft", "--file", "-", stdin=f"""table ip cut {{ chain peers {{
      type filter hook prerouting priority raw; iifname eth0 ip saddr {PRIVATE_NETWORK}.0/24 drop; }}; }}""")
    require_one_warning(site, f"{machine.login} reaches 1 of 3 members")
    wait_until("the watch continues through another machine", lambda: "hello" in user.news("watch"), 60)
    machine.run("nft", "delete table ip cut")
    user.kill("watch")
    wait_until("a killed kvctl leaves nothing behind", lambda: not leftovers(user), 10)
    wait_until("the cluster is healthy", lambda: is_healthy(site), 180, 2)


def require_direct_path_to_another_store(site: CloudProvider, programs: Path) -> None:
    """Through SSH, this address would lead to a machine of the cluster."""
    plain, secure = "http://127.0.0.1:12379", "https://127.0.0.1:12379"
    site.user.write("/root/secret", site.machines[0].path("/etc/keelson/cluster.secret").read_text(), 0o600)
    site.user.start("kvd", site.user.install(programs / "kvd"), "--data-dir=/root/other",
                    "--cluster-secret-file=/root/secret", f"--listen-client-urls={plain},{secure}",
                    f"--advertise-client-urls={secure}")
    wait_until("the other store serves",
               lambda: site.kvctl("put", "a", "b", "--endpoints", plain, check=False).returncode == 0, 30)
    for url in (plain, secure):
        site.kvctl("put", "copied/key", url)
        site.kvctl("export", "--prefix", "copied/", "--to", url)
        require(url in site.kvctl("get", "copied/key", "--endpoints", plain).stdout, f"no key was copied to {url}")
    site.user.kill("kvd")


def lose_the_gateway(made: Cloud) -> None:
    site, user = made.site, made.site.user
    user.start("receiver", *python_module("echo_server"), PORT="8000")
    wait_until("the receiver listens", lambda: user.run("curl", "127.0.0.1:8000", check=False).returncode == 0, 30)
    user.run("kvctl", "webhook", "add", "ops", stdin=f"http://{user.address}:8000/record")
    lost = machine_without_data(site)
    connect_through(site, lost)
    secret = start_console(user)

    lost.power_off()
    wait_until("the alert arrives", lambda: "host-lost" in user.news("receiver"), 180, 1)
    wait_until("the console shows the loss", lambda: "host-lost" in call_console(
        user, "table", secret, {"command": "doctor", "json": True}), 60, 1)
    require_one_warning(site, f"cannot log in to {lost.login}")
    require_container_commands(made)

    user.kill("console")
    lost.power_on()
    wait_until(f"{lost.name} serves again",
               lambda: visit(user, public_address(lost), f"https://{DOMAIN}/orders")["status"] == 200, 180, 2)
    wait_until("the shop is ready", lambda: made.shop.up(check=False).returncode == 0, 180, 2)
    made.require_https()


@scenario("init-cloud", "Debian 12 and 13 behind one-to-one NAT serve the shop, and kvctl needs only SSH")
def init_cloud(programs: Path) -> str:
    with cloud(programs) as made:
        site = made.site
        site.require_cluster(hosts="h1 h2 h3", members="h1 h2 h3")
        require(site.kvctl("node", "ls", "--via", "none", check=False).returncode != 0, "the firewall is open")
        began = time.monotonic()
        site.kvctl("node", "ls")
        seconds = time.monotonic() - began
        require_public_addresses(made)
        require_container_commands(made)
        require_health(site)
        site.kvctl("upgrade")
        require(not leftovers(site.user), f"kvctl has left behind: {leftovers(site.user)}")
        say("losing the machine through which the console connects")
        lose_the_gateway(made)
        say("cutting the machine through which kvctl connects off from the others")
        cut_the_gateway_off(site)
        require_direct_path_to_another_store(site, programs)
        site.kvctl("node", "add", site.rent().login)
        site.require_cluster(hosts="h1 h2 h3 h4", members="h1 h2 h3")
        require_further_logins(made)
        return f"node ls takes {seconds:.2f} s"
