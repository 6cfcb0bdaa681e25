"""Certificates with pebble and knot: wildcards, providers, a front, a lost host, and changes of the CA."""

import base64
import re
from pathlib import Path

from lab import demo, provider_mocks
from lab.check import scenario
from lab.checks.people import authentication
from lab.cluster import Lab
from lab.commands import Done, require, say, wait_until
from lab.machine import python_module
from lab.project import Project, on
from lab.web import Pebble, require_page, visit
from lab.zones import KEY_NAME, Knot


def site(lab: Lab, name: str, *hosts: str) -> Project:
    return Project(lab, name, f"  web: {{<<: *base, command: serve, x-ports: {[f'{host}:80' for host in hosts]}, {on('h1')}}}\n")


def expiries(lab: Lab) -> dict[str, int]:
    return {one["name"]: one.get("expires", 0) for one in lab.json("cert", "ls")["certificates"]}


def require_failure(done: Done, text: str) -> None:
    require(done.returncode != 0 and text in done.stdout + done.stderr, f"no failure with {text!r}: {done}")


def start_front(lab: Lab, port_80: str) -> None:
    servers = "".join(f" server {host.name} {host.address} check port 443 inter 1s\n" for host in lab.hosts)
    lab.user.kill("front")
    lab.user.write("/root/front.cfg", "defaults\n timeout connect 5s\n timeout client 30s\n timeout server 30s\n"
                   f"listen plain\n mode http\n bind {lab.user.address}:80\n {port_80}\n{servers}"
                   f"listen tls\n bind {lab.user.address}:443\n{servers}")
    lab.user.start("front", "haproxy", "-db", "-f", "/root/front.cfg")
    wait_until("the front finds that h3 is lost", lambda: lab.user.news("front").count("/h3 is DOWN") == 2, 30)


@scenario("acme-front", "with a lost host and a redirecting proxy in front, names and a wildcard are issued and renewed")
def behind_a_front(programs: Path) -> str:
    with Lab(programs) as lab:
        demo.make_images(lab)
        knot = Knot(lab.user, "example.com", "example.org")
        lab.user.environment["PEBBLE_AUTHZREUSE"] = "0"  # Each renewal needs a challenge.
        ca = Pebble(lab.user, lifetime=90, own_names=False)
        lab.kvctl("ingress", "set", *ca.FLAGS)
        lab.kvctl("dns", "add", "example.com", *knot.flags, stdin=knot.secret)
        public = [f"10.99.0.{101 + number}" for number in range(3)]  # The cluster does not know these.
        for host, address in zip(lab.hosts, public, strict=True):
            host.run("ip", "address", "add", f"{address}/24", "dev", "eth0")
        knot.add("direct.example.org", "A", *public)
        knot.add("front.example.org", "A", lab.user.address)
        site(lab, "other", "a.test").up()  # The hosts' proxies then pass the front's checks.
        lab["h3"].power_off()
        wait_until("h3 is lost", lambda: lab.ready_hosts() == ["h1", "h2"], 60, 1)
        start_front(lab, "")

        say("ordering by HTTP and by DNS")
        ordered = {"direct.example.org", "front.example.org", "example.com", "*.example.com"}
        site(lab, "shop", *sorted(ordered), "www.example.com").up()
        first = expiries(lab)
        require(first.keys() == ordered | {"a.test"} and ca.orders() == 4, f"{ca.orders()} orders for {first}")
        start_front(lab, "http-request redirect location https://front.example.org%[path]")

        def all_renewed() -> bool:
            for name in (*ordered, "www.example.com"):
                page = visit(lab.user, lab.user, f"https://{name.replace('*', 'any')}/")
                require(page["status"] == 200, f"{name}: {page}")
            return all(expires > first[name] for name, expires in expiries(lab).items() if name in ordered)

        wait_until("all certificates are renewed", all_renewed, 120, 2)
        wait_until("the challenges are removed", lambda: not knot.records("_acme-challenge.example.com", "TXT"), 30)
        return f"{ca.orders()} orders for 4 certificates and their renewals"


