"""The keys of `build` reach the builder, and an image runs only on hosts of its architecture."""

import json
import tarfile

from lab.builder import own_engine, write_context
from lab.check import check
from lab.checks.images import REGISTRY, registry
from lab.checks.retries import compose
from lab.cluster import Lab
from lab.commands import require, run, wait_until
from lab.engines import CONTAINERD_STORE
from lab.project import Project

BUSYBOX = "FROM scratch\nCOPY root /\nENV PATH=/bin\n"

# Stands in for BuildKit's SBOM scanner.
SCANNER = """#!/bin/sh
echo '{"_type": "https://in-toto.io/Statement/v0.1", "predicateType": "https://spdx.dev/Document",
       "predicate": {"name": "scanned in the lab"}}' > "$BUILDKIT_SCAN_DESTINATION/sbom.spdx.json"
"""


@check("build-secrets", "a build reads its secrets and uses its SSH key")
def secrets_reach_the_builder(lab: Lab, _: int) -> str:
    shop = Project(lab, "hidden", """
  web:
    build:
      context: ./source
      secrets: [license, {source: token, target: npm}]
      ssh: [deploy=./deploy.pem]
    init: true
    command: sleep 100000
secrets:
  license: {file: ./license.txt}
  token: {environment: TOKEN}
""", TOKEN="sesame")
    shop.write("license.txt", "open ")
    run("openssl", "genrsa", "-traditional", "-out", shop.directory / "deploy.pem", "2048")
    write_context(shop, BUSYBOX + """\
RUN --mount=type=secret,id=license --mount=type=secret,id=npm cat /run/secrets/* > /seen
RUN --mount=type=ssh,id=deploy,required test -S "$SSH_AUTH_SOCK"
""")
    with own_engine(lab):
        output = shop.up()
    require("sesame" not in output.stdout + output.stderr, "`up` prints a secret")
    seen = shop.kvctl("exec", "web", "cat", "/seen").stdout
    require(seen == "open sesame", f"the build has read {seen!r}")
    return ""


@check("build-contexts", "a build uses a second directory and the image of another service")
def contexts_reach_the_builder(lab: Lab, _: int) -> str:
    shop = Project(lab, "contexts", """
  app:
    build: {context: ./app, additional_contexts: {docs: ./docs, parent: "service:base"}}
    init: true
    command: sleep 100000
  base: {build: ./base, scale: 0}
""")
    write_context(shop, BUSYBOX + "RUN echo base > /seen\n", "base")
    write_context(shop, "FROM parent\nCOPY --from=docs note /\nRUN cat /note >> /seen\n", "app")
    (shop.directory / "docs").mkdir(exist_ok=True)
    shop.write("docs/note", "docs\n")
    with own_engine(lab, CONTAINERD_STORE):
        shop.up("app")
    seen = shop.kvctl("exec", "app", "cat", "/seen").stdout
    require(seen == "base\ndocs\n", f"the image has {seen!r}")
    return ""


def saved_documents(lab: Lab, image: str) -> bytes:
    """Returns the manifests and attestations of an image on the user's machine."""
    archive = lab.directory / "saved.tar"
    lab.user.docker("save", "--output", archive, image)
    with tarfile.open(archive) as saved:
        files = [saved.extractfile(member) for member in saved if member.size < 100_000]
        return b"".join(file.read() for file in files if file)


