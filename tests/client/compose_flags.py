#!/usr/bin/env python3
"""Prints golden/compose_flags.txt from the help of a Docker Compose program, the only argument.

Each line is a verb ("-" for the program itself), followed by one of its flags, that flag's short
form or "-", and whether it takes a value.
"""

import re
import subprocess
import sys

FLAG = re.compile(r"^ {2}(?:-(\w), | {4})--([\w-]+)( \w+)?(?: {2}|$)", re.MULTILINE)


def help_of(*verb: str) -> str:
    return subprocess.run([sys.argv[1], *verb, "--help"], capture_output=True, text=True,
                          check=True).stdout


def main() -> None:
    print("# Made by compose_flags.py: verb, flag, short form, kind")
    overview = help_of()
    for verb in ["-", *sorted(re.findall(r"^ {2}([a-z]+) {2}", overview, re.MULTILINE))]:
        for short, name, value in FLAG.findall(overview if verb == "-" else help_of(verb)):
            print(verb, name, short or "-", "value" if value else "switch")


if __name__ == "__main__":
    main()
