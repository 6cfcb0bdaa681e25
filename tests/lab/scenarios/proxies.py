"""What stands before and behind the hosts' proxies: balancers, distant clients, lost hosts, wildcards and logs."""

import json
import signal
from pathlib import Path

from lab.cache import cached
from lab.check import scenario
from lab.checks.people import authentication
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.debian import Archive
from lab.host import Host
from lab.project import Project, on
from lab.registry import start_registry
from lab.scenarios.https import trust_cluster
from lab.web import echo_project, require_page, self_signed, visit

BALANCER = "10.99.0.2"  # further addresses of the user's machine
VISITOR = "10.99.0.3"
FRONT = """\
defaults
  timeout connect 9s
  timeout client 30s
  timeout server 30s
  source {balancer}
listen ends_tls
  mode http
  bind {balancer}:443 ssl crt /root/front.pem
  option forwardfor
  http-request set-header x-forwarded-proto https
  server host {host}:80
listen passes_tls
  bind {balancer}:8443
  server host {host}:443 send-proxy-v2
"""
OFFICE = {"web": f'x-ports: [shop.test:8000, {{host: office.test, port: 8000, allow: [{VISITOR}, "2001:db8::/32"]}}]'}
TENANTS = {"any": 'environment: {NAME: any}, x-ports: ["*.shop.test:8000"]',
           "web": """environment: {NAME: web}, x-ports: [shop.test:8000, api.shop.test/v1:8000,
      {host: www.shop.test, redirect: shop.test},
      {host: shop.test, path: /old, strip_path: true, redirect: "https://blog.test/new"}]"""}


def sends(*headers: str, source: str = BALANCER) -> list[str]:
    return ["--interface", source, *(word for header in headers for word in ("-H", header))]


def through_front(lab: Lab, port: int, source: str) -> dict[str, object]:
    return visit(lab.user, BALANCER, f"https://office.test:{port}/", "--insecure", *sends(
        f"X-Forwarded-For: {VISITOR}", source=source))


def require_front_names_client(lab: Lab, port: int) -> None:
    found = through_front(lab, port, VISITOR)
    expected = {"status": 200, "x-forwarded-for": VISITOR, "x-forwarded-proto": "https", "x-forwarded-port": "443"}
    require(expected.items() <= found.items(), f"the visitor gets {found}")
    require(through_front(lab, port, lab.user.address)["status"] == 403, "a stranger has passed as the visitor")


def require_headers_of_trusted_only(lab: Lab) -> None:
    office, chain = "https://office.test/", f"X-Forwarded-For: 192.0.2.1, {VISITOR}, 10.99.0.14"
    lab.kvctl("ingress", "set", "--trusted-proxies", f"{BALANCER},10.99.0.8/29", "--trusted-proxies",
              "10.192.0.0/10,172.16.0.0/12", "--client-header", "X-Forwarded-For")
    require_front_names_client(lab, 443)
    require_page(lab, office, {"x-forwarded-for": VISITOR, "x-real-ip": VISITOR}, *sends(chain))
    require_page(lab, office, {"x-forwarded-for": "2001:db8::1"}, "--data", "x", *sends("X-Forwarded-For: 2001:db8::1"))
    require_page(lab, office, {"x-forwarded-for": "2001:db8::1"}, *sends("X-Forwarded-For: [2001:db8::1]:4711"))
    require_page(lab, office, {"status": 400}, *sends(f"X-Forwarded-For: {VISITOR}, unknown"))
    require_page(lab, office, {"status": 403}, *sends(chain, source=lab.user.address))
    require_page(lab, "https://shop.test/", {"status": 308}, *sends("X-Forwarded-Proto: http"))
    require_page(lab, "http://shop.test/", {"status": 308}, *sends("X-Forwarded-Proto: https", source=VISITOR))
    from_host = visit(lab["h2"], lab["h1"], "http://shop.test/", "-H", "X-Forwarded-Proto: https")
    require(from_host["status"] == 308, f"a range has made a host of the cluster a trusted proxy: {from_host}")
    from_bridge = lab["h1"].run("curl", "-s", "-w", "%{http_code}", "--interface", "172.17.0.1", "-H", "Host: shop.test",
                                "-H", "X-Forwarded-Proto: https", f"http://{lab['h1'].address}/").stdout
    require(from_bridge == "308", f"a range has made the engine's bridge a trusted proxy: {from_bridge}")
    lab.kvctl("ingress", "set", "--client-header", "CF-Connecting-IP")
    require_page(lab, office, {"status": 403}, *sends(chain))
    require_page(lab, office, {"x-forwarded-for": VISITOR}, *sends(f"CF-Connecting-IP: {VISITOR}"))
    require_page(lab, office, {"cf-connecting-ip": VISITOR}, *sends("CF-Connecting-IP: 192.0.2.1", source=VISITOR))


