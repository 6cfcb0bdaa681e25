"""Real programs that find their peers by name, and are thus sensitive to the addresses of services."""

import json

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import REGISTRY
from lab.images import PATH
from lab.project import Project
from lab.registry import start_registry
from lab.server_images import kafka_root, prometheus_root

MONITORED = """
  web:
    <<: *base
    command: httpd -f -h /www
    volumes: ["./metrics.txt:/www/metrics.txt:ro"]
    deploy: {replicas: 3 MODE}
  prometheus:
    image: prometheus:2
    command: prometheus --config.file=/prometheus.yml --storage.tsdb.path=/tmp/data
    volumes: ["./prometheus.yml:/prometheus.yml:ro"]
    ports: ["9090:9090"]
"""

SCRAPE = {"global": {"scrape_interval": "1s"}, "scrape_configs": [
    {"job_name": name, "metrics_path": "/metrics.txt",
     "dns_sd_configs": [{"names": [name], "type": "A", "port": 80, "refresh_interval": "1s"}]}
    for name in ("web", "tasks.web")]}

REDIS = f"""
  primary: &redis
    image: {REGISTRY}/library/redis:7
    deploy: {{replicas: 1 MODE}}
  replica:
    <<: *redis
    command: redis-server --replicaof primary 6379
  sentinel:
    image: {REGISTRY}/library/redis:7
    command: sh -c "cp /sentinel.conf /tmp && exec redis-server /tmp/sentinel.conf --sentinel"
    volumes: ["./sentinel.conf:/sentinel.conf:ro"]
    depends_on: [primary, replica]
    deploy: {{replicas: 3}}
"""

SENTINEL = """\
sentinel resolve-hostnames yes
sentinel monitor main primary 6379 2
sentinel down-after-milliseconds main 3000
sentinel failover-timeout main 10000
"""

BROKERS = (1, 2, 3)
BROKER = """
  kafkaN:
    image: kafka:3
    command:
      - sh
      - -c
      - >-
        $$JAVA kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c /broker.properties &&
        exec $$JAVA kafka.Kafka /broker.properties
    environment:
      JAVA: java -Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
      CLASSPATH: /kafka/*
    volumes: ["./kafkaN.properties:/broker.properties:ro"]
    healthcheck: {test: "nc 127.0.0.1 9094 </dev/null", interval: 2s, start_period: 5m}
"""

# Each broker binds to the name of its own service, and advertises that name.
BROKER_SETTINGS = """\
process.roles=broker,controller
node.id=N
controller.quorum.voters=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093
listeners=PLAINTEXT://kafkaN:9092,CONTROLLER://kafkaN:9093,LOCAL://127.0.0.1:9094
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOCAL:PLAINTEXT
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
log.dirs=/tmp/kafka
log.cleaner.enable=false
num.partitions=3
default.replication.factor=3
min.insync.replicas=3
"""


def follow_the_plan(lab: Lab, name: str, services: str, files: dict[str, str],
                    needing: str) -> Project:
    """Requires that `plan` advises `dnsrr` for the services `needing`, and deploys with it."""
    plain = Project(lab, name, services.replace("MODE", ""))
    for file, text in files.items():
        plain.write(file, text)
    advice = plain.kvctl("plan").stderr
    require(f"`deploy.endpoint_mode: dnsrr` for {needing}" in advice, f"`plan` says:\n{advice}")
    project = Project(lab, name, services.replace("MODE", ", endpoint_mode: dnsrr"))
    require("dnsrr" not in project.kvctl("plan").stderr, "`plan` repeats advice that was followed")
    return project