@check("build-keys", "cache keys, entitlements and attestations take effect")
def other_keys_reach_the_builder(lab: Lab, _: int) -> str:
    shop = Project(lab, "keys", f"""
  scanner: {{build: ./scanner}}
  web:
    build:
      context: ./source
      no_cache_filter: [fresh]
      cache_to: ["type=local,dest={lab.directory}/cache"]
      provenance: mode=max
      sbom: generator=keys-scanner
  entitled: {{build: {{context: ./scanner, entitlements: [security.insecure]}}}}
  privileged: {{build: {{context: ./scanner, privileged: true}}}}
""")
    scanner = write_context(shop, BUSYBOX + 'ENTRYPOINT ["sh", "/scan"]\n', "scanner")
    (scanner / "root" / "scan").write_text(SCANNER)
    write_context(shop, """\
FROM scratch AS cached
COPY root /
RUN cat /proc/sys/kernel/random/uuid > /cached
FROM cached AS fresh
RUN cat /proc/sys/kernel/random/uuid > /fresh
""")
    with own_engine(lab, CONTAINERD_STORE):
        shop.kvctl("build", "scanner")
        layers = []
        for _round in range(2):
            shop.kvctl("build", "web")
            layers.append(json.loads(lab.user.docker("inspect", "keys-web"))[0]["RootFS"]["Layers"])
        require(layers[0][:-1] == layers[1][:-1] and layers[0] != layers[1], f"rebuilt: {layers}")
        require((lab.directory / "cache" / "index.json").exists(), "cache_to has written no cache")
        documents = saved_documents(lab, "keys-web")
        require(b"llbDefinition" in documents, "the image lacks the full provenance")
        require(b"scanned in the lab" in documents, "the image lacks the SBOM")
        for service in ("entitled", "privileged"):  # A stock engine refuses this entitlement.
            refused = shop.kvctl("build", service, check=False)
            require(refused.returncode == 1 and "security.insecure is not allowed" in refused.stderr,
                    f"{service} did not request the entitlement: {refused.stderr}")
    return ""


@check("build-output", "only a requested build goes to the standard output, and a silenced one still shows its failure")
def builds_print_as_under_compose(lab: Lab, _: int) -> str:
    shop = Project(lab, "printed", "  web: {build: ./source, command: echo rows}\n")
    write_context(shop, BUSYBOX)
    with own_engine(lab):
        dump = compose(shop, "run --rm web")
        require(dump.stdout == "rows\n" and "naming to" in dump.stderr, f"an implicit build: {dump}")
        asked = compose(shop, "run --rm --build web")
        require("naming to" in asked.stdout and asked.stdout.endswith("rows\n"), f"a requested build: {asked}")
        shop.write("source/Dockerfile", BUSYBOX + "RUN echo no $((6 * 7)) here; false\n")
        failed = compose(shop, "up -d --build --quiet-build")
        require(failed.returncode == 1 and not failed.stdout and "no 42 here" in failed.stderr, f"a failed build: {failed}")
    return ""


@check("build-platforms", "a push has all of build.platforms, and a deployment records them")
def platforms_reach_the_registry(lab: Lab, _: int) -> str:
    image = f"{REGISTRY}/several:1"
    built = Project(lab, "several", f"""
  web: {{image: '{image}', build: {{context: ./source, platforms: [linux/arm64, linux/amd64]}}}}
""")
    write_context(built, BUSYBOX)
    with registry(lab):
        with own_engine(lab, CONTAINERD_STORE):
            built.kvctl("build", "--push")
        Project(lab, "pulled", f"  web: {{<<: *base, image: '{image}'}}\n").up()
    release = lab.kvctl("get", "/keelson/apps/pulled/releases/1").stdout
    require('"image_platforms":["linux/amd64","linux/arm64"]' in release, f"stored: {release}")
    return ""


@check("image-architecture", "an image for another architecture runs only on a host that emulates it")
def architecture_decides_placement(lab: Lab, _: int) -> str:
    """The image only claims to be for arm64, so it needs no real emulator."""
    reason = "are linux/amd64, but the image is for linux/arm64"
    shop = Project(lab, "crossbuilt", """
  web: {build: {context: ./source, platforms: [linux/arm64]}, init: true, command: sleep 100000}
""")
    write_context(shop, BUSYBOX)
    with own_engine(lab):
        shop.kvctl("build")
        plan = shop.kvctl("plan", check=False)
        require(reason in plan.stdout + plan.stderr, f"plan says: {plan.stdout}{plan.stderr}")
        shop.up("--detach")
    wait_until("`why` names the architecture",
               lambda: reason in shop.kvctl("why", "web", check=False).stdout, 20)
    lab.kvctl("node", "label", "h2", "keelson.emulates=arm64")
    try:
        wait_until("the service runs on h2", lambda: [
            one["host"] for one in shop.containers() if one["ready"]] == ["h2"], 60)
    finally:
        lab.kvctl("node", "label", "h2", "keelson.emulates-")
    return ""
