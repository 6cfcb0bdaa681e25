"""What people do with an application that runs: copy files, run a program once, take a project over."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require
from lab.project import Project, on

STORE = f"""
  db:
    <<: *base
    volumes: ["rows:/rows"]
    {on("h2")}
volumes:
  rows: {{}}
"""


@check("copy",
       "files go from and to containers and volumes, wherever they are", calm=True)
def files_are_copied(lab: Lab, count: int) -> str:
    shop = Project(lab, "copies", STORE)
    shop.up()
    here = shop.directory / "here"
    (here / "deep").mkdir(parents=True, exist_ok=True)
    (here / "deep" / "rows.txt").write_text("one\ntwo\n")
    shop.kvctl("cp", str(here), "db:/tmp/there")
    shop.kvctl("cp", "db:/tmp/there/deep/rows.txt", str(shop.directory / "back.txt"))
    require((shop.directory / "back.txt").read_text() == "one\ntwo\n", "a file came back changed")
    lab.kvctl("volume", "cp", f"{here}/.", "copies_rows:.")
    said = shop.kvctl("exec", "db", "cat", "/rows/deep/rows.txt").stdout
    require(said == "one\ntwo\n", f"in the volume is {said!r}")
    missing = shop.kvctl("cp", "db:/nowhere", str(shop.directory), check=False)
    require(missing.returncode != 0 and "/nowhere" in missing.stderr,
            f"a missing file: {missing.returncode}, {missing.stderr!r}")
    shop.kvctl("down", "--volumes")
    require("copies_rows" not in lab["h2"].docker("volume", "ls", "-q"), "the volume is left")
    return "a tree, a file and a volume"


@check("run-once",
       "a program runs once, like a service, with its input, its output and its exit code",
       calm=True)
def programs_run_once(lab: Lab, count: int) -> str:
    shop = Project(lab, "oneoff", STORE)
    shop.up()
    said = shop.kvctl("run", "db", "sh", "-c", "cat > /rows/x; cat /rows/x", stdin="hello\n")
    require(said.stdout == "hello\n", f"it says {said.stdout!r}")
    code = shop.kvctl("run", "db", "sh", "-c", "exit 7", check=False).returncode
    require(code == 7, f"it exits with {code}, not 7")
    require(shop.kvctl("exec", "db", "cat", "/rows/x").stdout == "hello\n",
            "it did not have the service's volume")
    return "exit code 7"


@check("take-over",
       "a project of Docker Compose is taken over with its data", calm=True)
def projects_are_taken_over(lab: Lab, count: int) -> str:
    h1 = lab["h1"]
    labels = ("--label", "com.docker.compose.project=former", "--label")
    h1.docker("volume", "create", *labels, "com.docker.compose.volume=rows", "former_rows")
    h1.docker("run", "--detach", "--name", "former-db-1", "--network", "none", "--volume",
              "former_rows:/rows", *labels, "com.docker.compose.service=db", "demo:1",
              "sh", "-c", "echo precious > /rows/x; exec sleep 100000")
    former = Project(lab, "former", STORE.replace(on("h2"), on("h1")))
    refused = former.up(check=False)
    require(refused.returncode == 1 and "former-db-1 on h1" in refused.stderr,
            f"`up` beside Docker Compose: {refused.returncode}, {refused.stderr!r}")
    former.up("--take-over")
    said = former.kvctl("exec", "db", "cat", "/rows/x").stdout
    require(said == "precious\n", f"its data is {said!r}")
    return "volume kept"
