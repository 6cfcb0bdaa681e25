"""A lab with an application that a user can try by hand."""

import shlex
import signal
from pathlib import Path

from lab.cluster import Lab
from lab.commands import say
from lab.demo import make_images
from lab.tour import make_shop


def show(programs: Path) -> None:
    """Runs until Ctrl-C."""
    with Lab(programs) as lab:
        make_images(lab)
        project = make_shop(lab)
        wrapper = lab.directory / "kvctl"
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.join(lab.user.inside("env"))} -C "$PWD" kvctl "$@"\n')
        wrapper.chmod(0o755)
        say("three hosts are ready. In another terminal, as root:")
        print(f"  cd {project}; alias kvctl={wrapper}\n  kvctl node ls\n  kvctl up\n  kvctl ps\n"
              "Ctrl-C ends and removes everything.", flush=True)
        signal.pause()
