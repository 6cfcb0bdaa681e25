"""What runs in the lab: images made of this machine's busybox, and an application to look at."""

import shutil

from lab.cluster import Lab
from lab.commands import run

APPLICATION = """\
services:
  web:
    image: demo:${VERSION:-1}
    command: ${COMMAND:-serve}
    ports: ["8080:80"]
    volumes: ["./index.html:/www/index.html:ro"]
    depends_on:
      migrate: {condition: service_completed_successfully}
    deploy: {replicas: 2}
  db:
    image: demo:1
    init: true
    command: nc -ll -p 5432 -e cat /data/rows
    expose: ["5432"]
    volumes: ["rows:/data"]
    healthcheck: {test: "test -d /data", interval: 1s}
  migrate:
    image: demo:1
    command: sh -c "nc db 5432 | grep row"
    restart: on-failure
    depends_on:
      db: {condition: service_healthy}
  watch:
    image: demo:1
    init: true
    command: sleep 100000
    deploy: {mode: global}
volumes:
  rows: {}
"""

# A web server that keeps connections. Asked to end, it answers what is asked on each of them, says
# that this was the last, and ends with the last of them: as good servers do.
SERVE = r"""#!/bin/sh
cr=$(printf '\r')
if [ "$1" = connection ]; then
  while read -r request; do
    while read -r header && [ "$header" != "$cr" ]; do :; done
    last=
    [ ! -e /tmp/ends ] || last='Connection: close\r\n'
    text=$(cat /www/index.html)
    printf "HTTP/1.1 200 OK\r\nContent-Length: $((${#text} + 1))\r\n$last\r\n%s\n" "$text"
    [ -z "$last" ] || exit 0
  done
  exit 0
fi
trap 'touch /tmp/ends; sleep 0.2; kill $listener' TERM
# So many may come at once as there are l's.
l=llllllllllllllllllll
nc -$l$l$l$l$l -p 80 -e /bin/serve connection &
listener=$!
wait
for pause in 1 2 3 4 5 6 7 8 9 10; do
  ps | grep -q '[s]erve connection' || exit 0
  sleep 0.2
done
"""


def make_images(lab: Lab) -> None:
    """demo:1 and demo:2 on the first host. They differ in /etc/version."""
    folder = lab.directory / "image"
    for name in ("bin", "data", "etc", "tmp", "www"):
        (folder / name).mkdir(parents=True)
    busybox = shutil.which("busybox") or "/bin/busybox"
    shutil.copy(busybox, folder / "bin" / "busybox")
    for tool in run(busybox, "--list").stdout.split():
        if tool != "busybox":
            (folder / "bin" / tool).symlink_to("busybox")
    (folder / "bin" / "serve").write_text(SERVE)
    (folder / "bin" / "serve").chmod(0o755)
    (folder / "data" / "rows").write_text("a row\n")
    (folder / "www" / "index.html").write_text("hello\n")
    for version in ("1", "2"):
        (folder / "etc" / "version").write_text(version + "\n")
        lab.give_image(f"demo:{version}", folder, "ENV PATH=/bin")
