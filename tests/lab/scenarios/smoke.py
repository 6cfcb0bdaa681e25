"""The whole life of an application."""

from pathlib import Path

from lab.check import scenario
from lab.cluster import Lab
from lab.demo import make_images
from lab.tour import Tour


@scenario("smoke", "an application is deployed, updated, rolled back and survives the loss of a host")
def smoke(programs: Path) -> str:
    with Lab(programs) as lab:
        make_images(lab)
        Tour(lab).run()
    return ""
