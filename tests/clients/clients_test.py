"""Clients of other languages, as their registries have them, against three members that fail.

    clients_test.py [--server kvd|etcd] [--tls] [--auth] [--bin DIR] [--build DIR] [NAME...]

Prints a line for each scenario of each program, then a table. Exit code 1 if any failed. README.md
has the programs, the scenarios and the lines by which program and runner speak.
"""

import argparse
import collections
import os
import subprocess
import sys
import threading

import move_programs
import programs
import protocol_programs
from members import PASSWORD, Members

VERBS = ("kill", "stop", "start", "start-next", "join", "await-end", "finalize")
PROGRAMS = programs.PROGRAMS + protocol_programs.PROGRAMS + move_programs.PROGRAMS


class Results:
    """Outcomes by program: scenario -> (outcome, detail)."""

    def __init__(self):
        self.titles = {}
        self.by_program = collections.defaultdict(dict)

    def add(self, program, scenario, outcome, detail=""):
        self.by_program[program.name][scenario] = outcome
        print(f"{outcome:8}{program.name:16}{scenario:18}{detail}".rstrip(), flush=True)

    def count(self, outcome, name=None):
        return sum(list(self.by_program[each].values()).count(outcome)
                   for each in ([name] if name else list(self.by_program)))

    def table(self):
        print(f"\n{'program':16}{'client':24}{'passed':>8}{'failed':>8}{'skipped':>8}")
        for name, title in self.titles.items():
            print(f"{name:16}{title:24}{self.count('ok', name):8}{self.count('FAILED', name):8}"
                  f"{self.count('skipped', name):8}")
        print(f"{self.count('ok')} passed, {self.count('FAILED')} failed, "
              f"{self.count('skipped')} skipped", flush=True)


def converse(process, members, program, results):
    """Takes the program's lines until it ends; carries out what it asks for."""
    outcomes = {"pass": "ok", "fail": "FAILED", "skip": "skipped"}
    for line in process.stdout:
        verb, _, rest = line.strip().partition(" ")
        if verb in VERBS:
            process.stdin.write(members.command(verb, rest) + "\n")
            process.stdin.flush()
        elif verb in outcomes:
            scenario, _, detail = rest.partition(" ")
            results.add(program, scenario, outcomes[verb], detail)
        else:
            print(f"{'':8}{program.name:16}{line.rstrip()}", flush=True)


def run_program(program, command, members, results, errors_path, options):
    environment = {**program.environment(), "SERVER": members.server,
                   "LOGS": os.path.dirname(errors_path),
                   "TLS_FILES": options.certificates or "",
                   "AUTH_USER": program.user if options.auth else "", "AUTH_PASSWORD": PASSWORD,
                   "ZOOKEEPER": ",".join(members.zookeeper),
                   "SPARE_ENDPOINT": members.spare.endpoint,
                   "SPARE_PEER_URL": members.peer_url(members.spare)}
    for name in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"):  # they go before what a program asks for
        environment.pop(name, None)
    with open(errors_path, "w") as errors:
        process = subprocess.Popen([*command, members.endpoints], stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, stderr=errors, text=True,
                                   env=environment)
    timer = threading.Timer(program.limit, process.kill)
    timer.start()
    try:
        converse(process, members, program, results)
        process.wait()
    finally:
        late = not timer.is_alive()
        timer.cancel()
        process.kill()
        process.wait()
    if process.returncode != 0:
        why = f"took over {program.limit} s" if late else f"ended with {process.returncode}"
        for scenario in program.scenarios:
            if scenario not in results.by_program[program.name]:
                results.add(program, scenario, "FAILED", why)
        with open(errors_path) as errors:
            print("".join(errors.readlines()[-15:]), file=sys.stderr)


def run_one(program, options, results):
    results.titles[program.name] = program.title()
    try:
        if options.server not in program.servers:
            raise programs.Skip(f"not with {options.server}")
        if program.password_needs_tls and options.auth and not options.tls:
            raise programs.Skip("it sends passwords by TLS only: --tls --auth")
        command = program.prepare()
    except programs.Skip as skip:
        for scenario in program.scenarios:
            results.add(program, scenario, "skipped", str(skip))
        return
    except programs.Broken as broken:
        results.add(program, "build", "FAILED")
        print(broken, file=sys.stderr)
        return
    logs = os.path.join(options.build, "logs", options.server, program.name)
    os.makedirs(logs, exist_ok=True)
    members = Members(options.server, options.bin, options.certificates)
    try:
        if program.member_flags is not None:
            members.add_protocols(program.member_flags)
        members.start()
        if options.auth:
            members.switch_auth_on()
        run_program(program, command, members, results, os.path.join(logs, "stderr"), options)
        for scenario in program.scenarios:
            if scenario not in results.by_program[program.name]:
                results.add(program, scenario, "FAILED", "said nothing of it")
    finally:
        members.keep_logs(logs)
        members.stop()


def certificates_in(build):
    """One authority, one certificate for members and clients, as bench/compare makes them."""
    directory = os.path.join(build, "certificates")
    os.makedirs(directory, exist_ok=True)
    sys.path.insert(0, os.path.join(programs.ROOT, "bench/compare"))
    from tls import Certificates
    Certificates(directory)
    os.chmod(os.path.join(directory, "key.pem"), 0o644)  # Patroni runs as another user
    return directory


def main():
    parser = argparse.ArgumentParser(prog="./dev test --clients", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", choices=("kvd", "etcd"), default="kvd")
    parser.add_argument("--tls", action="store_true",
                        help="by TLS, with certificates on both sides")
    parser.add_argument("--auth", action="store_true",
                        help="with authentication on, by a user and a password")
    parser.add_argument("--bin", default=os.path.join(programs.ROOT, "build/release/bin"))
    parser.add_argument("--build", default=os.path.join(programs.ROOT, "build/clients"))
    names = [each.name for each in PROGRAMS]
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(names))
    options = parser.parse_args()
    options.build = os.path.abspath(options.build)
    unknown = set(options.names) - set(names)
    if unknown:
        parser.error(f"no program {', '.join(sorted(unknown))}; there are {', '.join(names)}")
    options.certificates = certificates_in(options.build) if options.tls else None
    results = Results()
    for kind in PROGRAMS:
        credentials = options.tls or options.auth
        if kind.name in options.names or not (options.names or kind.only_by_name or
                                              (credentials and not kind.with_credentials)):
            run_one(kind(options.build), options, results)
    results.table()
    return 1 if results.count("FAILED") else 0


if __name__ == "__main__":
    sys.exit(main())
