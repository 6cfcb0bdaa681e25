"""How Docker 29.0 with API 1.52 differs from API 1.51, for the stand-in in engine_proxy.py.

The sources are moby's api/docs/CHANGELOG.md and its daemon/server/router. Everything that 1.52
removes from containers, images, events and /info is removed here. Fields that it adds are not added.
"""

import re
from collections.abc import Callable, Iterable
from typing import Any

RELEASE = "29.0.0"

Json = dict[str, Any]
Change = Callable[[Json], None]


def drop(value: Json, names: Iterable[str]) -> None:
    for name in names:
        value.pop(name, None)


def drop_empty(value: Json, names: Iterable[str]) -> None:
    drop(value, [name for name in names if not value.get(name)])


def drop_snapshotter(value: Json) -> None:
    """GraphDriver is omitted with the containerd image store, where it has no data."""
    if not value.get("GraphDriver", {}).get("Data"):
        drop(value, ["GraphDriver"])


def create_container(body: Json) -> None:
    """The engine does not read a container-wide MAC address, and reports no error or warning."""
    drop(body, ["MacAddress"])
    drop(body.get("HostConfig", {}), ["KernelMemoryTCP"])


def event(message: Json) -> None:
    drop(message, ["status", "id", "from"])


def container(inspected: Json) -> None:
    inspected["NetworkSettings"] = {name: inspected["NetworkSettings"][name]
                                    for name in ("SandboxID", "SandboxKey", "Ports", "Networks")}
    drop(inspected["Config"], ["MacAddress"])
    drop_empty(inspected["Config"], ["OnBuild"])
    drop(inspected["HostConfig"], ["KernelMemoryTCP"])
    drop_snapshotter(inspected)


def image(inspected: Json) -> None:
    drop_empty(inspected, ["Parent", "Comment", "DockerVersion", "Author"])
    drop_empty(inspected["Config"], ["Cmd", "Entrypoint", "Env", "Labels", "OnBuild", "User", "Volumes",
                                     "WorkingDir"])
    drop_snapshotter(inspected)


def info(system: Json) -> None:
    system["ServerVersion"] = RELEASE
    drop(system, ["KernelMemoryTCP"])


def version(versions: Json) -> None:
    versions.update(Version=RELEASE, ApiVersion="1.52", MinAPIVersion="1.44")


_ANY_VERSION: dict[str, Change] = {"/info": info, "/version": version}
_NEWEST: dict[str, Change] = {"/events": event, "/containers/[^/]+/json": container,
                              "/images/.+/json": image}


def request_change(method: str, path: str) -> Change | None:
    return create_container if (method, path) == ("POST", "/containers/create") else None


def response_change(method: str, path: str, is_newest: bool) -> Change | None:
    changes = _ANY_VERSION | _NEWEST if is_newest else _ANY_VERSION
    return next((change for pattern, change in changes.items()
                 if method == "GET" and re.fullmatch(pattern, path)), None)
