"""Certificates from Debian's pebble, which refuses a fifth of all nonces."""

from pathlib import Path

from lab.check import scenario
from lab.cluster import Lab
from lab.commands import require, say, wait_until
from lab.machine import python_module
from lab.registry import start_registry
from lab.web import Pebble, echo_project, require_page, visit


def valid_names(lab: Lab) -> set[str]:
    done = lab.kvctl("cert", "ls", check=False)
    return {word for line in done.stdout.splitlines() if "valid" in line.split() for word in line.split()
            if word.endswith(".example.com")}


@scenario("acme", "20 names cost one order each although the scheduler is lost, and a wrong DNS record costs none")
def acme(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        ca = Pebble(lab.user)
        lab.kvctl("user", "add", "root", "--no-password")
        lab.kvctl("auth", "enable")
        lab.kvctl("ingress", "set", *ca.FLAGS, "--acme-email", "ops@example.com")
        a_wrong_record_costs_no_order(lab, ca)
        leader = lab[lab.json("node", "ls")["scheduler"]]
        others = [host.address for host in lab.hosts if host is not leader]
        names = [f"n{number}.example.com" for number in range(20)]
        for number, name in enumerate(names):  # pebble asks only the first address.
            ca.point(name, others[number % 2], others[1 - number % 2], leader.address)
        say(f"ordering 20 certificates, and cutting the power of {leader.name}")
        many = echo_project(lab, "many", {"web": f"x-ports: {[f'{name}:8000' for name in names]}"})
        many.up("--detach")
        wait_until("four orders are open", lambda: lab.kvctl(
            "get", "--prefix", "/keelson/places/_/certificates/").stdout.count('"order":') >= 4, 120, 0)
        leader.power_off()
        wait_until("all names have a certificate", lambda: valid_names(lab) >= set(names), 300, 1)
        lab.power_on()
        many.up()
        many.kvctl("down")
        many.up()
        for name in names:
            require_page(lab, f"https://{name}/", {"status": 200})
        require(ca.orders() == 21, f"21 names cost {ca.orders()} orders")
        return "21 orders for 21 names"


def a_wrong_record_costs_no_order(lab: Lab, ca: Pebble) -> None:
    lab.user.start("former-server", *python_module("echo_server"), PORT="80", STATUS="404")
    ca.point("moved.example.com", lab["h1"].address, lab.user.address)
    moved = echo_project(lab, "moved", {"web": 'x-ports: ["moved.example.com:8000"]'})
    up = moved.up(check=False)
    for done in (up, moved.kvctl("ps"), lab.kvctl("cert", "ls"), lab.kvctl("doctor", check=False)):
        require(f"points to {lab.user.address}, where another server" in done.stdout + done.stderr, str(done))
    require(up.returncode == 1 and ca.orders() == 0, f"`up` exits with {up.returncode} after {ca.orders()} orders")
    ca.point("moved.example.com", *(host.address for host in lab.hosts))
    moved.up()
    require(valid_names(lab), "`up` has not waited for the certificate of the corrected name")


@scenario("acme-renewal", "certificates of 45 s are renewed before they expire, and a refused order is not repeated at once")
def renewal(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        ca = Pebble(lab.user, lifetime=45)
        lab.kvctl("ingress", "set", *ca.FLAGS, "--probe=false")
        ca.point("shop.example.com", lab["h2"].address)
        echo_project(lab, "shop", {"web": 'x-ports: ["shop.example.com:8000"]'}).up()

        def renewed_twice() -> bool:
            require_page(lab, "https://shop.example.com/", {"status": 200})
            return ca.orders() >= 3

        wait_until("the certificate is renewed twice", renewed_twice, 120, 1)
        lab.kvctl("cert", "renew", "shop.example.com")
        lab.kvctl("down", "-p", "shop")
        before = ca.orders()
        ca.point("wrong.example.com", lab.user.address)
        up = echo_project(lab, "wrong", {"web": 'x-ports: ["wrong.example.com:8000"]'}).up(check=False)
        require("could not validate" in up.stderr and ca.orders() == before + 1, f"{ca.orders()}: {up.stderr}")
        shown = lab.user.sh(f"openssl s_client -connect {lab['h1'].address}:443 -servername wrong.example.com </dev/null | "
                            "openssl x509 -noout -text").stdout
        require("example.com" not in shown and visit(lab.user, lab["h1"], "https://wrong.example.com/")["status"] == 0,
                "a name without a certificate gets another one's")
        return ""
