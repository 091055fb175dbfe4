"""Runs delay_packets.py for links that carry many bytes. The argument is the queue, and so the delay in milliseconds.

By default the kernel cuts what TCP sends into packets of 1,500 bytes before it queues them, and drops those that find
the program's small socket full. A rate would then be that of the program.
"""

import socket
import struct
import sys

import delay_packets
from delay_packets import ACKNOWLEDGE, BIND, COMMAND, CONFIGURE, COPY_METADATA, PARAMETERS, REQUEST, configure, link

# linux/netfilter/nfnetlink_queue.h and asm-generic/socket.h
NFQA_CFG_MASK = 4
NFQA_CFG_FLAGS = 5
NFQA_CFG_F_GSO = 4
SO_RCVBUFFORCE = 33
NETLINK_HEADER = struct.Struct("=IHHII")
ATTRIBUTE = struct.Struct("=HH4s")
ANSWER_BYTES = 4096
SOCKET_BYTES = 8_000_000


def keep_packets_whole(queue: int) -> None:
    # The flags and their mask must be in one message, which `configure` cannot send.
    body = struct.pack(">BBH", socket.AF_UNSPEC, 0, queue)
    for kind in (NFQA_CFG_MASK, NFQA_CFG_FLAGS):
        body += ATTRIBUTE.pack(ATTRIBUTE.size, kind, struct.pack(">I", NFQA_CFG_F_GSO))
    link.send(NETLINK_HEADER.pack(NETLINK_HEADER.size + len(body), CONFIGURE, REQUEST | ACKNOWLEDGE, 0, 0) + body)
    (error,) = struct.unpack_from("=i", link.recv(ANSWER_BYTES), NETLINK_HEADER.size)
    assert error == 0, f"netfilter queue {queue} does not take whole packets: errno {-error}"


def main() -> None:
    # If the argument stayed, delay_packets would bind the queue again.
    queue = int(sys.argv.pop())
    configure(queue, COMMAND, struct.pack(">BxH", BIND, socket.AF_INET))
    configure(queue, PARAMETERS, struct.pack(">IB", 0, COPY_METADATA))
    keep_packets_whole(queue)
    link.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, SOCKET_BYTES)
    delay_packets.main()


if __name__ == "__main__":
    main()
