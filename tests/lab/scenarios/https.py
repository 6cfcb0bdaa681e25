"""Routes through the real HAProxy."""

import contextlib
import json
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from lab.check import scenario
from lab.cluster import Lab
from lab.commands import require, say, wait_until
from lab.host import REGISTRY
from lab.project import Project
from lab.registry import start_registry
from lab.web import TRUSTED, echo_project, require_page, self_signed, visit

SITE = {"web": 'environment: {NAME: web}, x-ports: ["Shop.Test:8000/https", "plain.test:8000/http"]',
        "api": """environment: {NAME: api}, x-ports: [
      {host: shop.test, path: /api/, port: 8000, strip_path: true, allow: [10.99.0.1, "fd00::/8"]},
      {host: shop.test, path: /admin, port: 8000, basic_auth: "${LOGIN}"},
      {host: part.test, path: /api, port: 8000},
      {host: office.test, port: 8000, allow: [192.0.2.0/24]}]"""}
HTTP2_ONLY = f"""\
  rpc:
    image: {REGISTRY}/library/nginx:1.22
    volumes: ["./site.conf:/etc/nginx/conf.d/default.conf:ro"]
    labels:
      traefik.http.routers.rpc.rule: Host(`rpc.test`)
      traefik.http.services.rpc.loadbalancer.server.port: 81
      traefik.http.services.rpc.loadbalancer.server.scheme: h2c
"""


def proxies(lab: Lab) -> list[str]:
    return [line for host in lab.hosts
            for line in host.run("ps", "-C", "haproxy", "-o", "user=,pid=", check=False).stdout.splitlines()]


def trust_cluster(lab: Lab) -> None:
    lab.user.write(TRUSTED, lab.kvctl("cert", "ca").stdout)


def require_routing(lab: Lab) -> None:
    me = lab.user.address
    require_page(lab, "https://shop.test/a?b", {
        "name": "web", "path": "/a?b", "version": "2", "x-forwarded-for": me, "x-real-ip": me,
        "x-forwarded-proto": "https", "x-forwarded-host": "shop.test", "has_usual_names": True},
        "-H", "X-Forwarded-For: 192.0.2.1")
    require_page(lab, "http://shop.test/a?b", {"status": 308, "location": "https://shop.test/a?b"})
    require_page(lab, "http://plain.test/", {"name": "web", "x-forwarded-proto": "http"})
    require_page(lab, "http://other.test/", {"status": 404})
    require_page(lab, "https://shop.test/api/v1?a", {"name": "api", "path": "/v1?a", "x-forwarded-prefix": "/api"})
    require_page(lab, "https://shop.test//api/v1", {"status": 400})
    require("192.0.2.1" not in str(visit(lab.user, lab["h1"], "https://shop.test/", "-H", "X_Forwarded_For: 192.0.2.1")),
            "a client's header with underscores reaches the container")
    require_page(lab, "https://shop.test/apiary", {"name": "web"})
    require_page(lab, "https://office.test/", {"status": 403})
    require_page(lab, "https://shop.test/admin/", {"name": "api"}, "--user", "ann:secret")
    for path, status in (("/admin", 401), ("//admin/x", 401), ("/%61dmin", 401), ("/api/../admin", 400)):
        require_page(lab, f"https://shop.test{path}", {"status": status}, "--user", "ann:wrong")


def require_post_arrives_once(lab: Lab, site: Project) -> None:
    require_page(lab, "https://shop.test/api/", {"name": "api", "x-forwarded-for": lab.user.address}, "--data", "x")
    require_page(lab, "https://office.test/", {"status": 403}, "--data", "x", "-H", "X-Forwarded-Route: spare_0")
    require_page(lab, "https://shop.test/drop", {"status": 502, "version": "2"}, "--data", "x")
    dropped = site.kvctl("logs", "web").stdout.count("dropped a request")
    require(dropped == len(lab.hosts), f"{len(lab.hosts)} requests arrived {dropped} times")


def require_refusals_are_final(lab: Lab) -> None:
    """HAProxy 2.6 can lose a response that precedes the end of the request, and then tells curl to connect again."""
    lab.user.run("truncate", "--size=100K", "/root/upload")
    for url, status in (("https://office.test/", 403), ("https://shop.test/admin", 401), ("https://part.test/", 404)):
        for _ in range(3):
            require_page(lab, url, {"status": status, "connections": 1}, "--data", "x")
            # curl 7.88 drops a response if the server cancels the rest of the upload.
            require_page(lab, url, {"connections": 1}, "--data-binary", "@/root/upload")


