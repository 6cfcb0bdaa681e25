"""The agent repairs a lost shared network, blocked DNS and a replaced proxy program, or reports them."""

from lab.check import check
from lab.checks.health import wait_for_hosts
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import Host
from lab.project import Project, ids, on

SIDECARS = """\
  vpn: {<<: *base, restart: always, command: "sh -c 'mkfifo /tmp/end; cat /tmp/end; exit 1'"}
  side: {<<: *base, network_mode: "service:vpn"}
  last: {<<: *base, restart: always, network_mode: "service:side"}
"""
OWNED = """\
  vpn: {<<: *base, environment: {VERSION: "${VPN}"}}
  side: {<<: *base, network_mode: "service:vpn"}
  last: {<<: *base, network_mode: "service:side"}
  web: {<<: *base, environment: {VERSION: "${WEB}"}}
"""
NAMES = f"""\
  web: {{<<: *base, command: httpd -f -h /www, x-ports: ["names.test:80/http"], {on('h2')}}}
  client: {{<<: *base, {on('h2')}}}
  remote: {{<<: *base, {on('h1')}}}
"""
ACCEPTED = ("-i lo", "-m conntrack --ctstate ESTABLISHED,RELATED", "! -i keelson0")
NO_DNS = "table inet own { chain in { type filter hook input priority 0; iifname keelson0 udp dport 53 drop; }; }"
VISITS = """while [ ! -e /root/enough ]; do
  curl -s -m 20 -o /dev/null -w '%{http_code}\\n' -H 'Host: shop.test' http://$0/ >>/root/codes
done; rm /root/enough"""


def sidecars_have_network(app: Project) -> bool:
    return all("eth0" in app.kvctl("exec", "-T", service, "ip", "address", check=False).stdout
               for service in ("side", "last"))


@check("shared-network", "containers get their shared network back after a crash of its owner", calm=True)
def shared_network(lab: Lab, _: int) -> str:
    app = Project(lab, "sidecars", SIDECARS)
    app.up()
    before = ids(app.containers())
    started = app.time_of(app.the("last"), "StartedAt")
    app.kvctl("exec", "-T", "vpn", "sh", "-c", "echo >/tmp/end", check=False)
    took = wait_until("the last one restarts", lambda: app.time_of(app.the("last"), "StartedAt") > started, 60, 1)
    wait_until("all are ready", lambda: all(one["status"].startswith("ready") for one in app.containers()), 60, 1)
    require(sidecars_have_network(app), "a container has no network")
    require(ids(app.containers()) == before, "a container was replaced")
    return f"{took:.0f} s"


@check("network-owner", "commands end after a stop, a restart or an update of a shared network's owner", calm=True)
def network_owner(lab: Lab, _: int) -> str:
    app = Project(lab, "owned", OWNED, VPN="1", WEB="1")
    app.up()
    app.kvctl("stop", "vpn")
    app.set(WEB="2")
    warned = app.up("web").stderr
    require("network of vpn, which is stopped" in warned, f"`up` does not name the stopped owner: {warned}")
    require(app.kvctl("restart", "side", check=False).returncode == 1, "a container started without its network")
    app.set(VPN="2")
    for command, *words in (["start"], ["restart", "vpn"], ["up"]):
        app.kvctl(command, *words)
        require(sidecars_have_network(app), f"a container has no network after `{command}`")
    lab.kvctl("compose", "--file", app.directory / "compose.yaml", "restart", "--no-deps", "vpn")
    app.kvctl("rollout status", "--wait")
    require(sidecars_have_network(app), "a container has no network after `compose restart`")
    return ""


