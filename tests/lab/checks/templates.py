"""Proxies whose configuration follows the registry."""

from collections.abc import Callable

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import REGISTRY
from lab.project import Project, ids, on
from lab.registry import start_registry
from lab.visitors import Visitors

HAPROXY = """\
global
  maxconn {{key /proxy/connections}}
listen pages
  mode http
  option httpclose
  bind :8390
{{#service backend}}
  server s{{index}} {{address}}:{{port}}
{{/service backend}}
"""

NGINX = """\
user nginx;
events { worker_connections {{key /proxy/connections}}; }
http {
  keepalive_timeout 0;
  access_log off;
  upstream pages {
{{#service backend}}
    server {{address}}:{{port}};
{{/service backend}}
  }
  server { listen 80; location / { proxy_pass http://pages; } }
}
"""

PROXY = f"""\
  proxy:
    image: {REGISTRY}/library/nginx:1.22
    ports: ["8390:80"]
    restart: unless-stopped
    configs: [{{source: site, target: /etc/nginx/nginx.conf}}]
configs:
  site: {{file: site.tmpl, x-template: {{check: "nginx -t -c {{}}", signal: HUP}}}}
"""


def use_backend(lab: Lab, port: int) -> None:
    lab.kvctl("service", "register", "backend", f"{lab.user.address}:{port}", "--id", "one")


def start_backends(lab: Lab) -> None:
    for port in (8391, 8392):
        lab.user.write(f"/srv/{port}/index.html", f"{port}\n")
        lab.user.start(f"backend-{port}", "busybox", "httpd", "-f", "-p", str(port), "-h", f"/srv/{port}")
    use_backend(lab, 8391)
    lab.kvctl("put", "/proxy/connections", "500")


def reload_under_load(lab: Lab, url: str, count: int, file: Callable[[], str], report: Callable[[], str]) -> str:
    """Alternates the backend, and sets a value in between that fails the check. With one reload there is no load."""
    wait_until("the proxy responds", lambda: lab.get(url), 60)
    visitors = Visitors([lab.user], [url]) if count > 1 else None
    good = file()
    lab.kvctl("put", "/proxy/connections", "very many")
    wait_until("the failed check is reported", lambda: "its check failed" in report(), 60)
    require(file() == good, "a file that fails its check has replaced the good one")
    lab.kvctl("put", "/proxy/connections", "500")
    for number in range(count):
        use_backend(lab, port := 8392 - number % 2)
        wait_until("the proxy uses the new backend", lambda: lab.get(url) == f"{port}\n", 60)
    return f"{visitors.leave()} requests" if visitors else ""


@check("template-command", "`kvctl template` reloads HAProxy without a failed request", full=20, brief=2, unit="reloads", spoils=True)
def haproxy_on_any_machine(lab: Lab, count: int) -> str:
    start_backends(lab)
    lab.user.write("/etc/h.tmpl", HAPROXY)
    words = ("template", "/etc/h.tmpl", "/etc/h a.cfg", "--check", "haproxy -c -f {}")
    lab.kvctl(*words, "--once")
    lab.user.start("haproxy", "haproxy", "-W", "-p", "/tmp/h.pid", "-f", "/etc/h a.cfg")
    lab.user.start("template", "kvctl", *words, "--signal", "USR2", "--pid-file", "/tmp/h.pid")
    return reload_under_load(lab, "http://127.0.0.1:8390/index.html", count, lab.user.path("/etc/h a.cfg").read_text,
                             lambda: lab.user.news("template"))


@check("template-config", "a config reloads nginx in the same container without a failed request", full=20, unit="reloads", spoils=True)
def nginx_in_a_container(lab: Lab, count: int) -> str:
    start_registry(lab.user)
    start_backends(lab)
    project = Project(lab, "templated", PROXY)
    project.write("site.tmpl", NGINX)
    project.up()
    before = ids(project.containers())
    result = reload_under_load(lab, lab.pages(8390)[0], count,
                               lambda: project.kvctl("exec", "proxy", "cat", "/etc/nginx/nginx.conf").stdout,
                               lambda: project.the("proxy")["status"])
    require(ids(project.containers()) == before, "the container was replaced")
    wait_until("the warning is gone", lambda: "check failed" not in project.the("proxy")["status"], 60)
    return result


# The check is slow, so the file is late. The reload copies the file, as a program would read it.
READER = f"""\
  web:
    <<: *base
    command: sh -c 'trap "wget -qO /dev/null reader/stopped-$$(hostname -i); exit" TERM; sleep 100000 & wait'
    environment: {{VERSION: "$VERSION"}}
    expose: [80]
    {on("h2")}
  reader:
    <<: *base
    command: nc -ll -p 80 -e sh -c 'head -n 1 >>/tmp/stops; cat /tmp/loaded >>/tmp/stops'
    configs: [{{source: list, target: /list}}]
    {on("h1")}
configs:
  list: {{file: list.tmpl, x-template: {{check: "sh -c 'sleep 0.5' {{}}", reload: cp /list /tmp/loaded}}}}
"""


@check("template-drain", "a container is stopped only after the templates have dropped it", calm=True)
def rollouts_wait_for_templates(lab: Lab, _: int) -> str:
    project = Project(lab, "listed", READER, VERSION="1")
    project.write("list.tmpl", "{{#service listed-web}}\nserver {{address}};\n{{/service listed-web}}\n")
    project.up()
    old = project.the("web")["state"]["address"]

    def read(path: str) -> str:
        return project.kvctl("exec", "reader", "cat", path, check=False).stdout

    wait_until("the file lists the container", lambda: old in read("/list"), 60)
    project.kvctl("exec", "reader", "cp", "/list", "/tmp/loaded")
    project.set(VERSION="2")
    project.up()
    wait_until("the old container is stopped", lambda: f"stopped-{old}" in read("/tmp/stops"), 60)
    require(f"server {old};" not in read("/tmp/stops"), "the container was stopped while the file listed it")
    return ""


@check("template-first-file", "the first file of a container is checked, too", calm=True)
def first_file_is_checked(lab: Lab, _: int) -> str:
    project = Project(lab, "unchecked", "  app: {<<: *base, configs: [{source: file, target: /file}]}\n"
                                        "configs: {file: {content: bad, x-template: {check: 'grep good {}'}}}\n")
    up = project.up(check=False)
    require(up.returncode == 1 and "its check failed" in up.stderr, f"`up` exits with {up.returncode}: {up.stderr}")
    require("its check failed" in project.the("app")["status"], "`ps` does not report the failed check")
    return ""
