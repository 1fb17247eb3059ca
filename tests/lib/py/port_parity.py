#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""port_parity.py - the same clients at a port with root's DNAT and at one that the relay serves

    port_parity.py serve PORT
        prints its PID once it listens, by TCP and UDP in both families.
    port_parity.py compare DNAT-PORT RELAYED-PORT CLIENT,HOST...
        runs TABLE for each pair of addresses, and prints the results that it does not expect.
        The host also has each address HOST with a 0 appended.
        Descriptor 9 is the host's network namespace.
"""
import contextlib
import itertools
import os
import socket
import subprocess
import sys
import threading

TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
SO_RCVBUFFORCE = 33
WAIT_S, SILENCE_S = 30, 0.3
# Below ip_local_port_range, so the relay cannot choose one by chance.
SOURCE_PORTS = itertools.count(20000)


def spawn(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


def describe(peer):
    return f"{peer[0].removeprefix('::ffff:')} {peer[1]}".encode()


def serve_stream(sock, peer):
    with sock, contextlib.suppress(OSError):
        while request := sock.recv(1):
            if request == b"w":
                sock.sendall(describe(peer))
            elif request == b"c":
                sock.sendall(b"%d" % len(sock.makefile("rb").read()))
            elif request == b"d":
                sock.sendall(bytes(range(256)) * 16384)
                return


def serve_datagrams(sock):
    second = socket.socket(socket.AF_INET6, UDP)
    while True:
        request, peer = sock.recvfrom(2000)
        (second if request == b"2" else sock).sendto(describe(peer) if request == b"w" else request, peer)


def serve(port):
    listener = socket.create_server(("::", port), family=socket.AF_INET6, dualstack_ipv6=True)
    datagrams = socket.socket(socket.AF_INET6, UDP)
    datagrams.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 20)
    datagrams.bind(("::", port))
    spawn(serve_datagrams, datagrams)
    print(os.getpid(), flush=True)
    while True:
        spawn(serve_stream, *listener.accept())


def on_host(*command):
    subprocess.run(["nsenter", "--net=/proc/self/fd/9", *command], pass_fds=[9], check=True, capture_output=True)


@contextlib.contextmanager
def host_chain(hook, rule):
    on_host("nft", f"table inet site {{ chain site {{ type {hook}; {rule}; }}; }}")
    try:
        yield
    finally:
        on_host("nft", "delete table inet site")


def ask(sock, to):
    sock.connect(to)
    sock.send(b"w")
    return sock.recv(100).decode().split()


def seen_address(sock, to, _):
    return "own" if ask(sock, to)[0] == sock.getsockname()[0] else "other"


def seen_port(sock, to, _):
    return "own" if int(ask(sock, to)[1]) == sock.getsockname()[1] else "other"


def port_after_flush(sock, to, wait_s):
    ask(sock, to)
    on_host("conntrack", "-F")
    return seen_port(sock, to, wait_s)


def port_at_two_addresses(sock, to, wait_s):
    ask(sock, to)
    return f"{seen_port(sock, (to[0] + '0', to[1]), wait_s)}, {seen_port(sock, to, wait_s)}"


def half_close(sock, to, _):
    sock.connect(to)
    sock.sendall(b"c" + bytes(100000))
    sock.shutdown(socket.SHUT_WR)
    return "complete" if sock.makefile("rb").read() == b"100000" else "damaged"


def slow_reader(sock, to, _):
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
    sock.connect(to)
    sock.send(b"d")
    return "complete" if sock.makefile("rb").read() == bytes(range(256)) * 16384 else "damaged"


def burst(sock, to, _):
    datagrams = [bytes([i]) * 1200 for i in range(100)]
    sock.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 20)
    for datagram in datagrams:
        sock.sendto(datagram, to)
    return "complete" if sorted(sock.recv(2000) for _ in datagrams) == datagrams else "damaged"


def second_port(sock, to, wait_s):
    sock.settimeout(wait_s)
    sock.sendto(b"2", to)
    return "answer" if sock.recvfrom(100)[1][1] != to[1] else "first port"


def redirect(sock, to, wait_s):
    with host_chain("nat hook prerouting priority dstnat - 5", f"meta l4proto {{ tcp, udp }} th dport 81 redirect to {to[1]}"):
        return seen_address(sock, (to[0], 81), wait_s)


def ban(hook):
    def client(sock, to, wait_s):
        ask(sock, to)
        family = "ip6" if sock.family == socket.AF_INET6 else "ip"
        with host_chain(f"filter hook {hook} priority filter", f"{family} saddr {sock.getsockname()[0]} meta l4proto {{ tcp, udp }} drop"):
            sock.settimeout(wait_s)
            sock.send(b"w")
            return "answer" if sock.recv(100) else "closed"
    return client


# The rows whose results differ are in heddle-portmap(8).
TABLE = (
    # name, client, protocols, result with DNAT, result with the relay
    ("the client's address", seen_address, (TCP, UDP), "own", "own"),
    ("the client's port", seen_port, (TCP,), "own", "other"),
    ("the client's port", seen_port, (UDP,), "own", "own"),
    ("its port after conntrack has forgotten the flow", port_after_flush, (UDP,), "own", "own"),
    ("its port at a second address, and then at the first", port_at_two_addresses, (UDP,), "other, own", "other, own"),
    ("a half-close", half_close, (TCP,), "complete", "complete"),
    ("a slow reader", slow_reader, (TCP,), "complete", "complete"),
    ("a burst", burst, (UDP,), "complete", "complete"),
    ("an answer from a second port", second_port, (UDP,), "answer", "answer"),
    ("a redirect", redirect, (TCP, UDP), "refused", "own"),
    ("a ban in the input hook", ban("input"), (TCP, UDP), "answer", "silence"),
    ("a ban in the forward hook", ban("forward"), (TCP, UDP), "silence", "answer"),
)


def run_client(client, protocol, source, to, expected):
    with socket.socket(socket.AF_INET6 if ":" in source else socket.AF_INET, protocol) as sock:
        sock.settimeout(WAIT_S)
        sock.bind((source, next(SOURCE_PORTS)))
        try:
            return client(sock, to, SILENCE_S if expected == "silence" else WAIT_S)
        except TimeoutError:
            return "silence"
        except ConnectionRefusedError:
            return "refused"
        except OSError as error:
            return str(error)


def compare(ports, pairs):
    failed = False
    for (name, client, protocols, *results), (source, host) in itertools.product(TABLE, pairs):
        for protocol, (way, port, expected) in itertools.product(protocols, zip(("DNAT", "relay"), ports, results)):
            got = run_client(client, protocol, source, (host, port), expected)
            if got != expected:
                print(f"{name}, {way}, {protocol.name} from {source}: {got}, and not {expected}", flush=True)
                failed = True
    return failed


if sys.argv[1] == "serve":
    serve(int(sys.argv[2]))
sys.exit(compare([int(port) for port in sys.argv[2:4]], [pair.split(",") for pair in sys.argv[4:]]))