@check("blocked-dns", "DNS passes an INPUT chain that drops by default, and another block is reported", spoils=True)
def blocked_dns(lab: Lab, _: int) -> str:
    host = lab["h2"]
    app = Project(lab, "names", NAMES)
    app.up()
    rules = "".join(f"-A INPUT {rule} -j ACCEPT\n" for rule in ACCEPTED)
    for event in ("start", "reload"):
        host.run("iptables-restore", "-w", "--noflush", stdin=f"*filter\n:INPUT DROP [0:0]\n-F INPUT\n{rules}COMMIT\n")
        wait_until(f"a name resolves after the firewall's {event}", lambda: app.kvctl(
            "exec", "-T", "client", "wget", "-qO-", "http://web/", check=False).stdout == "hello\n", 30, 1)
    require(host.sh("iptables -w -S INPUT").stdout.count("--comment keelson") == 2, "there are not two rules")
    host.run("nft", "--file", "-", stdin=NO_DNS + "\n")
    wait_for_hosts(lab, "ready", "DNS blocked", "ready")
    require(app.kvctl("exec", "-T", "remote", "wget", "-qO-", "http://web/").stdout == "hello\n", "web left the DNS")
    page = lab.user.run("curl", "-s", "-H", "Host: names.test", f"http://{lab['h1'].address}/").stdout
    require(page == "hello\n", f"web left its route: {page}")
    found = lab.kvctl("doctor", check=False).stdout
    require("cannot resolve names" in found and "names.test" not in found, f"doctor reports: {found}")
    refused = app.up(check=False)
    require(refused.returncode == 1 and "DNS" in refused.stderr, f"`up` does not name the fault: {refused.stderr}")
    host.sh("nft delete table inet own")
    wait_for_hosts(lab, "ready", "ready", "ready")
    return ""


def install_proxy(host: Host, source: str) -> None:
    host.sh(f"cd /usr/local/sbin && install {source} new && mv new haproxy")


def proxy_maps(host: Host, path: str) -> bool:
    """Returns whether the proxy's process uses the file that is now at `path`."""
    return f" {path}\n" in host.sh("cat /proc/$(echo show info | socat -t 20 - /run/kvagent/ingress/socket"
                                   " | sed -n 's/^Pid: //p')/maps", check=False).stdout


def replace_library(host: Host) -> None:
    """Uses a copy of OpenSSL, because the machine shares /usr/lib with the real one."""
    install = "cd /root && cp /usr/lib/*/libssl.so.3 new && mv new libssl.so.3"
    host.sh(install)
    host.write("/root/wrapper", '#!/bin/sh\nLD_LIBRARY_PATH=/root exec /usr/sbin/haproxy "$@"\n')
    install_proxy(host, "/root/wrapper")
    wait_until("the proxy uses the copy", lambda: proxy_maps(host, "/root/libssl.so.3"), 30, 1)
    host.sh(install)
    wait_until("the proxy uses the new library", lambda: proxy_maps(host, "/root/libssl.so.3"), 30, 1)


@check("proxy-program", "a new HAProxy takes over without a failed request, and a broken one is reported", spoils=True)
def replaced_proxy(lab: Lab, _: int) -> str:
    def is_reported() -> bool:
        return "HAProxy does not start" in lab.kvctl("doctor", check=False).stdout

    host = lab["h1"]
    Project(lab, "shop", '  web: {<<: *base, command: httpd -f -h /www, x-ports: ["shop.test:80/http"]}\n').up()
    lab.user.start("visits", "sh", "-c", VISITS, host.address)
    replace_library(host)
    host.write("/root/hangs", "#!/bin/sh\nexec sleep 1000\n")
    for broken in ("/bin/false", "/dev/null", "/root/hangs"):
        install_proxy(host, broken)
        wait_until("doctor reports the broken program", is_reported, 30, 1)
        install_proxy(host, "/usr/sbin/haproxy")
        wait_until("the new program serves", lambda: proxy_maps(host, "/usr/local/sbin/haproxy"), 30, 1)
        wait_until("the report ends", lambda: not is_reported(), 30, 1)
    lab.user.run("touch", "/root/enough")
    wait_until("the visits end", lambda: lab.user.run("test", "-e", "/root/enough", check=False).returncode != 0, 30)
    codes = lab.user.run("cat", "/root/codes").stdout.split()
    require(set(codes) == {"200"}, f"the responses were {set(codes)}")
    return f"{len(codes)} requests"
