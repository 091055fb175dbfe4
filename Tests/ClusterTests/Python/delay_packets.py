"""Delays the packets of netfilter queues, each by as many milliseconds as its queue's number. The arguments are those numbers.

tc's netem does the same, but the kernels of many virtual machines lack it. Prints a line once the queues are bound.
"""

import heapq
import select
import socket
import struct
import sys
import time

# linux/netlink.h, linux/netfilter.h and linux/netfilter/nfnetlink_queue.h
NETLINK_NETFILTER, REQUEST, ACKNOWLEDGE = 12, 1, 4
PACKET, VERDICT, CONFIGURE = 0x300, 0x301, 0x302
PACKET_HEADER, VERDICT_HEADER, COMMAND, PARAMETERS = 1, 2, 1, 2
BIND, COPY_METADATA, ACCEPT = 1, 1, 1

link = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)


def send(kind, queue, attribute, value, flags=REQUEST):
    body = struct.pack(">BBH", socket.AF_UNSPEC, 0, queue) + struct.pack("=HH", 4 + len(value), attribute) + value + bytes(-len(value) % 4)
    link.send(struct.pack("=IHHII", 16 + len(body), kind, flags, 0, 0) + body)


def configure(queue, attribute, value):
    send(CONFIGURE, queue, attribute, value, REQUEST | ACKNOWLEDGE)
    (error,) = struct.unpack_from("=i", link.recv(4096), 16)
    assert error == 0, f"netfilter queue {queue} cannot be configured: errno {-error}"


def main():
    for queue in map(int, sys.argv[1:]):
        configure(queue, COMMAND, struct.pack(">BxH", BIND, socket.AF_INET))
        configure(queue, PARAMETERS, struct.pack(">IB", 0, COPY_METADATA))
    # A packet that finds the socket full is dropped, as by a router.
    link.setsockopt(270, 5, 1)  # SOL_NETLINK, NETLINK_NO_ENOBUFS
    print("bound", flush=True)
    held = []
    while True:
        if select.select([link], [], [], max(0, held[0][0] - time.monotonic()) if held else None)[0]:
            # The kernel puts the packet's header first. Anything else is an error about a packet that is gone.
            kind, queue, attribute, packet = struct.unpack_from("=4xH12x2s2xH4s", link.recv(4096))
            if (kind, attribute) == (PACKET, PACKET_HEADER):
                queue = int.from_bytes(queue, "big")
                heapq.heappush(held, (time.monotonic() + queue / 1000, queue, packet))
        while held and held[0][0] <= time.monotonic():
            _, queue, packet = heapq.heappop(held)
            send(VERDICT, queue, VERDICT_HEADER, struct.pack(">I", ACCEPT) + packet)


if __name__ == "__main__":
    main()
