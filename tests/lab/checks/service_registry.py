"""The service registry with its three sources, its DNS, its permissions, and the programs that read it."""

import json
import signal
from concurrent.futures import ThreadPoolExecutor

from lab.check import check
from lab.checks.people import Person
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, on
from lab.server_images import coredns, prometheus_root
from lab.services import fetches, instances, rejoin_as_plain_host, request, resolve, serve_dns, tls_files
from lab.visitors import Visitors

LISTED = f"""\
  web: {{<<: *base, command: httpd -f -h /www, ports: ["8380:80"], x-service: {{name: pages, tags: [inner]}}, {on('h2')}}}
  client: {{<<: *base, x-external-links: ["outer.pages:legacy"], {on('h3')}}}
"""


def serve_pages(lab: Lab) -> str:
    lab.user.start("pages", "busybox", "httpd", "-f", "-p", "8381", "-h", lab.directory / "image/www")
    return f"{lab.user.address}:8381"


@check("service-registry", "three kinds of instance share a name, which resolves by their health and without a quorum", spoils=True)
def three_sources(lab: Lab, _: int) -> str:
    server = serve_dns(lab, lab["h3"])

    def expect(name: str, records: str, kind: str = "A") -> None:
        wait_until(f"{name} resolves to {records}", lambda: resolve(lab, server, name, kind) == records, 60)

    lab.user.start("watch", "kvctl", "service", "watch", "pages")
    lab.kvctl("service", "register", "pages", serve_pages(lab), "--tag", "outer", "--check-http", "/index.html",
              "--check-interval", "1s")
    project = Project(lab, "listed", LISTED)
    project.up()
    lab["h1"].docker("run", "-d", "-p", "8382:80", "-e", "SERVICE_NAME=pages", "-l", "SERVICE_CHECK_TCP=true", "demo:1", "serve")
    expect("pages", "10.99.0.1 10.99.0.11 10.99.0.12")
    expect("_pages._inner", "0 1 8380 10-99-0-12.addr.service.keelson.", "SRV")
    expect("leader.pages", "10.99.0.1")
    expect("example.test.", "REFUSED")
    for place in ("legacy:8381", "inner.pages.service.keelson"):
        wait_until(f"a container reaches {place}", lambda: fetches(project, "client", place), 30)
    lab.user.kill("pages")
    expect("leader.pages", "10.99.0.12")
    require("links to outer.pages" in lab.kvctl("doctor", check=False).stdout, "the doctor misses a dead link")
    wait_until("the watch reports the failed check", lambda: "index.html fails" in lab.user.news("watch"), 30)
    lab.user.start("brief", "kvctl", "service", "register", "brief", "10.99.0.1:1", "--ttl", "2s")
    expect("brief", "10.99.0.1")
    lab.user.send_signal("brief", signal.SIGSTOP)
    expect("brief", "NXDOMAIN")
    lab.user.send_signal("brief", signal.SIGCONT)
    expect("brief", "10.99.0.1")
    for name in ("h1", "h2"):
        lab[name].kill("kvd")
    lab["h3"].kill("kvagent")
    expect("pages", "10.99.0.11 10.99.0.12")
    require("no majority" in lab.kvctl("service", "ls").stderr, "the list hides that it may be stale")
    return ""


@check("by-hand", "the registry equals `docker ps` after containers have started and stopped, also while the agent was down",
       full=1000, brief=20, unit="starts and stops")
def containers_by_hand(lab: Lab, count: int) -> str:
    host = lab["h1"]
    names = [f"hand{number}" for number in range(10)]
    for name in names:
        host.docker("create", "--name", name, "-p", "80", "-e", "SERVICE_NAME=hand", "demo:1", "sleep", "100000")

    def cycle(name: str) -> None:
        host.docker("start", name)
        host.docker("kill", name)

    def agrees() -> bool:
        running = host.docker("ps", "--filter", "name=hand", "--format", "{{.Names}}").split()
        return {(one["id"], one["port"]) for one in instances(lab, "hand")} == {
            (f"h1:{name}:80", int(host.docker("port", name, "80").split()[0].split(":")[1])) for name in running}

    for _ in range(count // len(names)):
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(cycle, names))
    host.docker("start", *names[:5])
    took = wait_until("the registry equals docker ps", agrees, 60)
    host.kill("kvagent")
    host.docker("rm", "--force", *names[:2])
    host.docker("start", names[9])
    host.start_agent()
    wait_until("the new agent corrects the registry", agrees, 60)
    host.docker("rm", "--force", *names[2:])
    wait_until("the service is gone", agrees, 60)
    return f"equal after {took:.1f} s"


