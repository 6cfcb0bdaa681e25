"""The manual keeps to the product: manual_test.py BIN, from the repository's root.

Every link of every page leads somewhere, and each line with kvctl or kvd names commands and flags that exist.
The index reaches every page of the manual, and no page names a commit.
"""

import re
import subprocess
import sys
from functools import cache
from pathlib import Path

LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
PAGES = [Path(name) for name in subprocess.run(
    ["git", "ls-files", "-co", "--exclude-standard", "*.md"], capture_output=True, text=True,
    check=True).stdout.split() if Path(name).exists()]
MANUAL = [page for page in PAGES if page.parts[0] == "docs"]
INDEX = Path("docs/README.md")
KVCTL_INDEX = Path("docs/reference/kvctl.md")  # Generated, like the pages that it lists.
# A word with both letters and figures, as long as git prints a hash. The ids of members and leases have 16 digits.
HASH = re.compile(r"(?<![\w/@:=-])(?=[a-f]*\d)(?=\d*[a-f])(?:[0-9a-f]{7,12}|[0-9a-f]{40})(?![\w-])")


def anchors(page: Path) -> set[str]:
    """The names that headings have in links."""
    headings = re.findall(r"^#+ (.*)$", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def local_links(page: Path) -> list[str]:
    targets = LINK.findall(re.sub(r"`[^`]*`", "", page.read_text()))
    return [target for target in targets if not re.match(r"[a-z]+:", target)]


def broken_links(page: Path) -> list[str]:
    broken = []
    for target in local_links(page):
        name, _, anchor = target.partition("#")
        other = page.parent / name if name else page
        if not other.exists() or (anchor and anchor not in anchors(other)):
            broken.append(f"{page}: {target}")
    return broken


def unlisted_pages() -> list[str]:
    def listed(index: Path) -> set[Path]:
        return {(index.parent / target.partition("#")[0]).resolve() for target in local_links(index)}

    def index_of(page: Path) -> Path:
        return KVCTL_INDEX if page.match("reference/kvctl-*.md") else INDEX

    return [f"{page}: {index_of(page)} does not list it" for page in MANUAL
            if page != INDEX and page.resolve() not in listed(index_of(page))]


def commit_hashes(page: Path) -> list[str]:
    """Code blocks are exempt, because their output has the ids of members and containers."""
    prose = re.sub(r"(?ms)^```.*?^```|^    [^\n]*", "", page.read_text())
    return [f"{page}: {found} looks like a commit; name the version, 0.1.N" for found in HASH.findall(prose)]


def commands(page: Path) -> list[str]:
    """Lines of code blocks that begin with one of our programs, without comments."""
    text = page.read_text().replace("\\\n", " ")
    lines = [re.sub(r"^\$ ", "", line.strip()) for line in text.splitlines() if line.startswith("    ")]
    return [re.split(r"\s+#\s|\s[|>&]", line)[0] for line in lines
            if re.match(r"(build/release/bin/)?(kvctl|kvd) ", line)]


class Programs:
    """What the help of our programs knows."""

    def __init__(self, binaries: Path) -> None:
        self.binaries = binaries

    @cache
    def help(self, program: str, *words: str) -> str:
        done = subprocess.run([self.binaries / program, *words], capture_output=True, text=True,
                              check=False)
        return done.stdout if done.returncode == 0 else ""

    def wrong(self, line: str) -> str:
        """Why the line can't run; "" if nothing speaks against it."""
        program, *words = line.removeprefix("build/release/bin/").split()
        if program == "kvd":
            known = self.help("kvd", "--help") + self.help("kvd", "snapshot", "--help")
        else:
            known = self.help("kvctl", "help", "flags")
            # Global flags may stand before the command.
            names = [word for word in words if re.fullmatch(r"[a-z][a-z-]*", word)]
            found = next((text for count in (3, 2, 1) for start in (0, 1)
                          if len(names) >= start + count
                          and (text := self.help("kvctl", "help", *names[start:start + count]))), "")
            if not found:
                return "no such command"
            known += found
        for flag in re.findall(r"(?<=\s)--[a-z][a-z0-9-]*", line.split(" -- ")[0]):
            if not re.search(rf"{flag}\b", known):
                return f"no flag {flag}"
        return ""


def main() -> int:
    programs = Programs(Path(sys.argv[1]).resolve())
    findings = [link for page in PAGES for link in broken_links(page)]
    findings += unlisted_pages()
    findings += [found for page in (Path("README.md"), *MANUAL) for found in commit_hashes(page)]
    seen = 0
    for page in PAGES:
        for line in commands(page):
            seen += 1
            if reason := programs.wrong(line):
                findings.append(f"{page}: {line}: {reason}")
    print(*findings, f"{len(PAGES)} pages, {seen} commands", sep="\n")
    return 1 if findings or seen < 40 else 0


if __name__ == "__main__":
    sys.exit(main())