def require_uploads_pass_the_rules(lab: Lab) -> None:
    lab.user.run("truncate", "--size=100K", "/root/upload")
    arrived = {"name": "api", "bytes": 100 << 10, "x-forwarded-for": lab.user.address}
    for version in ("--http2", "--http1.1"):
        upload = (version, "--data-binary", "@/root/upload")
        require_page(lab, "https://shop.test/admin/", arrived, "--user", "ann:secret", *upload)
        require_page(lab, "https://shop.test/api/api/v1", {**arrived, "path": "/api/v1"}, *upload)


def require_own_certificate_replaces_ours(lab: Lab) -> None:
    self_signed(lab.user, "/root/own", "DNS:shop.test")
    for words, ca in ((("add", "/root/own.key", "/root/own.crt"), "/root/own.crt"), (("rm", "shop.test"), TRUSTED)):
        lab.kvctl("cert", *words)
        wait_for_site(lab, "--cacert", ca)


def require_useless_certificates_are_refused(lab: Lab) -> None:
    self_signed(lab.user, "/root/ca", "DNS:ca.test")
    logged = "1.3.6.1.4.1.11129.2.4.2=DER:04020000"  # as all certificates of public CAs are
    for cause, curve, extension in (("not for servers", "P-256", "extendedKeyUsage=clientAuth"),
                                    ("curve", "secp256k1", "extendedKeyUsage=serverAuth"),
                                    ("intermediate certificate is missing", "P-256", logged)):
        lab.user.sh(f"cd /root; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:{curve} -nodes -subj /CN=bad "
                    f"-CA ca.crt -CAkey ca.key -addext subjectAltName=DNS:shop.test -addext {extension} "
                    "-keyout bad.key -out bad.crt")
        added = lab.kvctl("cert", "add", "/root/bad.crt", "/root/bad.key", check=False)
        require(added.returncode == 2 and cause in added.stderr, str(added))


def wait_for_site(lab: Lab, *flags: str) -> None:
    wait_until("all hosts serve shop.test", lambda: all(
        visit(lab.user, host, "https://shop.test/", *flags)["status"] == 200 for host in lab.hosts), 90, 0.5)