@scenario("acme-providers", "account binding, Cloudflare, a command, renewal information, and a staging CA that replaces nothing")
def providers(programs: Path) -> str:
    with Lab(programs) as lab:
        demo.make_images(lab)
        knot = Knot(lab.user, "example.com", "example.net", "example.org")
        key = base64.urlsafe_b64encode(b"the key of an external account\xfb\xff").decode().rstrip("=")
        ca = Pebble(lab.user, own_names=False, externalAccountBindingRequired=True, externalAccountMACKeys={"kid-1": key})
        lab.user.start("mocks", *python_module("provider_mocks"))
        wait_until("the mocks listen", lambda: "ready" in lab.user.news("mocks"), 30)
        only_an_admin_sets_a_command(lab)
        lab.kvctl("user", "add", "root", "--no-password")
        lab.kvctl("auth", "enable")
        lab.kvctl("ingress", "set", "--acme-url", provider_mocks.DIRECTORY, *ca.FLAGS[2:])

        shop = site(lab, "shop", "*.example.net", "*.example.org")
        require_failure(shop.up(check=False), "kvctl dns add")
        add_zones(lab, knot)
        wait_until("the CA asks for a binding", lambda: "cert bind" in lab.kvctl("cert", "ls").stdout, 60, 1)
        lab.kvctl("cert", "bind", "kid-1", stdin=key)
        wait_until("both wildcards have a certificate", lambda: all(expiries(lab).values()), 90, 1)
        shop.up()
        for name in ("a.example.net", "a.example.org"):
            require_page(lab, f"https://{name}/", {"status": 200})
        stored = lab.kvctl("get", "--prefix", "/keelson/").stdout + "".join(host.news("kvagent") for host in lab.hosts)
        require(not any(secret in stored for secret in (key, knot.secret, provider_mocks.TOKEN)), "a secret is readable")

        a_staging_ca_replaces_nothing_unasked(lab, ca)
        return ""


def only_an_admin_sets_a_command(lab: Lab) -> None:
    with authentication(lab, "shop") as people:
        for words in (("dns", "add", "example.com"), ("entry", "add", "10.99.0.50")):
            require_failure(people["dan"].kvctl(*words, "--command", "true"), "permission denied")


def add_zones(lab: Lab, knot: Knot) -> None:
    wrong = base64.b64encode(b"another secret").decode()
    require_failure(lab.kvctl("dns", "add", "example.com", *knot.flags, stdin=wrong, check=False), "the update of example.com")
    require_failure(lab.kvctl("dns", "add", "example.com", *knot.flags, stdin=f"{wrong}\nsend", check=False), "base64")
    lab.kvctl("dns", "rm", "example.com")

    port = provider_mocks.CLOUDFLARE_PORT
    for host in lab.hosts:
        host.start("api", "socat", f"TCP-LISTEN:{port},bind=127.0.0.1,fork", f"TCP:{lab.user.address}:{port}")
    cloudflare = ("dns", "add", "example.net", "--cloudflare", "--cloudflare-url", f"http://127.0.0.1:{port}/v4")
    require_failure(lab.kvctl(*cloudflare, stdin="wrong", check=False), "Invalid access token")
    lab.kvctl(*cloudflare, stdin=provider_mocks.TOKEN)

    knot.add("_acme-challenge.example.org", "CNAME", "delegated.example.org.")
    command = f"""read secret; [ $KEELSON_ACTION = add ] && verb=add || verb=delete
        printf '%s\\n' "server {lab.user.address}" "zone $KEELSON_ZONE." "key hmac-sha256:{KEY_NAME} $secret" \\
          "update $verb $KEELSON_NAME. 10 $KEELSON_TYPE $KEELSON_VALUES" send | knsupdate"""
    lab.kvctl("dns", "add", "example.org", "--command", command, "--secret-stdin", stdin=knot.secret)


def renewal_id(lab: Lab, name: str) -> str:
    text = lab.user.sh(f"openssl s_client -connect {lab['h1'].address}:443 -servername {name} </dev/null | "
                       "openssl x509 -noout -serial -ext authorityKeyIdentifier").stdout
    serial, key = re.findall(r"[0-9A-F:]{12,}", text)
    number = int(serial, 16)
    parts = (bytes.fromhex(key.replace(":", "")), number.to_bytes(number.bit_length() // 8 + 1, "big"))
    return ".".join(base64.urlsafe_b64encode(part).decode().rstrip("=") for part in parts)


def a_staging_ca_replaces_nothing_unasked(lab: Lab, ca: Pebble) -> None:
    lab.user.sh("sed 's/:14000/:14001/; s/:15000/:15001/; s/Required\": true/Required\": false/' "
                "/root/pebble.json >/root/other.json")
    lab.user.start("other", "pebble", "-config", "/root/other.json", "-dnsserver", f"{lab.user.address}:53",
                   PEBBLE_VA_NOSLEEP="1")
    other = [flag.replace("14000", "14001") for flag in ca.FLAGS]
    require("stay with their CA" in lab.kvctl("ingress", "set", *other).stderr, "the command does not say what stays")

    say("revoking one certificate")
    revoked, kept = renewal_id(lab, "a.example.net"), renewal_id(lab, "a.example.org")
    lab.user.write(provider_mocks.REVOKED, revoked)
    wait_until("its own CA renews it", lambda: renewal_id(lab, "a.example.net") != revoked, 120, 2)
    require_page(lab, "https://a.example.net/", {"status": 200})
    require(renewal_id(lab, "a.example.org") == kept and "Added order" not in lab.user.news("other"), "a needless order")

    lab.kvctl("cert", "renew", "*.example.net")
    require(lab.user.news("other").count("Added order") == 1, "`cert renew` does not use the present CA")
    lab.kvctl("ingress", "set", "--replace-certificates")
    wait_until("the other certificate is replaced", lambda: renewal_id(lab, "a.example.org") != kept, 60, 1)
