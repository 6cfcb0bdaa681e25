"""A name server that knows wiki.corp.test only. usage: name_server.py ADDRESS ANSWER"""

import socket
import sys

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

NAME = "wiki.corp.test."


def main(address: str, answer: str) -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((address, 53))
        while True:
            data, sender = server.recvfrom(4096)
            reply = dns.message.make_response(dns.message.from_wire(data))
            if str(reply.question[0].name) != NAME:
                reply.set_rcode(dns.rcode.NXDOMAIN)
            elif reply.question[0].rdtype == dns.rdatatype.A:
                reply.answer.append(dns.rrset.from_text(NAME, 0, "IN", "A", answer))
            server.sendto(reply.to_wire(), sender)


if __name__ == "__main__":
    main(*sys.argv[1:])