@scenario("routes", "names and paths reach their services over HTTPS, also without the store and the agents")
def routes(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        labelled = Project(lab, "labelled", HTTP2_ONLY)
        labelled.write("site.conf", "server { listen 81 http2; return 204; }")
        labelled.up()
        require(not proxies(lab), "a label has opened a port, although the cluster does not read labels")
        login = lab.user.run("htpasswd", "-nbB", "ann", "secret").stdout.strip()
        site = echo_project(lab, "site", SITE, LOGIN=f"'{login}'")
        site.up()
        trust_cluster(lab)
        require_routing(lab)
        lab.user.run("truncate", "--size=100M", "/root/large")
        require_page(lab, "https://shop.test/", {"bytes": 100 << 20}, "-X", "POST", "-T", "/root/large")
        require_post_arrives_once(lab, site)
        require_refusals_are_final(lab)
        require_uploads_pass_the_rules(lab)
        stored = lab.kvctl("get", "--prefix", "/keelson/places/").stdout
        require("PRIVATE KEY" not in stored and login[-20:] not in stored, "every user can read a secret")
        thief = echo_project(lab, "thief", {"web": 'x-ports: ["shop.test:8000"]'}).up(check=False)
        require(thief.returncode == 1 and "belongs to the application site" in thief.stderr, thief.stderr)
        before = proxies(lab)
        lab.kvctl("ingress", "set", "--labels")
        labelled.up()
        require_page(lab, "https://rpc.test/", {"status": 204})
        require_useless_certificates_are_refused(lab)
        require_own_certificate_replaces_ours(lab)
        require(proxies(lab) == before and all(one.startswith("haproxy") for one in before),
                f"the proxies were {before}, and are {proxies(lab)}")
        survive_outages(lab)
        for project in (site, labelled):
            project.kvctl("down")
        wait_until("the proxies end with the last route", lambda: not proxies(lab), 30)
        return ""


def survive_outages(lab: Lab) -> None:
    say("stopping the store and the agents, and then the proxies")
    for daemon in ("kvd", "kvagent"):
        for host in lab.hosts:
            host.kill(daemon)
    require_routing(lab)
    for host, proxy in zip(lab.hosts, proxies(lab), strict=True):
        host.run("kill", "-KILL", proxy.split()[1])
        host.start_agent()
    wait_for_site(lab)
    require_routing(lab)
    lab.power_off()
    lab.power_on()
    wait_for_site(lab)


@contextlib.contextmanager
def clients(lab: Lab) -> Iterator[dict[str, Any]]:
    """Yields a dictionary that has their report afterwards."""
    report: dict[str, Any] = {}
    process = lab.user.start_module("web_clients", TRUSTED, "shop.test", "chat.test", *(one.address for one in lab.hosts))
    try:
        yield report
    finally:
        process.send_signal(signal.SIGTERM)
        report.update(json.loads(process.communicate(timeout=60)[0]))


@scenario("route-updates", "20 updates fail no request over HTTP/1.1 or HTTP/2, and close no WebSocket of another service")
def updates(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        echo_project(lab, "chat", {"web": 'x-ports: ["chat.test:8000"]'}).up()
        shop = echo_project(lab, "shop", {"web": 'environment: {PORT: "$PORT"}, deploy: {replicas: 2}, '
                                          'x-ports: ["shop.test:$PORT", "v$PORT.shop.test:$PORT"]'}, PORT="8000")
        shop.up()
        trust_cluster(lab)
        with clients(lab) as report:
            for port in range(8001, 8021):  # Each update also replaces a route and its certificate.
                shop.set(PORT=str(port))
                shop.up()
                require_page(lab, f"https://v{port}.shop.test/", {"status": 200})
        require(not report["errors"] and len(report["counts"]) == 3, str(report))
        return str(report["counts"])


@scenario("canary", "a release whose errors rise gets only its share of the requests, and is rolled back")
def canary(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        shop = echo_project(lab, "shop", {"web": 'environment: {STATUS: "$STATUS"}, deploy: {replicas: 2}, '
                                          'x-ports: ["shop.test:8000/http"], x-canary: {share: 20%, duration: 15s}'},
                            STATUS="200")
        shop.up()
        lab.user.start("visitor", "curl", "--silent", "--rate", "30/s", "--output", "/dev/null", "--write-out",
                       "%{stderr}%{http_code} ", "--connect-to", f"::{lab['h1'].address}:", "http://shop.test/[1-99999]")
        first = {one["state"]["container"] for one in shop.containers()}
        shop.set(STATUS="500")
        failed = shop.up(check=False)
        require(failed.returncode == 1 and "requests to the canary failed" in failed.stderr, failed.stderr)
        require({one["state"]["container"] for one in shop.containers()} == first, "a good container was replaced")
        codes = lab.user.news("visitor")
        during = codes[codes.index("500"):codes.rindex("500")].split()
        share = during.count("500") / len(during)
        require(0.15 < share < 0.25, f"the canary got {share:.0%} of the requests")
        shop.set(STATUS="200/13")
        by_grpc = shop.up(check=False)
        require(by_grpc.returncode == 1 and "requests to the canary failed" in by_grpc.stderr, by_grpc.stderr)
        lab.user.start("impatient", "curl", "--silent", "--rate", "30/s", "--max-time", "0.5", "--output", "/dev/null",
                       "--connect-to", f"::{lab['h2'].address}:", "http://shop.test/[1-99999]")
        shop.set(STATUS="hang")
        hung = shop.up(check=False)
        require(hung.returncode == 1 and "requests to the canary got no response" in hung.stderr, hung.stderr)
        shop.set(STATUS="201")
        shop.up()
        wait_until("only the new release responds", lambda: lab.user.news("visitor").endswith("201 " * 30), 60)
        undone = shop.kvctl("rollout undo")
        wait_until("only the first release responds", lambda: lab.user.news("visitor").endswith("200 " * 30), 60)
        verdict = json.loads(lab.kvctl("get", "/keelson/places/_/canaries/shop/web", "--print-value-only").stdout)
        require(verdict["state"] == "passed" and "message" not in verdict, f"a canary was judged: {verdict} {undone.stderr}")
        return f"{codes.count('500')} requests failed, {share:.0%} while the canary ran"


@scenario("route-problems", "a route to a closed port, and a login that a host may lack, are reported")
def problems(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        shop = echo_project(lab, "shop", {"web": 'x-ports: [{host: shop.test, protocol: http, port: "$TO", allow: ["$FROM"]}], '
                                          'healthcheck: {test: [CMD, python, -V], interval: 5s}'},
                            TO="8001", FROM="10.99.0.1")
        closed = shop.up(check=False)
        require(closed.returncode == 1 and "does not listen on port 8001" in closed.stderr, closed.stderr)
        shop.set(TO="8000")
        shop.up()
        used = {one["host"] for one in shop.containers()}
        idle = next(host for host in lab.hosts if host.name not in used)
        idle.kill("kvagent")
        shop.set(FROM="192.0.2.1")
        warned = shop.up().stderr
        require(f"the agent of {idle.name} is not live" in warned, warned)
        return ""
