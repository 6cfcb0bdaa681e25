"""The commands that a page of the manual prints, for tests that run them."""

import re
from pathlib import Path


class Page:
    """Hands out the lines of a page's indented blocks, and knows which of them no test has taken."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.text = Path(path).read_text()
        prose = re.sub(r"```.*?```", "", self.text, flags=re.DOTALL).replace("\\\n", " ")
        self.lines = [re.sub(r"\s+# .*", "", line).strip()
                      for line in prose.splitlines() if line.startswith("    ")]
        self.taken: set[str] = set()

    def line(self, beginning: str) -> str:
        """Returns the first command that begins with these words."""
        found = [line for line in self.lines if line.startswith(beginning)]
        assert found, f"{self.path} has no command that begins with '{beginning}'"
        self.taken.add(found[0])
        return found[0].removesuffix(" &&")

    def yaml(self) -> str:
        """Returns the first block of YAML."""
        return self.text.split("```yaml\n")[1].split("```")[0]

    def require_all_taken(self) -> None:
        left = [line for line in self.lines if line not in self.taken]
        assert not left, f"no test runs these commands of {self.path}: {left}"