def require_proxy_protocol_of_trusted_only(lab: Lab) -> None:
    lab.kvctl("ingress", "set", "--proxy-protocol")
    require_front_names_client(lab, 8443)
    require_page(lab, "https://office.test/", {"status": 200}, *sends(source=VISITOR))
    require_page(lab, "http://office.test/", {"status": 400}, "--haproxy-protocol", *sends(source=VISITOR))
    lab.kvctl("ingress", "set", "--trusted-proxies", "")
    require_page(lab, "https://shop.test/", {"x-forwarded-for": BALANCER}, *sends(f"X-Forwarded-For: {VISITOR}"))
    for wrong in (["--proxy-protocol"], ["--trusted-proxies", "balancer", "--proxy-protocol"], ["--trusted-proxies", BALANCER],
                  ["--trusted-proxies", BALANCER, "--client-header", "a b"]):
        require(lab.kvctl("ingress", "set", *wrong, check=False).returncode == 2, f"{wrong} is accepted")


def upload_seconds(lab: Lab, host: Host) -> float:
    """Returns how much longer 8 MB take over HTTP/2 than over HTTP/1.1."""
    lab.user.run("truncate", "--size=8M", "/root/photo")
    link = lab.user.start_module("slow_link", host.address)
    try:
        old, new = (float(lab.user.run(
            "curl", "-skf", version, "--connect-to", "::127.0.0.1:4443", "--data-binary", "@/root/photo",
            "-o", "/dev/null", "-w", "%{time_total}", "https://shop.test/").stdout) for version in ("--http1.1", "--http2"))
    finally:
        link.terminate()
        link.communicate()
    return new - old


def require_balancers_work(lab: Lab) -> None:
    for address in (BALANCER, VISITOR):
        lab.user.run("ip", "address", "add", f"{address}/24", "dev", "eth0")
    self_signed(lab.user, "/root/front", "DNS:office.test")
    lab.user.sh("cat /root/front.crt /root/front.key > /root/front.pem")
    lab.user.write("/root/front.cfg", FRONT.format(balancer=BALANCER, host=lab["h3"].address))
    lab.user.start("front", "haproxy", "-db", "-f", "/root/front.cfg")
    office = echo_project(lab, "office", OFFICE)
    office.up()
    trust_cluster(lab)
    for url in ("http://192.0.2.1", "https://192.0.2.1", "http://office.test"):
        require_page(lab, f"{url}/.keelson/health", {"status": 200}, "--insecure")
    require_page(lab, "https://other.test/", {"status": 0})
    for version in ("--http1.1", "--http2"):
        require_page(lab, "https://shop.test/", {"status": 200}, version, "-H", "X-Cookies: 250")
    require_headers_of_trusted_only(lab)
    require_proxy_protocol_of_trusted_only(lab)
    for host in lab.hosts:
        require((extra := upload_seconds(lab, host)) < 3, f"HTTP/2 takes {extra:.1f} s longer on {host.name}")
    office.kvctl("down")