@check("registry-permissions", "a user registers only the services that a role names, over HTTPS, and opens no ambassador unasked",
       spoils=True)
def permissions(lab: Lab, _: int) -> str:
    for command in ("user add root --no-password", "user add ann --no-password", "role add api", "user grant-role ann api",
                    "role grant-permission api readwrite /keelson/settings/_/services/api/ --prefix",
                    "role grant-app api api look", "service config --registrator on"):
        lab.kvctl(*command.split())
    require("would stop changing" in lab.kvctl("auth", "enable", check=False).stderr, "auth enable freezes the export")
    lab.kvctl("service", "config", "--registrator", "off")
    lab.kvctl("auth", "enable")
    # Another client of etcd's API can still leave this state.
    lab.kvctl("put", "/keelson/settings/_/registry", '{"registrator":"/services"}')
    require("export below /services" in lab.kvctl("doctor", check=False).stdout, "the doctor misses a frozen export")
    ann = Person(lab, "ann")
    tls = tls_files(lab, f"{lab.directory}/config-ann")
    serve_pages(lab)
    record = {"address": lab.user.address, "port": 8381, "ttl": 600}
    require("permission denied" in request(lab, tls, "PUT", "db/one", record).stdout, "another service was registered")
    require("prot is not one of" in request(lab, tls, "PUT", "api/one", {"prot": 1}).stdout, "a typo passed")
    for _ in range(3):
        require((done := request(lab, tls, "PUT", "api/one", record)).returncode == 0, done.stdout + done.stderr)
    require(lab.json("get", "/keelson/settings/_/services/api/one")["kvs"][0]["version"] == 1, "a renewal has written the key")
    prefix = lab.json("service", "config", "--registrator", "on")["registrator"]
    require("10.99.0.1:8381" in ann.kvctl("get", f"{prefix}/api/one").stdout, "the export lacks the instance")
    lab.user.start("ambassador", "env", ann.config, "kvctl", "ambassador", "8383:api")
    page = "http://127.0.0.1:8383/index.html"
    wait_until("the agent refuses", lambda: not lab.get(page) and "permission denied" in lab.user.news("ambassador"), 60)
    lab.kvctl("role", "grant-app", "api", "api", "exec")
    wait_until("the permission opens the port", lambda: lab.get(page), 60)
    require("only an admin" in ann.kvctl("network", "attach", "any", "box").stderr, "a user may attach containers")
    require(request(lab, tls, "DELETE", "api/one").returncode == 0 and not instances(lab, "api"), "the instance stays")
    return ""


@check("registry-export", "an export deletes only the keys that it has written")
def export_spares_foreign_keys(lab: Lab, _: int) -> str:
    def exported() -> list[str]:
        return lab.kvctl("get", "/services/mail/", "--prefix", "--keys-only").stdout.split()

    for name in ("a", "b"):
        lab.kvctl("put", f"/keelson/settings/_/services/mail/{name}", json.dumps({"address": lab.user.address, "port": 25}))
    lab.kvctl("service", "config", "--registrator", "on")
    # The previous release leaves no marks, and an instance may end while the leader changes.
    lab.kvctl("put", "/services/mail/ended", "192.0.2.1:25")
    lab.kvctl("del", "/keelson/places/_derived/written/", "--prefix")
    lab.kvctl("service", "config", "--registrator", "on")
    wait_until("the key of the previous release is gone", lambda: "/services/mail/ended" not in exported(), 30)
    lab.kvctl("put", "/services/mail/foreign", "x")
    lab.kvctl("service", "config", "--registrator", "on")  # The leader compares all keys again.
    lab.kvctl("del", "/keelson/settings/_/services/mail/a")
    wait_until("the instance is gone", lambda: "/services/mail/a" not in exported(), 60)
    lab.kvctl("service", "config", "--registrator", "off")
    require(exported() == ["/services/mail/foreign"], f"the keys are {exported()}")
    for key in ("/services/mail/foreign", "/keelson/settings/_/services/mail/b"):
        lab.kvctl("del", key)
    return ""


