"""Three projects, each with a database, two web servers behind a route, a secret, a job and backups."""

import shutil
from pathlib import Path

from lab.host import REGISTRY

PYTHON = (f'image: "{REGISTRY}/library/python:3.11", command: python /ledger_server.py, restart: always')
SERVER = '"./ledger_server.py:/ledger_server.py:ro"'
DATABASES = {
    "postgres": f"""image: "{REGISTRY}/library/postgres:15", restart: always, secrets: [password],
    environment: {{POSTGRES_PASSWORD_FILE: /run/secrets/password}}, volumes: ["rows:/var/lib/postgresql/data"],
    healthcheck: {{test: [CMD, pg_isready, -h, 127.0.0.1], interval: 5s, start_period: 2m}}""",
    "redis": f"""image: "{REGISTRY}/library/redis:7", restart: always, expose: [6379], volumes: ["rows:/data"],
    command: redis-server --appendonly yes --appendfsync always --protected-mode no""",
    "sqlite": f"""{PYTHON}, expose: [8000], volumes: ["rows:/data", {SERVER}],
    environment: {{STORE: sqlite, RELEASE: good}}"""}
CHECKS = {"postgres": "psql -U postgres -c 'select count(*) from ledger'",
          "redis": "redis-cli exists ledger | grep 1",
          "sqlite": "wget -qO /dev/null http://127.0.0.1:8000/ledger"}
REPLICAS = 2


class Application:
    """The attributes are what the operator has written into the file."""

    def __init__(self, parent: Path, name: str) -> None:
        self.name = name
        self.volume = f"{name}_rows"
        self.domain = f"{name}.example.com"
        self.directory = parent / name
        self.release = "0"
        self.db_release = "0"
        self.further_domains: list[str] = []
        self.directory.mkdir()
        shutil.copy(Path(__file__).with_name("ledger_server.py"), self.directory)
        (self.directory / "password.txt").write_text("secret")
        self.save()

    def text(self) -> str:
        routes = ", ".join(f"{domain}:8000" for domain in (self.domain, *self.further_domains))
        return f"""\
services:
  db: {{{DATABASES[self.name]}, labels: {{release: "{self.db_release}"}}}}
  web: {{{PYTHON}, volumes: [{SERVER}], secrets: [password], depends_on: [db],
    environment: {{STORE: {"remote" if self.name == "sqlite" else self.name}, RELEASE: "{self.release}"}},
    expose: [8000], deploy: {{replicas: {REPLICAS}}}, x-ports: [{routes}]}}
  tick:
    image: {REGISTRY}/library/python:3.11
    command: timeout 10 wget -qO- --post-data= http://web:8000/ticks
    x-schedule: {{cron: "@every 45s", timeout: 1m}}
secrets: {{password: {{file: password.txt}}}}
volumes:
  rows: {{x-backup: {{check: "{CHECKS[self.name]}"}}}}
x-backup: {{schedule: "*/5 * * * *", keep: 3}}
"""

    def save(self) -> None:
        (self.directory / "compose.yaml").write_text(self.text())
