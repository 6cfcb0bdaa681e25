"""The reference pages equal the programs' help: reference_test.py BIN, from the repository's root.

With KEELSON_REWRITE_GOLDEN=1, it writes the pages instead.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

REFERENCE = Path("docs/reference")


def output(program: str, *words: str) -> str:
    return subprocess.run([Path(sys.argv[1], program), *words], stdout=subprocess.PIPE, text=True, check=True).stdout


def section(heading: str, text: str) -> str:
    return f"{heading}\n\n~~~\n{text.strip()}\n~~~\n"


def introduction(title: str, command: str) -> str:
    return f"# {title}\n\nThis page is generated from `{command}`.\n"


def kvctl_pages() -> dict[str, list[str]]:
    pages = {}
    index = [introduction("kvctl", "kvctl help"), section("## Global flags", output("kvctl", "help", "flags"))]
    topics = ["| topic | commands |\n|---|---|"]
    for listing in output("kvctl", "help", "all").split("\n\n"):
        topic = listing.partition(":")[0]
        commands = re.findall(r"^  (.+?)  ", listing, re.MULTILINE)
        words = dict.fromkeys(f"`{command.split()[0]}`" for command in commands)
        topics.append(f"| [{topic}](kvctl-{topic}.md) | {', '.join(words)} |")
        pages[f"kvctl-{topic}"] = [introduction(f"kvctl: {topic}", "kvctl help COMMAND")] + [
            section(f"## {command}", output("kvctl", "help", *command.split()).rpartition("Global flags")[0])
            for command in commands]
    return pages | {"kvctl": [index[0], *topics, "", index[1]]}


def program_page(program: str, *commands: str) -> list[str]:
    return [introduction(program, f"{program} --help"), section("## Flags", output(program, "--help")),
            *(section(f"## {command}", output(program, command, "--help")) for command in commands)]


def undocumented_metrics() -> list[str]:
    sources = Path("server/kvd/metrics.cc").read_text() + Path("cluster/agent/monitors/agent_metrics.cc").read_text()
    manual = (REFERENCE / "metrics.md").read_text() + Path("docs/store/repair.md").read_text()
    names = re.findall(r'"(keelson_\w+)"', sources)
    assert names, "the metrics have moved to other files"
    return [name for name in names if f"`{name}`" not in manual]


def main() -> int:
    pages = kvctl_pages() | {"kvd": program_page("kvd", "snapshot", "inspect"), "kvagent": program_page("kvagent")}
    outdated = [path for path in REFERENCE.glob("kv*.md") if path.stem not in pages]
    for name, parts in pages.items():
        path, text = REFERENCE / f"{name}.md", "\n".join(parts)
        if os.environ.get("KEELSON_REWRITE_GOLDEN"):
            path.write_text(text)
        elif not path.exists() or path.read_text() != text:
            outdated.append(path)
    for path in outdated:
        print(f"{path} differs from the help; run KEELSON_REWRITE_GOLDEN=1 python3 {' '.join(sys.argv)}")
    if missing := undocumented_metrics():
        print(f"{REFERENCE}/metrics.md lacks {', '.join(missing)}")
    return 1 if outdated or missing else 0


if __name__ == "__main__":
    sys.exit(main())
