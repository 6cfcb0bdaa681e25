"""The site's address under a power loss, without a quorum, and with a holder that is cut off."""

import time
from functools import partial
from pathlib import Path

from lab import demo
from lab.check import scenario
from lab.cluster import Lab
from lab.commands import require, say, wait_until
from lab.host import Host
from lab.project import Project
from lab.zones import Knot

NAME = "shop.example.com"
BY_ARP = "10.99.0.50"
BY_COMMAND = "198.51.100.7"  # The user's machine plays the provider's router.
LEASE_SECONDS = 10


def serves(lab: Lab, address: str) -> bool:
    return lab.user.run("curl", "--silent", "--fail", "--max-time", "0.5", "--header", f"Host: {NAME}",
                        f"http://{address}/", check=False).returncode == 0


def holders(lab: Lab, address: str) -> list[Host]:
    return [host for host in lab.hosts if host.is_on and f" {address}/" in host.run("ip", "-o", "address").stdout]


def responders(lab: Lab) -> set[str]:
    """The hosts that respond to an ARP request for the address."""
    replies = lab.user.run("busybox", "arping", "-b", "-c", "2", "-w", "2", "-I", "eth0", BY_ARP, check=False).stdout
    lines = [line for line in replies.lower().splitlines() if "reply" in line]
    macs = {host.name: host.run("ip", "-brief", "link", "show", "eth0").stdout.split()[2] for host in lab.hosts}
    return {name for name, mac in macs.items() if any(mac in line for line in lines)}


def is_served_by(lab: Lab, address: str, host: Host) -> bool:
    return holders(lab, address) == [host] and serves(lab, address)


def store_leader(lab: Lab) -> Host:
    members = lab.json("endpoint", "status")
    url = next(one["Endpoint"] for one in members if one["Status"]["leader"] == one["Status"]["header"]["member_id"])
    return next(host for host in lab.hosts if host.address in url)


@scenario("entry-address", "an address serves again within 15 s of a power loss, and stays without a quorum")
def entry_address(programs: Path) -> str:
    with Lab(programs) as lab:
        demo.make_images(lab)
        knot = Knot(lab.user, "example.com")
        Project(lab, "shop",
                f'  web: {{<<: *base, command: serve, x-ports: ["{NAME}:80/http"], deploy: {{mode: global}}}}\n').up()
        wrong_entries_are_refused(lab)
        lost = store_leader(lab)  # Its successor extends all leases, so this loss is noticed last.
        add_entries(lab, knot, lost)

        say(f"cutting the power of {lost.name} under load")
        lab.user.start("load", "curl", "--silent", "--rate", "100/s", "--header", f"Host: {NAME}", f"http://{BY_ARP}/?[1-100000]")
        begin = time.monotonic()
        lost.power_off()
        wait_until("the address serves again", lambda: serves(lab, BY_ARP), 60)
        seconds = time.monotonic() - begin
        others = {host.address for host in lab.hosts if host.is_on}
        wait_until("the name has the other hosts", lambda: knot.records(NAME, "A") == others, 30)
        wait_until("the command has moved its address", lambda: serves(lab, BY_COMMAND), 30)
        all_seconds = time.monotonic() - begin
        lab.user.kill("load")
        require(seconds < 15, f"the address serves again after {seconds:.1f} s")
        require(all_seconds < 15, f"the providers are called after {all_seconds:.1f} s")

        nothing_is_withdrawn_without_a_quorum(lab, knot)
        lab.power_on()
        wait_until("the name has all hosts", lambda: len(knot.records(NAME, "A")) == 3, 60)
        a_holder_that_is_cut_off_yields(lab)
        a_holder_without_an_agent_yields(lab)
        a_drained_holder_serves_until_the_command_succeeds(lab)
        for address in (BY_ARP, BY_COMMAND):
            lab.kvctl("entry", "rm", address)
        wait_until("no host has an address", lambda: not holders(lab, BY_ARP) + holders(lab, BY_COMMAND), 30)
        return f"by ARP after {seconds:.1f} s, by DNS and by a command after {all_seconds:.1f} s"


def wrong_entries_are_refused(lab: Lab) -> None:
    for words, text in (((NAME,), "kvctl dns add"), ((lab["h1"].address, "--arp"), "belongs to h1"),
                        ((lab.user.address, "--arp"), "another machine uses"), (("10.99.0.255", "--arp"), "last address"),
                        ((BY_COMMAND, "--arp"), "none of the host's networks"),
                        ((BY_COMMAND, "--command", "echo no quota >&2; false"), "no quota")):
        done = lab.kvctl("entry", "add", *words, check=False)
        require(done.returncode != 0 and text in done.stderr, str(done))
    require("no quota" in lab.kvctl("doctor", check=False).stdout, "doctor does not show the failing command")
    require(not holders(lab, lab.user.address), "a host has taken the address of another machine")
    require([one["name"] for one in lab.json("entry", "ls")["entries"]] == [BY_COMMAND], "a refused address is stored")
    lab.kvctl("entry", "rm", BY_COMMAND)


