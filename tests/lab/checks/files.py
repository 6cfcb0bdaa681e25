"""Compose files: what is made of each of them."""
from lab.check import check
from lab.cluster import Lab
from lab.commands import REPOSITORY, require, run

SAMPLES = REPOSITORY / "tests" / "compose" / "golden"


@check("config-round-trip",
       "what `kvctl config` prints is a compose file of the same meaning")
def config_is_a_file(lab: Lab, count: int) -> str:
    same, wrong = 0, []
    for folder in sorted(path.parent for path in SAMPLES.glob("*/expected.json")):
        here = lab.user.inside("env", "--chdir", folder, "kvctl")
        config = run(*here, "config", check=False)
        first = run(*here, "plan", "--output", "json", check=False)
        if 2 in (config.returncode, first.returncode):  # it needs flags, or files that are not there
            continue
        second = run(*here, "plan", "--output", "json", "--file", "-", check=False,
                     stdin=config.stdout)
        if (first.returncode, first.stdout) == (second.returncode, second.stdout) and first.stdout:
            same += 1
        else:
            wrong.append(f"{folder.name}: {first.stdout}{first.stderr}\nbut of what config prints: "
                         f"{second.stdout}{second.stderr}")
    require(not wrong, "\n".join(wrong))
    require(same > 0, f"{SAMPLES} has no samples")
    return f"{same} files"
