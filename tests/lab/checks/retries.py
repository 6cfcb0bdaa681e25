"""A repeated command of Docker Compose has the effect that it has there."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import Done, require, wait_until
from lab.project import Project, ids


def compose(project: Project, line: str) -> Done:
    return project.lab.user.run("env", f"--chdir={project.directory}", "sh", "-c",
                                f"kvctl compose {line}", check=False, timeout=120)


@check("retry-migration", "a second `up` after a failed migration does not start its dependent", calm=True)
def dependent_stays_down(lab: Lab, _: int) -> str:
    project = Project(lab, "migrating", """
  migrate: {<<: *base, command: "sh -c 'sleep 1; exit 1'"}
  app: {<<: *base, depends_on: {migrate: {condition: service_completed_successfully}}}
""")
    for line in ("up -d", "up -d", "up -d --wait"):
        done = compose(project, line)
        require(done.returncode == 1, f"`{line}` exits with {done.returncode}: {done.stderr}")
        states = compose(project, "ps -a --format {{.State}} app").stdout.split()
        require(states == ["created"], f"after `{line}`, the dependent is {states}")
    return ""


@check("retry-job", "each `up` runs a short job exactly once", calm=True)
def job_runs_once(lab: Lab, _: int) -> str:
    project = Project(lab, "counting", """
  job: {<<: *base, volumes: ["runs:/v"], command: "sh -c 'echo >> /v/n; exit $$(wc -l < /v/n)'"}
volumes: {runs: {}}
""")
    codes = [compose(project, "up --exit-code-from job").returncode for _ in range(4)]
    require(codes == [1, 2, 3, 4], f"the job had run {codes} times")
    return ""


@check("retry-pruned", "`up` runs a job again whose container was removed on its host", calm=True)
def pruned_job_runs_again(lab: Lab, _: int) -> str:
    project = Project(lab, "swept", """
  job: {<<: *base, volumes: ["runs:/v"], command: "sh -c 'echo >> /v/n; wc -l < /v/n'"}
volumes: {runs: {}}
""")
    require(compose(project, "up").returncode == 0, "the first `up` fails")
    job = project.the("job")
    lab[job["host"]].docker("rm", job["state"]["container"])
    wait_until("the agent reports the removal", lambda: not project.the("job")["state"].get("container"), 30)
    done = compose(project, "up --no-log-prefix")
    require(done.returncode == 0 and done.stdout.startswith("Attaching to job-1\n2\n"),
            f"the second `up`: {done}")
    return ""


@check("retry-unhealthy", "an unchanged `up` keeps an unhealthy container", calm=True)
def unhealthy_container_stays(lab: Lab, _: int) -> str:
    project = Project(lab, "ailing", """
  db: {<<: *base, healthcheck: {test: "test ! -e /bad", interval: 1s, retries: 1}}
""")
    require(compose(project, "up -d --wait").returncode == 0, "the first `up` fails")
    before = ids(project.containers())
    project.kvctl("exec", "db", "touch", "/bad")
    wait_until("it is unhealthy", lambda: not project.the("db")["ready"], 30)
    require(compose(project, "up -d --wait").returncode == 1, "`up --wait` succeeds")
    require(ids(project.containers()) == before, "the container was replaced")
    return ""
