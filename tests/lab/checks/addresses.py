"""The stable addresses of services."""

import re

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.engines import DEBIAN_12, UNSTABLE
from lab.host import REGISTRY
from lab.platforms import Keelson
from lab.project import Container, Project, ids, on
from lab.registry import start_registry
from lab.shop import Shop
from lab.visitors import Visitors

NAMED = f"""
  web:
    <<: *base
    command: serve
    hostname: many
    environment: {{VERSION: "$VERSION"}}
    healthcheck: {{test: "wget -qO- 127.0.0.1", interval: 1s}}
    deploy: {{replicas: 3, update_config: {{parallelism: 0}}}}
  peers: {{<<: *base, deploy: {{replicas: 2, endpoint_mode: dnsrr}}}}
  single: {{<<: *base, container_name: addressed-single, hostname: lone}}
  direct: {{<<: *base, container_name: addressed-direct, deploy: {{endpoint_mode: dnsrr}}}}
  caller: {{<<: *base, {on("h1")}}}
  stranger: {{<<: *base, networks: [other], {on("h1")}}}
networks:
  other: {{}}
"""

TOGETHER = f"""
  web: {{<<: *base, command: serve, restart: always, {on("h1")}}}
  caller: {{<<: *base, restart: always, {on("h1")}}}
"""

APART = f"""
  web: {{<<: *base, command: serve, restart: always, {on("h2")}}}
  caller: {{<<: *base, {on("h1")}}}
"""

# nginx resolves each name once. It passes one port on to each name.
UPSTREAMS = {8081: "by-container-name", 8082: "by-hostname"}
PROXIED = f"""
  first:
    <<: *base
    command: serve
    environment: {{VERSION: "$VERSION"}}
    healthcheck: {{test: "netstat -ltn | grep :80", interval: 1s}}
    container_name: by-container-name
  second: {{<<: *base, command: serve, environment: {{VERSION: "$VERSION"}}, hostname: by-hostname,
           healthcheck: {{test: "netstat -ltn | grep :80", interval: 1s}}}}
  proxy:
    image: {REGISTRY}/library/nginx:1.22
    ports: ["8081:8081", "8082:8082"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    depends_on: [first, second]
"""

# `graceful` keeps connections open, and `abrupt` exits in the middle of a request. Each has a relay
# in front of it that connects to the service's address.
RELAYED = """
  graceful:
    <<: *base
    command: serve
    environment: {VERSION: "$VERSION"}
    healthcheck: &listens {test: "netstat -ltn | grep :80", interval: 1s}
  abrupt:
    <<: *base
    command: [nc, -llllllllll, -p, "80", -e, sh, /slow.sh]
    environment: {VERSION: "$VERSION"}
    volumes: ["./slow.sh:/slow.sh:ro"]
    healthcheck: *listens
  first: {<<: *base, command: nc -llllllllll -p 80 -e nc graceful 80, ports: ["8081:80"]}
  second: {<<: *base, command: nc -llllllllll -p 80 -e nc abrupt 80, ports: ["8082:80"]}
"""

SLOW = r"""
while read -r line && [ ${#line} -gt 1 ]; do :; done
sleep 0.8
printf 'HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n'
"""


def shell(lab: Lab, container: Container, script: str) -> str:
    """Goes through the engine, and so needs no store."""
    return lab[container["host"]].docker("exec", container["state"]["container"], "sh", "-c", script,
                                         check=False)


def resolve(lab: Lab, container: Container, name: str) -> list[str]:
    answer = shell(lab, container, f"nslookup -type=a {name}.")
    return sorted(re.findall(r"^Address: ([\d.]+)$", answer, re.MULTILINE))


def pages(lab: Lab, container: Container, address: str, count: int = 1) -> int:
    """Returns how many of `count` requests succeed."""
    return shell(lab, container, f"for n in $(seq {count}); do timeout 2 wget -qO- {address}; done"
                 ).count("hello")


def addresses_of(containers: list[Container]) -> list[str]:
    return sorted(one["state"]["address"] for one in containers)


@check("service-addresses", "a service keeps its address over an update; other names give containers",
       calm=True)
def services_keep_their_addresses(lab: Lab, count: int) -> str:
    project = Project(lab, "addressed", NAMED, VERSION="1")
    project.up()
    caller, webs = project.the("caller"), project.containers("web")
    wait_until("`tasks.web` gives all containers",
               lambda: resolve(lab, caller, "tasks.web") == addresses_of(webs), 10)
    address, = resolve(lab, caller, "web")
    require(address not in addresses_of(webs), f"`web` gives the container {address}")
    peers = resolve(lab, caller, "peers")
    require(peers == addresses_of(project.containers("peers")), f"`dnsrr` gives {peers}")
    single, direct = project.the("single"), project.the("direct")
    stable = resolve(lab, caller, "single")
    for asker, name, expected in (
            (caller, "addressed-single", stable), (caller, "lone", stable),
            (single, "addressed-single", addresses_of([single])),
            (caller, "addressed-single-1", addresses_of([single])),
            (caller, "addressed-direct", addresses_of([direct])), (caller, "many", addresses_of(webs))):
        found = resolve(lab, asker, name)
        require(found == expected, f"{asker['service']} gets {found} for `{name}`, not {expected}")
    own = resolve(lab, webs[0], "web")
    require(own == addresses_of(webs[:1]), f"a container gets {own} for its own service")
    # One of three requests goes to the container itself.
    require(pages(lab, webs[0], address, 3) == 3, "a container does not reach its own service")
    require(pages(lab, project.the("stranger"), address) == 0, "another network reaches the service")
    project.set(VERSION="2")
    project.up()
    require(not ids(webs) & ids(project.containers("web")), "the update replaced no container")
    require(resolve(lab, caller, "web") == [address], "the update changed the address")
    require(pages(lab, caller, address, 6) == 6, "the address leads to a container that has gone")
    return address


