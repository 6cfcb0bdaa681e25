"""The lab's registry. It runs on the user's machine and serves the images of images.py."""

import hashlib
import json
from pathlib import Path

from lab.commands import wait_until
from lab.host import REGISTRY
from lab.images import RECIPES, images
from lab.machine import Machine

MEDIA_TYPE = "application/vnd.docker"
MANIFEST_TYPE = f"{MEDIA_TYPE}.distribution.manifest.v2+json"


def start_registry(user: Machine) -> None:
    """Afterwards every engine of the lab can pull REGISTRY/library/postgres:15 and the others."""
    if user.runs("lab-registry"):  # An earlier check of this lab has started it.
        return
    directory = images()
    user.write("/etc/lab-registry.yml", json.dumps({
        "version": "0.1", "http": {"addr": REGISTRY},
        "storage": {"filesystem": {"rootdirectory": "/var/lib/lab-registry"}}}))
    user.start("lab-registry", "docker-registry", "serve", "/etc/lab-registry.yml")
    wait_until("the registry responds", lambda: user.run(
        "curl", "--fail", f"http://{REGISTRY}/v2/", check=False).returncode == 0, 60)
    for recipe in RECIPES:
        repository = f"http://{REGISTRY}/v2/library/{recipe.name}"
        config = push_blob(user, repository, directory / f"{recipe.name}.json")
        layer = push_blob(user, repository, directory / f"{recipe.name}.tar.gz")
        manifest = {"schemaVersion": 2, "mediaType": MANIFEST_TYPE,
                    "config": {"mediaType": f"{MEDIA_TYPE}.container.image.v1+json", **config},
                    "layers": [{"mediaType": f"{MEDIA_TYPE}.image.rootfs.diff.tar.gzip", **layer}]}
        curl(user, "--request", "PUT", "--header", f"Content-Type: {MANIFEST_TYPE}",
             "--data-binary", json.dumps(manifest), f"{repository}/manifests/{recipe.tag}")


def push_blob(user: Machine, repository: str, file: Path) -> dict[str, object]:
    """Returns the blob's entry for a manifest."""
    digest = f"sha256:{hashlib.sha256(file.read_bytes()).hexdigest()}"
    upload = curl(user, "--request", "POST", "--write-out", "%header{location}",
                  f"{repository}/blobs/uploads/")
    curl(user, "--upload-file", file, f"{upload}&digest={digest}")
    return {"digest": digest, "size": file.stat().st_size}


def curl(user: Machine, *words: str | Path) -> str:
    return user.run("curl", "--silent", "--show-error", "--fail-with-body", *words).stdout
