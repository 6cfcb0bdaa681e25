"""The files beside a compose file reach their containers, and data can be put in place beforehand."""

import hashlib
import os

from lab.check import check
from lab.checks.data import ready_host, states_of
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.engines import DEBIAN_12, ENGINES
from lab.host import AGENT_DATA
from lab.platforms import compose_program
from lab.project import BASE, Project, ids, on
from lab.released import released_programs


def sh(project: Project, service: str, script: str) -> str:
    return project.kvctl("exec", service, "sh", "-c", script).stdout.strip()


def expect(project: Project, service: str, script: str, expected: str) -> None:
    found = sh(project, service, script)
    require(found == expected, f"in {service}, `{script}` prints {found!r}, not {expected!r}")


def with_files(project: Project, files: dict[str, str]) -> Project:
    for name, text in files.items():
        (project.directory / name).parent.mkdir(parents=True, exist_ok=True)
        project.write(name, text)
    return project


def volume_of(lab: Lab, prefix: str) -> str:
    return str(next(one["volume"] for one in lab.json("volume", "ls")["volumes"]
                    if one["volume"].startswith(prefix)))


@check("project-owners", "files beside the compose file keep their owners and modes", calm=True)
def owners_are_kept(lab: Lab, _: int) -> str:
    app = with_files(Project(lab, "owners", """
  app:
    <<: *base
    user: "1234:1234"
    volumes: ["./state:/state", "./key:/key:ro", "./count:/count:rw", "./conf:/conf:ro", "./no.pem:/no.pem:ro"]
"""), {"state/row": "row\n", "key": "k\n", "count": "0\n", "conf/a": "a\n"})
    modes = {"state": 0o700, "key": 0o600, "count": 0o664, "conf": 0o750, "conf/a": 0o640}
    for name, mode in modes.items():
        os.chown(app.directory / name, 1234, 1234)
        (app.directory / name).chmod(mode)
    require("there is no ./no.pem" in app.up().stderr, "`up` does not mention the missing file")
    expect(app, "app", "touch /state/new; echo 1 >> /count; cat /key /conf/a", "k\na")
    expect(app, "app", "stat -c '%a %u' " + " ".join(f"/{name}" for name in modes),
           "\n".join(f"{mode:o} 1234" for mode in modes.values()))
    app.kvctl("down", "--volumes")
    (app.directory / "count").unlink()
    app.up()
    expect(app, "app", "cat /count", "0\n1")
    return ""


@check("project-edits", "edits are delivered and rolled back, but overwrite no container's change", calm=True)
def edits_are_delivered(lab: Lab, _: int) -> str:
    site = with_files(Project(lab, "edits", """
  site: {<<: *base, volumes: ["./files:/all"]}
  viewer: {<<: *base, volumes: ["./files/pictures:/pictures:ro"]}
"""), {"files/colour": "red\n", "files/log": "old\n", "files/gone": "x\n", "files/pictures/zero": "0\n"})
    site.up()
    sh(site, "site", "echo theirs > /all/log; echo 1 > /all/pictures/one")
    expect(site, "viewer", "ls /pictures", "one\nzero")
    viewer = ids(site.containers("viewer"))
    site.write("files/colour", "blue\n")
    (site.directory / "files/gone").unlink()
    site.up()
    expect(site, "site", "cat /all/colour; ls /all", "blue\ncolour\nlog\npictures")
    require(ids(site.containers("viewer")) == viewer, "an edit outside of its mount has replaced the viewer")
    before = ids(site.containers())
    site.write("files/log", "mine\n")
    require("./files/log was not delivered" in site.up().stderr, "`up` does not name the withheld edit")
    require(ids(site.containers()) == before, "an edit without an effect has replaced a container")
    site.kvctl("rollout undo")
    expect(site, "site", "cat /all/colour /all/gone /all/log", "red\nx\ntheirs")
    return ""


@check("large-directory", "a large directory bypasses the store, in bounded memory", full=400, brief=100,
       unit="MiB", calm=True)
def large_directories_travel(lab: Lab, mebibytes: int) -> str:
    shop = with_files(Project(lab, "large", '  db: {<<: *base, volumes: ["./rows:/rows"]}\n'), {"rows/a": "small"})
    block, digest = os.urandom(1 << 20), hashlib.md5()
    with open(shop.directory / "rows" / "segment", "wb") as file:
        for _ in range(mebibytes):
            file.write(block)
            digest.update(block)
    peak = int(lab.user.run(
        "python3", "-c", "import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True);"
        "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)",
        "kvctl", "up", "--file", shop.directory / "compose.yaml", timeout=600).stdout.split()[-1]) >> 10
    require(peak < 90, f"kvctl has used {peak} MiB")
    expect(shop, "db", "md5sum < /rows/segment", f"{digest.hexdigest()}  -")
    stored = lab.kvctl("get", "--prefix", "--keys-only", "/keelson/files/").stdout
    require(hashlib.sha256(b"small").hexdigest() not in stored, "the store has a file of the directory")
    spare = int(lab[shop.the("db")["host"]].sh(f"du -sm {AGENT_DATA}/content/large_*").stdout.split()[0])
    require(spare <= 1, f"the host keeps another {spare} MiB beside the directory")
    return f"kvctl used {peak} MiB"