@check("registry-readers", "CoreDNS resolves the export, and Prometheus scrapes each instance that the agent lists", spoils=True)
def coredns_and_prometheus(lab: Lab, _: int) -> str:
    project = Project(lab, "read", "  web: {<<: *base, command: sh -c 'echo pages 1 >/www/metrics; httpd -f -h /www', expose: [80]}")
    project.up()
    lab.kvctl("service", "config", "--skydns", "on")
    lab.user.write("/etc/Corefile", f"service.keelson:5353 {{\netcd {{\nendpoint {lab['h1'].client_url}\n"
                                    f"tls {' '.join(tls_files(lab))}\n}}\n}}\n")
    lab.user.start("coredns", lab.user.install(coredns()), "-conf", "/etc/Corefile")
    host = lab["h1"]
    host.write("/etc/prometheus.yml", json.dumps({"scrape_configs": [{
        "job_name": "web", "scrape_interval": "1s",
        "http_sd_configs": [{"url": "http://127.0.0.1:7601/targets/read-web", "refresh_interval": "1s"}]}]}))
    host.start("prometheus", host.install(prometheus_root() / "usr/bin/prometheus"), "--config.file=/etc/prometheus.yml",
               "--storage.tsdb.path=/tmp/data")

    def both_agree() -> bool:
        addresses = sorted(one["state"]["address"] for one in project.containers())
        response = lab.get(f"http://{host.address}:9090/api/v1/targets")
        targets = json.loads(response)["data"]["activeTargets"] if response else []
        return (sorted(one["labels"]["instance"][:-3] for one in targets if one["health"] == "up") == addresses
                == resolve(lab, "127.0.0.1:5353", "read-web").split())

    for replicas in (3, 2):
        project.kvctl("scale", f"web={replicas}")
        wait_until(f"both know {replicas} replicas", both_agree, 90, 1)
    require(resolve(lab, "127.0.0.1:5353", "read-web", "SRV").count(" 80 ") == 2, "CoreDNS lacks the ports")
    lab.kvctl("service", "config", "--skydns", "off")
    require(resolve(lab, "127.0.0.1:5353", "read-web") == "NXDOMAIN", "the export's keys stay")
    return ""


@check("endpoint-index", "hosts that follow only their own networks lose no request in updates, or when the index begins",
       full=5, brief=1, unit="updates", spoils=True)
def narrow_views(lab: Lab, count: int) -> str:
    plain = lab.hosts[1:]
    lab.kvctl("user", "add", "root", "--no-password")
    lab.kvctl("auth", "enable")
    for host in plain:
        rejoin_as_plain_host(lab, host)
    project = Project(lab, "narrow", '  web: {image: "demo:${V}", command: serve, ports: ["8384:80"], deploy: {replicas: 2}}', V="1")
    project.up()
    visitors = Visitors([lab.user], lab.pages(8384))
    lab.kvctl("put", "/keelson/places/_/index/state", "{}")
    wait_until("the plain hosts narrow their views", lambda: all("following only" in one.news("kvagent") for one in plain), 60)
    inner = Project(lab, "inner", f"  web: {{<<: *base, command: serve, {on('h2')}}}\n  client: {{<<: *base, {on('h3')}}}")
    inner.up()
    for number in range(count):
        project.set(V=str(2 - number % 2))
        project.up()
        inner.kvctl("restart", "web")
        require(fetches(inner, "client", "web"), "a container does not reach the new one on another host")
        lab.hosts[number % 3].restart_agent()
    return f"{visitors.leave()} requests"