def add_entries(lab: Lab, knot: Knot, holder: Host) -> None:
    knot.add(NAME, "A", "192.0.2.1")
    lab.kvctl("dns", "add", "example.com", *knot.flags, stdin=knot.secret)
    knot.add("alias.example.com", "CNAME", f"{NAME}.")
    refused = lab.kvctl("entry", "add", "alias.example.com", "--force", check=False)
    require(refused.returncode == 1 and "CNAME" in refused.stderr, str(refused))
    lab.kvctl("entry", "rm", "alias.example.com")
    refused = lab.kvctl("entry", "add", NAME, check=False)
    require("only private addresses" in refused.stderr and knot.records(NAME, "A") == {"192.0.2.1"}, str(refused))
    refused = lab.kvctl("dns", "add", "example.com", *knot.flags, stdin="d3Jvbmc=", check=False)
    require(refused.returncode == 1 and "keeps its former settings" in refused.stderr, str(refused))
    lab.kvctl("entry", "add", NAME, "--force")
    require(knot.records(NAME, "A") == {host.address for host in lab.hosts}, str(knot.records(NAME, "A")))

    lab.user.write("/root/router", f"#!/bin/sh\nread host; ip route replace {BY_COMMAND} via $host && echo moved\n", 0o755)
    lab.user.start("router", "socat", f"TCP-LISTEN:8700,bind={lab.user.address},fork", "EXEC:/root/router")
    command = f"echo $KEELSON_HOST_ADDRESS | socat -t 10 - TCP:{lab.user.address}:8700 | grep moved"
    for address, *method in ((BY_ARP, "--arp"), (BY_COMMAND, "--command", command)):
        lab.kvctl("entry", "add", address, *method, "--hosts", holder.name)
        lab.kvctl("entry", "add", address, *method)
        wait_until(f"{holder.name} serves {address}", partial(is_served_by, lab, address, holder), 10)


def nothing_is_withdrawn_without_a_quorum(lab: Lab, knot: Knot) -> None:
    say("stopping a second member")
    [holder] = holders(lab, BY_ARP)
    records = knot.records(NAME, "A")
    holder.kill("kvd")
    holder.kill("kvagent")
    holder.start_agent()
    end = time.monotonic() + 1.5 * LEASE_SECONDS

    def has_lasted() -> bool:
        require(holders(lab, BY_ARP) == [holder] and holders(lab, BY_COMMAND) and knot.records(NAME, "A") == records,
                "an address is withdrawn")
        return time.monotonic() > end

    wait_until("a lease would have ended", has_lasted, 60, 1)
    wait_until("the address serves", lambda: serves(lab, BY_ARP), 10)
    holder.start_member()


def a_drained_holder_serves_until_the_command_succeeds(lab: Lab) -> None:
    wait_until("one host has the address", lambda: len(holders(lab, BY_COMMAND)) == 1, 60)
    [former] = holders(lab, BY_COMMAND)
    wait_until("the address serves", partial(is_served_by, lab, BY_COMMAND, former), 30)
    say(f"draining {former.name} while the provider fails")
    lab.user.run("chmod", "-x", "/root/router")
    drained = lab.kvctl("node", "drain", former.name, "--wait", check=False)
    require(drained.returncode == 1 and "may still lead to" in drained.stderr, str(drained))
    require(serves(lab, BY_COMMAND), "the former holder has dropped the address")
    lab.user.run("chmod", "+x", "/root/router")
    lab.kvctl("node", "drain", former.name, "--wait")
    require(former not in holders(lab, BY_COMMAND) and serves(lab, BY_COMMAND), "the successor does not serve")
    [holder] = holders(lab, BY_ARP)
    lab.kvctl("entry", "add", BY_ARP, "--arp", "--hosts", holder.name)
    drained = lab.kvctl("node", "drain", holder.name, "--wait", check=False)
    require(drained.returncode == 1 and "no other host can take it" in drained.stderr, str(drained))


def a_holder_without_an_agent_yields(lab: Lab) -> None:
    [former] = holders(lab, BY_ARP)
    say(f"ending the agent of {former.name}")
    require(responders(lab) == {former.name}, "the holder does not answer ARP")
    former.kill("kvagent")
    wait_until("a successor has the address", lambda: len(holders(lab, BY_ARP)) == 2, 60, 0.5)
    wait_until("only the successor answers ARP", lambda: (now := responders(lab)) and former.name not in now, 15)
    former.start_agent()
    lab.wait_until_ready()
    wait_until("one host has the address", lambda: len(holders(lab, BY_ARP)) == 1, 30)


def a_holder_that_is_cut_off_yields(lab: Lab) -> None:
    wait_until("one host has the address", lambda: len(holders(lab, BY_ARP)) == 1, 30)
    [former] = holders(lab, BY_ARP)
    say(f"cutting the agent of {former.name} off from the store")
    rule = ("OUTPUT", "-p", "tcp", "--dport", former.client_url.rsplit(":", 1)[1], "-j", "DROP")
    former.run("iptables", "-I", *rule)
    wait_until("only a successor has the address", lambda: len(now := holders(lab, BY_ARP)) == 1 and now != [former], 60, 0.5)
    wait_until("the address serves", lambda: serves(lab, BY_ARP), 10)
    former.run("iptables", "-D", *rule)
    lab.wait_until_ready()