def require_wildcards_and_redirects(lab: Lab) -> Project:
    shop = echo_project(lab, "shop", TENANTS)
    require("https://www.shop.test -> https://shop.test" in shop.up().stderr, "`up` does not list the redirect")
    trust_cluster(lab)
    require_page(lab, "https://ann.shop.test/", {"name": "any", "host": "ann.shop.test"})
    require_page(lab, "http://ann.shop.test/a", {"status": 308, "location": "https://ann.shop.test/a"})
    require_page(lab, "http://a.b.shop.test/", {"status": 404})
    require_page(lab, "https://api.shop.test/v1", {"name": "web"})
    require_page(lab, "https://api.shop.test/v2", {"status": 404})
    require_page(lab, "https://www.shop.test/a?b", {"status": 308, "location": "https://shop.test/a?b"}, "--data", "x")
    require_page(lab, "https://shop.test/old/a?b", {"status": 308, "location": "https://blog.test/new/a?b"})
    self_signed(lab.user, "/root/own", "DNS:*.shop.test")
    lab.kvctl("cert", "add", "/root/own.crt", "/root/own.key")
    wait_until("all hosts serve the user's wildcard", lambda: all(
        visit(lab.user, host, f"https://{name}.shop.test/v1", "--cacert", "/root/own.crt")["status"] == 200
        for host in lab.hosts for name in ("ann", "api")), 60, 0.5)
    require_page(lab, "https://shop.test/", {"name": "web"})
    return shop


def require_access_log(lab: Lab, shop: Project) -> None:
    lab.user.start("follower", "kvctl", "logs", "-p", "shop", "--access", "--follow", "web")
    require_page(lab, "https://shop.test/cart?token=secret", {"status": 200}, "--user", "ann:secret", "--data", "x",
                 "--cookie", "a=secret", "--referer", "https://a.test/?secret", "--user-agent", "browser\x1b")
    lab["h1"].kill("kvagent")
    require_page(lab, "https://shop.test/later", {"status": 200})
    lab["h1"].start_agent()
    lab.wait_until_ready()
    wait_until("the follower has all requests", lambda: lab.user.news("follower").count("/later ") == 3, 60, 0.5)
    lab.user.kill("follower")
    for text in (lab.user.news("follower"), shop.kvctl("logs", "--access", "web").stdout):
        lines = [line for line in text.splitlines() if "/cart" in line]
        require(len(lines) == 3 and all(f"| {lab.user.address} 200 " in one and one.endswith(
            'POST https://shop.test/cart HTTP/2.0 "browser\\x1b"') for one in lines), text)
        require("secret" not in text and "ann.shop.test" not in text, text)
    require("https://ann.shop.test/" in shop.kvctl("logs", "--access").stdout, "the wildcard's requests are missing")


def require_owners(lab: Lab, shop: Project) -> None:
    guest = Project(lab, "guest", '  web: {image: "${IMAGE}", scale: 0, x-ports: [{host: bob.shop.test, redirect: shop.test}]}\n',
                    IMAGE=shop.inspect(shop.the("web"))["Config"]["Image"])
    with authentication(lab, "guest") as people:
        refused = people["dan"].kvctl("up", "--file", guest.directory / "compose.yaml")
        require("the domain *.shop.test belongs to shop" in refused.stderr, str(refused))
        spied = people["lea"].kvctl("logs", "-p", "shop", "--access")
        require(spied.returncode != 0 and not spied.stdout, str(spied))
        lab.kvctl("role", "grant-app", "leas", "shop", "look")
        wait_until("a viewer reads the log", lambda: "/cart" in people["lea"].kvctl(
            "logs", "-p", "shop", "--access").stdout, 60, 1)
    guest.write("compose.yaml", (guest.directory / "compose.yaml").read_text().replace("bob.shop.test", '"*.a.test"'))
    for name in ("one", "two"):
        Project(lab, name, f'  web: {{image: "{guest.variables["IMAGE"]}", scale: 0, '
                f"x-ports: [{{host: {name}.a.test, redirect: shop.test}}]}}\n").up()
    guest.up()
    shared = sorted(one["owner"] for one in lab.json("share", "ls")["shares"])
    require(shared == ["one", "two"], f"an admin's wildcard has the shares of {shared}")
    lab.kvctl("ingress", "set", "--access-log=false")
    require_page(lab, "https://shop.test/unlogged", {"status": 200})
    require("switched off" in shop.kvctl("logs", "--access", check=False).stderr, "`logs` does not say why it has no lines")
    lab.kvctl("ingress", "set", "--access-log")
    require("/unlogged" not in shop.kvctl("logs", "--access").stdout, "the log was not off")


