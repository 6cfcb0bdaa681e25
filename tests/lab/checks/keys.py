"""Compose keys whose effect only a real engine can show."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.engines import UNSTABLE
from lab.project import Project


@check("pre-start", "pre_start steps use the service's volumes and networks, and gate its start",
       calm=True)
def pre_start_steps_run_first(lab: Lab, _: int) -> str:
    project = Project(lab, "prestart", """
  db:
    <<: *base
    command: nc -ll -p 5432 -e echo row
    expose: ["5432"]
  web:
    <<: *base
    depends_on: {db: {condition: service_healthy}}
    environment: {WORD: service}
    volumes: ["state:/state"]
    pre_start:
      - command: sh -c 'nc -w 5 db 5432 >> /state/log'
      - command: sh -c 'echo $$WORD >> /state/log; echo no such table; exit ${CODE}'
        environment: {WORD: step}
volumes:
  state: {}
""", CODE="0")
    project.up()
    log = project.kvctl("exec", "web", "cat", "/state/log").stdout
    require(log == "row\nstep\n", f"the steps wrote {log!r}")
    host = lab[project.the("web")["host"]]
    project.set(CODE="7")
    failed = project.up(check=False)
    require(failed.returncode == 1 and "exited with code 7: no such table" in failed.stderr,
            f"`up` exits with {failed.returncode}: {failed.stderr}")
    project.kvctl("down", "--volumes")
    left = host.docker("ps", "--all", "--filter", "name=prestart", "--format", "{{.Names}}").strip()
    require(not left, f"`down` leaves {left}")
    return ""


@check("monitor", "a container that exits within `monitor` fails the release", calm=True)
def early_exit_fails_the_release(lab: Lab, _: int) -> str:
    project = Project(lab, "watched", """
  worker:
    <<: *base
    command: sh -c 'sleep 3; exit 1'
    restart: always
    deploy: {update_config: {monitor: 30s}}
""")
    failed = project.up(check=False)
    require(failed.returncode == 1, f"`up` exits with {failed.returncode}: {failed.stderr}")
    return ""


@check("restart-policy", "restarts wait for `delay` and end after `max_attempts`", calm=True)
def restarts_are_timed(lab: Lab, _: int) -> str:
    project = Project(lab, "timed", """
  worker:
    <<: *base
    command: sh -c 'date +%s; exit 1'
    deploy: {restart_policy: {condition: on-failure, delay: 3s, max_attempts: 2}}
""")
    project.up("--detach")
    wait_until("the worker has failed for good", lambda: any(
        one.get("state", {}).get("phase") == "failed" for one in project.containers()), 90)
    worker = project.the("worker")
    starts = [int(line) for line in lab[worker["host"]].docker("logs", worker["state"]["container"]).split()]
    require(len(starts) == 3 and all(b - a >= 3 for a, b in zip(starts, starts[1:])),
            f"it started at {starts}")
    return ""


@check("any-port", "a port without an outer number is open on every host", calm=True)
def open_port_is_published(lab: Lab, _: int) -> str:
    project = Project(lab, "anyport", """
  site:
    <<: *base
    command: nc -ll -p 80 -e echo hello
    ports: ["80"]
""")
    project.up()
    port = project.kvctl("port", "site", "80").stdout.strip().rpartition(":")[2]
    for host in lab.hosts:
        wait_until(f"{host.name} answers at {port}", lambda: "hello" in host.sh(
            f"busybox nc -w 2 {host.address} {port} < /dev/null || true").stdout, 20)
    return f"port {port}"


@check("engine-keys", "annotations and device reservations reach the engine",
       engines=(UNSTABLE,) * 3)
def keys_reach_the_engine(lab: Lab, _: int) -> str:
    project = Project(lab, "annotated", """
  web:
    <<: *base
    annotations: {colour: red}
""")
    project.up()
    annotations = project.inspect(project.the("web"))["HostConfig"].get("Annotations")
    require(annotations == {"colour": "red"}, f"the engine has {annotations}")
    failed = Project(lab, "gpu", """
  model:
    <<: *base
    deploy: {resources: {reservations: {devices: [{capabilities: [gpu], count: 1}]}}}
""").up(check=False)
    require(failed.returncode == 1 and "device driver" in failed.stderr,
            f"`up` exits with {failed.returncode}: {failed.stderr}")
    return ""