@check("content-host-lost", "files pass between hosts, and a lost host never leads to an empty directory")
def content_survives_hosts(lab: Lab, _: int) -> str:
    text = """
  gate: {<<: *base, healthcheck: {test: "test -e /tmp/open", interval: 200ms, start_period: 10m}, %s}
  db: {<<: *base, volumes: ["./rows:/rows"], depends_on: {gate: {condition: service_healthy}},
       deploy: {placement: {constraints: [node.hostname != h1]}}}
""" % on("h1")
    shop = with_files(Project(lab, "passed", text), {"rows/row": "seed\n"})
    shop.up("--detach")
    first = next(host for host in lab.hosts if host.path(f"{AGENT_DATA}/content").exists()
                 and any(host.path(f"{AGENT_DATA}/content").glob("passed_*")))
    lab.kvctl("node", "cordon", first.name)
    wait_until("the gate opens", lambda: shop.kvctl("exec", "gate", "touch", "/tmp/open", check=False).returncode == 0, 60)
    wait_until("the database is ready", lambda: ready_host(shop), 60)
    second = lab[shop.the("db")["host"]]
    require(second is not first, "the database runs on the cordoned host")
    expect(shop, "db", "cat /rows/row; echo written > /rows/row", "seed")
    lab.kvctl("node", "uncordon", first.name)
    volume = volume_of(lab, "passed_rows")
    second.power_off()
    try:
        wait_until("the database waits for its data", lambda: f"the data of {volume}" in shop.kvctl("ps").stdout, 60)
        shop.write("rows/row", "second seed\n")
        shop.up("--new-volume", volume)
        expect(shop, "db", "cat /rows/row", "second seed")
    finally:
        lab.power_on()
    wait_until("the former copy is listed", lambda: states_of(lab, volume).get(second.name) == "outdated", 60)
    require(second.path(f"{AGENT_DATA}/data/{volume}/row").read_text() == "written\n", "the former copy has changed")
    return ""


@check("volume-restore", "each kind of volume is filled from a backup before its service starts", calm=True)
def volumes_are_restored(lab: Lab, _: int) -> str:
    lab.give_image("restored:1", lab.directory / "image", "ENV PATH=/bin", "VOLUME /image")
    shop = with_files(Project(lab, "restored", """
  db: {<<: *base, image: "restored:1", volumes: ["rows:/named", "./dir:/dir", "/srv/restored:/path"]}
volumes: {rows: {}}
"""), {"backup/row": "42\n"})
    backup = shop.directory / "backup"
    for path, mode in ((backup, 0o700), (backup / "row", 0o640)):
        os.chown(path, 999, 998)
        path.chmod(mode)
    for target in ("/named", "/image", "/path"):
        name = shop.kvctl("volume create", f"db:{target}", "--host", "h3").stdout.strip()
        lab.kvctl("volume", "cp", "--archive", f"{backup}/.", f"{name}:.")
    name = shop.kvctl("volume create", "db:/dir").stdout.strip()
    lab.user.sh(f"tar -C {backup} -cz . | kvctl volume cp --archive - {name}:.")
    require(shop.kvctl("volume create", "restored_rows", check=False).returncode == 1, "a volume is created twice")
    shop.up()
    require(shop.the("db")["host"] == "h3", "the service does not run on the host of its volumes")
    for target in ("/named", "/image", "/path", "/dir"):
        expect(shop, "db", f"cat {target}/row; stat -c '%a %u:%g' {target} {target}/row",
               "42\n700 999:998\n640 999:998")
    lab.kvctl("volume", "cp", "--archive", "restored/db/1:/srv/restored:.", shop.directory / "again")
    fetched = (shop.directory / "again" / "row").stat()
    require((fetched.st_uid, fetched.st_mode & 0o777) == (999, 0o640), "a fetched file has lost its owner")
    return "4 kinds of volume"