@check("address-under-load", "an update loses no request to a service's address, also of a slow server",
       full=10, brief=1, unit="updates")
def updates_lose_no_request(lab: Lab, count: int) -> str:
    project = Project(lab, "relayed", RELAYED, VERSION="0")
    project.write("slow.sh", SLOW)
    project.up()
    wait_until("both relays respond", lambda: all(
        lab.get(lab.pages(port)[0]) is not None for port in (8081, 8082)), 30)
    visitors = Visitors([lab.user], [lab.pages(port)[0] for port in (8081, 8082)])
    try:
        for version in range(count):
            project.set(VERSION=str(version + 1))
            project.up()
            wait_until("the old containers are gone",
                       lambda: len(project.status()["containers"]) == 4, 30, 0.3)
    finally:
        answered = visitors.leave()
    return f"{answered} requests"


@check("proxy-by-container-name", "nginx reaches a `container_name` and a `hostname` after an update",
       spoils=True)
def container_names_outlast_updates(lab: Lab, count: int) -> str:
    requests = 10
    start_registry(lab.user)
    project = Project(lab, "proxied", PROXIED, VERSION="1")
    project.write("nginx.conf", "".join(
        f"server {{ listen {port}; location / {{ proxy_pass http://{name}; }} }}\n"
        for port, name in UPSTREAMS.items()))
    project.up()
    urls = {name: lab.pages(port)[0] for port, name in UPSTREAMS.items()}
    wait_until("nginx passes requests on", lambda: all(
        "hello" in (lab.get(url) or "") for url in urls.values()), 30)
    before = ids(project.containers())
    project.set(VERSION="2")
    project.up()
    wait_until("the old containers are gone", lambda: len(project.status()["containers"]) == 3, 30, 0.3)
    require(before & ids(project.containers()) == ids(project.containers("proxy")),
            "the update has not replaced exactly the backends")
    failed = {name: sum("hello" not in (lab.get(url) or "") for _ in range(requests))
              for name, url in urls.items()}
    figures = ", ".join(f"{number} of {requests} requests {name} failed" for name, number in failed.items())
    require(not any(failed.values()), figures)
    return figures


@check("engine-upgrade", "containers reach each other after an upgrade from Docker 20.10 to a current one",
       engines=(DEBIAN_12,) * 3, spoils=True)
def upgraded_engine_lets_hosts_in(lab: Lab, count: int) -> str:
    project = Project(lab, "upgraded", APART)
    project.up()
    caller = project.the("caller")
    lab["h2"].power_off()
    lab["h2"].engine = UNSTABLE
    lab["h2"].power_on()
    wait_until("the new engine drops packets from other devices",
               lambda: "! -i keelson0 -j DROP" in lab["h2"].sh("iptables -t raw -S").stdout, 90, 0.5)
    seconds = wait_until("the caller reaches the upgraded host", lambda: pages(lab, caller, "web"), 60, 0.5)
    return f"reached after {seconds:.1f} s"


@check("address-without-quorum", "a service's address works after a reboot without the store",
       spoils=True)
def addresses_need_no_store(lab: Lab, count: int) -> str:
    project = Project(lab, "alone", TOGETHER)
    project.up()
    caller = project.the("caller")
    address, = resolve(lab, caller, "web")
    lab.power_off()
    lab["h1"].power_on()
    seconds = wait_until("the address leads to the service", lambda: pages(lab, caller, address), 90, 0.5)
    require(resolve(lab, caller, "web") == [address], "the reboot changed the address")
    return f"reached {seconds:.1f} s after the start"


@check("proxy-in-front", "behind an nginx that resolves once, the shop loses no request",
       full=20, brief=1, unit="rounds of update, scaling and rollback", spoils=True)
def nginx_follows_every_change(lab: Lab, count: int) -> str:
    start_registry(lab.user)
    lab.user.start_engine()
    shop = Shop(Keelson(lab))
    shop.up()

    def started(service: str) -> set[str]:
        return {one.started for one in shop.platform.containers() if one.service == service}

    proxy = started("proxy")
    with shop.ledger.ordering():
        for _ in range(count):
            before = started("web")
            shop.configure(WEB_WORKERS="1")
            shop.up()
            wait_until("the old containers of web are gone", lambda: not before & started("web"), 60, 1)
            for words in (("scale", "web=4"), ("scale", "web=2"), ("rollout", "undo")):
                shop.run(*words)
                shop.ledger.wait_for_orders(2)
            shop.require_no_errors()
    shop.require_no_errors()
    require(started("proxy") == proxy, "nginx was restarted, and has thus resolved the name again")
    return f"{shop.verify_ledger()} orders"