@scenario("balancers", "trusted proxies name the client, and nobody else; large headers and distant uploads work")
def balancers(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        require_balancers_work(lab)
        return ""


@scenario("wildcards", "wildcards and redirects serve, have an owner, and their requests are in the access log")
def wildcards(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        shop = require_wildcards_and_redirects(lab)
        require_access_log(lab, shop)
        require_owners(lab, shop)
        return ""


def install_haproxy_of(suite: str, host: Host) -> str:
    """Installs it with its own libraries, and returns its version."""
    def unpack(scratch: Path, root: Path) -> None:
        archive, packages = Archive(suite, scratch), {"haproxy"}
        while more := {one for one in archive.dependencies(packages) if one.startswith(("lib", "zlib"))} - packages:
            packages |= more
        archive.unpack(packages, root)

    root = cached(f"haproxy-{suite}", f"downloading HAProxy from Debian {suite}", unpack)
    loader = next(root.glob("usr/lib/*/ld-linux*"))
    host.write("/usr/local/sbin/haproxy",
               f'#!/bin/sh\nexec {loader} --library-path {loader.parent} {root}/usr/sbin/haproxy "$@"\n', 0o755)
    return host.run("haproxy", "-v").stdout.split()[2]


@scenario("proxy-versions", "the same works with the HAProxy of Debian 13 and of unstable")
def versions(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        found = [install_haproxy_of(suite, lab[host]) for suite, host in (("trixie", "h1"), ("unstable", "h3"))]
        require_balancers_work(lab)
        require_access_log(lab, require_wildcards_and_redirects(lab))
        return ", ".join([*found, require_short_waits(lab)])


def require_short_waits(lab: Lab) -> str:
    echo_project(lab, "shop", {"web": 'x-ports: [shop.test:8000/http], deploy: {mode: global}',
                               "doomed": f'x-ports: [doomed.test:8000/http], ports: ["8081:8000"], {on("h2")}',
                               "slow": f'x-ports: [slow.test:8000/http], ports: ["8082:8000"], {on("h3")}'}).up()
    groups = [lab.user.start_module("patient_clients", lab["h1"].address)]
    try:
        lab.kvctl("ingress", "set", "--access-log=false")  # The reload leaves the first group to a replaced process.
        groups.append(lab.user.start_module("patient_clients", lab["h1"].address))
        lab["h3"].kill("kvagent")  # Its host counts as lost too, but its containers still respond.
        lab["h2"].power_off()
        wait_until("the hosts are lost", lambda: lab.ready_hosts() == ["h1"], 120, 1)
    finally:
        for clients in groups:
            clients.send_signal(signal.SIGTERM)
        reports = [json.loads(clients.communicate(timeout=120)[0]) for clients in groups]
    for report in reports:
        require(max(report["longest"].values()) <= 15, f"the clients have waited too long: {reports}")
        require(report["statuses"] == {"response": 200, "port": 200, "upload": 200, "websocket": 200}, f"a slow container: {report}")
    return f"waits of up to {max(max(one['longest'].values()) for one in reports)} s"


@scenario("route-lost-host", "no request waits for more than 15 s for a host without power, and slow containers keep theirs")
def lost_host(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        return require_short_waits(lab)
