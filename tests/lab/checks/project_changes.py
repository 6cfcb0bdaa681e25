"""Habits from Docker Compose end with Compose's data or with a refusal, never with empty or mixed data."""

import shutil

from lab.check import check
from lab.checks.project_data import expect, sh, volume_of, with_files
from lab.cluster import Lab
from lab.commands import Done, require
from lab.project import Project


def compose(project: Project, *words: str) -> Done:
    return project.lab.kvctl("compose", "--file", project.directory / "compose.yaml", *words)


@check("project-parent", "a later mount of a parent directory shows the live data below it", calm=True)
def parents_show_live_data(lab: Lab, _: int) -> str:
    shop = with_files(Project(lab, "parent", """
  db: {<<: *base, volumes: ["./data/db:/db", "./data/count:/count", "${MOUNT}"]}
  backup: {<<: *base, profiles: [tools], volumes: ["./data:/data:ro"]}
""", MOUNT="./uploads:/app/uploads"), {"data/count": "0\n"})
    shop.up()
    sh(shop, "db", "echo row > /db/rows; echo 1 > /count; echo picture > /app/uploads/one")
    job = compose(shop, "run", "--rm", "-T", "--volume", f"{shop.directory}/out:/out", "backup",
                  "sh", "-c", "cat /data/db/rows /data/count | tee /out/all")
    require(job.stdout == "row\n1\n", f"the backup has read {job.stdout!r}")
    require(f"volume cp {volume_of(lab, 'parent_out')}:. ./out" in job.stderr, f"the job has no hint: {job.stderr}")
    shop.set(MOUNT=".:/app")
    shop.up()
    expect(shop, "db", "echo more >> /db/rows; cat /app/uploads/one /app/data/db/rows /app/out/all",
           "picture\nrow\nmore\nrow\n1")
    return ""


@check("project-copies", "a copy of live data is refused, and replaces the data only as a whole", calm=True)
def copies_are_not_merged(lab: Lab, _: int) -> str:
    shop = with_files(Project(lab, "copies", '  db: {<<: *base, volumes: ["./books:/rows", "./conf:/conf:ro"]}\n'),
                      {"conf": "1\n"})
    rows, backup = shop.directory / "books", shop.directory / "backup"
    shop.up()
    volume = volume_of(lab, "copies_books")
    sh(shop, "db", "echo 1 > /rows/dropped")
    shop.kvctl("cp", "db:/rows/.", str(backup))
    sh(shop, "db", "rm /rows/dropped; echo 2 > /rows/later")
    shop.write("conf", "2\n")
    require("deployed version of /conf" in compose(shop, "restart").stderr, "`restart` does not mention the edit")
    shutil.copytree(backup, rows)
    refusal = shop.up(check=False)
    require(refusal.returncode == 1 and f"volume rm {volume}" in refusal.stderr, f"`up` says: {refusal.stderr}")
    expect(shop, "db", "ls /rows", "later")
    shop.kvctl("down")
    lab.kvctl("volume", "rm", volume)
    shop.up()
    expect(shop, "db", "ls /rows", "dropped")
    shutil.rmtree(rows)
    refusal = shop.up("--project-name", "renamed", check=False)
    require(refusal.returncode == 1 and "--new-volume" in refusal.stderr, f"`up -p` says: {refusal.stderr}")
    return ""