@check("prometheus-discovery", "Prometheus finds every replica by DNS, as `plan` advises")
def prometheus_finds_replicas(lab: Lab, count: int) -> str:
    lab.give_image("prometheus:2", prometheus_root(), f"ENV {PATH}")
    project = follow_the_plan(lab, "monitored", MONITORED,
                              {"prometheus.yml": json.dumps(SCRAPE), "metrics.txt": "pages 1\n"}, "web")

    def scrapes_all(job: str) -> bool:
        response = lab.get(f"http://{lab['h1'].address}:9090/api/v1/targets")
        targets = json.loads(response)["data"]["activeTargets"] if response else []
        scraped = {one["labels"]["instance"] for one in targets
                   if one["scrapePool"] == job and one["health"] == "up"}
        return scraped == {f"{one['state']['address']}:80" for one in project.containers("web")}

    project.up()
    wait_until("Prometheus scrapes each container of `web`", lambda: scrapes_all("web"), 60, 1)
    project = Project(lab, "monitored", MONITORED.replace("replicas: 3 MODE", "replicas: 4"))
    project.up()
    wait_until("without `dnsrr`, Prometheus scrapes each container of `tasks.web`",
               lambda: scrapes_all("tasks.web"), 60, 1)
    return "3 replicas by their service's name, 4 by tasks.web"


@check("redis-sentinel", "Redis Sentinel promotes the replica, with the settings that `plan` advises",
       spoils=True)
def sentinel_fails_over(lab: Lab, count: int) -> str:
    start_registry(lab.user)
    project = follow_the_plan(lab, "guarded", REDIS, {"sentinel.conf": SENTINEL}, "primary, replica")
    project.up()
    replica = project.the("replica")["state"]["address"]

    def redis(*words: str) -> str:
        return project.kvctl("exec", "replica", "sh", "-c", " ".join(["redis-cli", *words])).stdout

    def sentinels(*words: str) -> list[str]:
        return [redis("-h", one["state"]["address"], "-p", "26379", *words)
                for one in project.containers("sentinel")]

    redis("-h", "primary", "set", "order", "tea")
    wait_until("the replica has the write", lambda: "tea" in redis("get", "order"), 60, 1)
    wait_until("the sentinels know the replica and each other", lambda: all(
        "slaves=1,sentinels=3" in info for info in sentinels("info", "sentinel")), 60, 1)
    project.kvctl("stop", "primary")
    seconds = wait_until("the sentinels promote the replica", lambda: all(
        master.split()[:1] == [replica]
        for master in sentinels("sentinel", "get-master-addr-by-name", "main")), 90, 1)
    require("OK" in redis("-h", replica, "set", "order", "rice"), "the new primary refuses a write")
    return f"promoted after {seconds:.0f} s"


@check("kafka-brokers", "three Kafka brokers form a cluster through the addresses of their services")
def kafka_needs_no_setting(lab: Lab, count: int) -> str:
    root = kafka_root()
    lab.give_image("kafka:3", root, f"ENV {PATH}")
    project = Project(lab, "streams", "".join(
        BROKER.replace("kafkaN", f"kafka{number}") for number in BROKERS))
    for number in BROKERS:
        project.write(f"kafka{number}.properties", BROKER_SETTINGS.replace(
            "kafkaN", f"kafka{number}").replace("id=N", f"id={number}"))
    project.kvctl("up", timeout=600)

    def kcat(broker: str, *words: str, stdin: str | None = None) -> str:
        return project.kvctl("exec", "-T", broker, "kcat", "-b", "kafka1,kafka2,kafka3", *words,
                             stdin=stdin).stdout

    wait_until("three brokers are registered", lambda: "3 brokers" in kcat("kafka1", "-L"), 120, 1)
    sent = [f"order {number}" for number in range(100)]
    # Each message is acknowledged only after all three brokers have it.
    kcat("kafka1", "-P", "-t", "orders", "-X", "acks=all", stdin="\n".join(sent) + "\n")
    received = kcat("kafka2", "-C", "-t", "orders", "-e").splitlines()
    require(sorted(received) == sorted(sent), f"{len(received)} of {len(sent)} messages arrived")
    return f"{len(sent)} messages on 3 brokers"