@check("volume-spare", "a service moves to a second copy only after that has been filled", calm=True)
def spare_copies_wait(lab: Lab, _: int) -> str:
    shop = with_files(Project(lab, "spare", '  db: {<<: *base, volumes: ["rows:/rows"]}\nvolumes: {rows: {}}\n'),
                      {"backup/row": "restored\n"})
    shop.up()
    home = shop.the("db")["host"]
    other = next(host.name for host in lab.hosts if host.name != home)
    shop.kvctl("volume create", "spare_rows", "--host", other)
    require(states_of(lab, "spare_rows") == {home: "valid", other: "outdated"}, "the empty copy counts as valid")
    lab.kvctl("volume", "cp", "--archive", "--host", other, f"{shop.directory}/backup/.", "spare_rows:.")
    lab.kvctl("volume", "use", "spare_rows", other)
    wait_until("the service has moved", lambda: ready_host(shop) == other, 60)
    expect(shop, "db", "cat /rows/row", "restored")
    return ""


@check("take-over-data", "a take-over keeps anonymous volumes, and uses the project's files in place", calm=True)
def all_data_is_taken_over(lab: Lab, _: int) -> str:
    host = lab["h2"]
    lab.give_image("taken:1", lab.directory / "image", "ENV PATH=/bin", "VOLUME /image", to=host)
    text = """
  db:
    <<: *base
    image: taken:1
    network_mode: none
    volumes: ["named:/named", "/anonymous", "./rows:/rows", "./count:/count"]
volumes: {named: {}}
"""
    shop = with_files(Project(lab, "taken", text), {"rows/row": "stale\n", "count": "stale\n"})
    host.write("/srv/taken/compose.yaml", BASE + text)
    host.write("/srv/taken/count", "")
    compose = ("env", "--chdir=/srv/taken", compose_program())
    host.run(*compose, "up", "--detach")
    files = "/named/row /anonymous/row /image/row /rows/row /count"
    host.run(*compose, "exec", "-T", "db", "sh", "-c", f"echo 42 | tee {files}; chown 999 /image /image/row")
    require("./rows is used in place" in shop.up("--take-over").stderr, "`up` does not say where ./rows is")
    expect(shop, "db", f"cat {files}; stat -c %u /image /image/row; echo 43 > /rows/row", "42\n" * 5 + "999\n999")
    before = ids(shop.containers())
    shop.write("rows/row", "edited\n")
    shop.up()
    require(ids(shop.containers()) == before, "the second `up` has replaced the container")
    shop.kvctl("down", "--volumes")
    lab.kvctl("volume", "rm", volume_of(lab, "taken_rows"))
    require(host.path("/srv/taken/rows/row").read_text() == "43\n", "the directory was not used in place")
    return "5 mounts"


@check("mount-options", "`subpath` shows only its directory, and `:z` reaches the engine",
       engines=(DEBIAN_12, ENGINES["unstable"], DEBIAN_12))
def mount_options_take_effect(lab: Lab, _: int) -> str:
    shop = with_files(Project(lab, "options", f"""
  part:
    <<: *base
    {on("h2")}
    volumes: [{{type: volume, source: rows, target: /part, volume: {{subpath: inner}}}}]
  labelled:
    <<: *base
    volumes: ["/srv/labelled:/path:z", "./data:/data:Z", "./conf:/conf:ro,z"]
volumes: {{rows: {{}}}}
"""), {"backup/inner/row": "", "backup/private": "", "conf/a": ""})
    shop.kvctl("volume create", "options_rows")
    lab.kvctl("volume", "cp", f"{shop.directory}/backup/.", "options_rows:.")
    shop.up()
    expect(shop, "part", "ls /part", "row")
    modes = {mount["Destination"]: set(mount["Mode"].split(","))
             for mount in shop.inspect(shop.the("labelled"))["Mounts"]}
    expected = {"/path": {"rw", "z"}, "/data": {"rw", "Z"}, "/conf": {"ro", "z"}}
    require(all(modes[target] == mode for target, mode in expected.items()), f"the engine has {modes}")
    return ""


@check("project-upgrade", "files that the released kvctl has shipped stay until they are edited", calm=True)
def released_projects_are_continued(lab: Lab, _: int) -> str:
    site = with_files(Project(lab, "shipped", """
  site: {<<: *base, volumes: ["./rows:/rows", "./count:/count", "./conf:/conf:ro", "./none:/none", "/a/b", "/a_b"]}
"""), {"rows/a/b": "1\n", "rows/a.txt": "red\n", "rows/log": "old\n", "count": "0\n", "conf/a": ""})
    lab.kvctl("up", "--file", site.directory / "compose.yaml", programs=released_programs())
    sh(site, "site", "echo theirs > /rows/log; rm /rows/a/b; echo shared > /a/b/row")
    before = ids(site.containers())
    site.up()
    require(ids(site.containers()) == before, "an unchanged `up` has replaced the container")
    site.write("rows/a.txt", "blue\n")
    site.write("rows/log", "mine\n")
    require("./rows/log was not delivered" in site.up().stderr, "`up` does not name the withheld edit")
    expect(site, "site", "echo 1 > /count; ls /rows/a; cat /rows/a.txt /rows/log /count /a_b/row",
           "blue\ntheirs\n1\nshared")
    return ""
