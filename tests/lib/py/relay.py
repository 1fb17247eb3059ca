#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""relay - servers and clients for command/relay.bats: relay.py FUNCTION ARGUMENT...

Servers print a line once they listen, on IPv4 only.
"""
import contextlib
import ctypes
import fcntl
import os
import resource
import signal
import socket
import sys
import termios
import threading
import time

WAIT_S = 30
SO_RCVBUFFORCE = 33
SYS_PIDFD_GETFD = 438  # on every architecture


def spawn(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


def udp_server(port):
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 20)
    sock.bind(("", int(port)))
    return sock


def echo(port):
    """Sends back what it gets, by TCP and UDP."""
    def stream(sock):
        try:
            while data := sock.recv(1 << 16):
                sock.sendall(data)
        except OSError:
            pass
        sock.close()

    def datagrams(sock):
        while True:
            sock.sendto(*sock.recvfrom(2000))

    listener = socket.create_server(("", int(port)))
    spawn(datagrams, udp_server(port))
    print("listening", flush=True)
    while True:
        spawn(stream, listener.accept()[0])


def log(port):
    """Prints the source of each datagram."""
    sock = udp_server(port)
    print("listening", flush=True)
    while True:
        print(sock.recvfrom(256)[1][0], flush=True)


def bind(port):
    """Fails unless the port is free on all addresses."""
    for family in (socket.AF_INET, socket.AF_INET6):
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
            with socket.socket(family, kind) as sock:
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, kind == socket.SOCK_STREAM)
                sock.bind(("", int(port)))
                if kind == socket.SOCK_STREAM:
                    sock.listen()


def send(source, address, port):
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.bind((source, 0))
        sock.sendto(b"?", (address, int(port)))


def query(address, port, source_port):
    """One datagram over IPv6 from a socket that is not connected; prints the reply."""
    with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as sock:
        sock.settimeout(WAIT_S)
        sock.bind(("", int(source_port)))
        sock.sendto(b"?", (address, int(port)))
        print(sock.recv(256).decode())


def ask_from(source, address, port):
    """Prints the reply to a TCP connection from a chosen address."""
    with socket.create_connection((address, int(port)), WAIT_S, socket.getaddrinfo(source, 0)[0][4]) as sock:
        print(sock.recv(256).decode())


def keep_asking(address, port, stop):
    """Connects again and again until the file @stop exists; prints each distinct reply or error."""
    seen = set()
    for _ in range(100000):
        try:
            with socket.create_connection((address, int(port)), WAIT_S) as sock:
                seen.add(sock.recv(256).decode())
        except OSError as error:
            seen.add(str(error))
        if os.path.exists(stop):
            break
        time.sleep(0.001)
    print(*sorted(seen), sep=", ")


def is_echoed(sock):
    try:
        sock.sendall(b"?")
        return sock.recv(1) == b"?"
    except ConnectionError:
        return False


def hold(address, port, go):
    """Uses a connection, and uses it again once the file @go exists."""
    sock = socket.create_connection((address, int(port)), WAIT_S)
    assert is_echoed(sock)
    print("connected", flush=True)
    for _ in range(6000):
        if os.path.exists(go):
            print("still connected" if is_echoed(sock) else "cut", flush=True)
            break
        time.sleep(0.05)


def flood(address, port, count, *sources):
    """Opens @count connections from each source and keeps them; prints how many of each work."""
    kept = {source: [] for source in sources}
    for source in sources:
        for _ in range(int(count)):
            try:
                sock = socket.create_connection((address, int(port)), WAIT_S, (source, 0))
            except ConnectionResetError:
                continue
            if is_echoed(sock):
                kept[source].append(sock)
    print(*map(len, kept.values()))


def bulk(address, port):
    """Sends 8 MB to an echo server and half-closes; reads only once every buffer on the way is full."""
    data = os.urandom(8 << 20)
    sock = socket.create_connection((address, int(port)), WAIT_S)
    sock.settimeout(0.3)
    sent = 0
    try:
        while sent < len(data):
            sent += sock.send(data[sent:sent + (1 << 16)])
    except TimeoutError:
        pass
    sock.settimeout(4 * WAIT_S)
    spawn(lambda: (sock.sendall(data[sent:]), sock.shutdown(socket.SHUT_WR)))
    assert sock.makefile("rb").read() == data


def pile_up(address, busy_port, port, parent):
    """Stops the relay's parent, which opens the flows, and sends 2,000 new flows to @busy_port.  An open flow to @port
    must be answered meanwhile, and a new one, with a burst, once the parent goes on."""
    def connect(to):
        sock = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        sock.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 20)
        sock.settimeout(WAIT_S)
        sock.connect((address, int(to)))
        return sock

    resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
    old, new, busy = connect(port), connect(port), [connect(busy_port) for _ in range(2000)]
    # The first reply can make the relay ask its parent again.
    assert is_echoed(old) and is_echoed(old)
    os.kill(int(parent), signal.SIGSTOP)
    try:
        for sock in busy:
            sock.send(b"?")
        burst = [bytes([i]) * 1200 for i in range(200)]
        for datagram in burst:
            new.send(datagram)
        assert is_echoed(old)
    finally:
        os.kill(int(parent), signal.SIGCONT)
    # This request to the parent overtakes one for a UDP flow.
    assert is_echoed(socket.create_connection((address, int(port)), WAIT_S))
    assert sorted(new.recv(2000) for _ in burst) == burst
    assert busy[1000].recv(1) == b"?"


def refuse(port, size):
    """Answers the start of an upload with @size bytes, and closes once the relay has them all."""
    listener = socket.create_server(("", int(port)))
    print("listening", flush=True)
    while True:
        with listener.accept()[0] as sock:
            sock.recv(1)
            sock.sendall(bytes(int(size)))
            for _ in range(WAIT_S * 1000):
                if not any(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4))):
                    break
                time.sleep(0.001)


def upload(address, port, size, count):
    """Sends before it reads, into a small buffer; prints how often all @size bytes came back."""
    data, complete = bytes(4 << 20), 0
    for _ in range(int(count)):
        with socket.socket(socket.AF_INET6) as sock:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            sock.settimeout(WAIT_S)
            sock.connect((address, int(port)))
            received = 0
            with contextlib.suppress(ConnectionError):
                sock.sendall(data)
            with contextlib.suppress(ConnectionError):
                while part := sock.recv(1 << 16):
                    received += len(part)
            complete += received == int(size)
    print(complete)


def nodelay(pid):
    """Prints TCP_NODELAY of each connected TCP socket of a process."""
    process, values = os.pidfd_open(int(pid)), []
    for fd in os.listdir(f"/proc/{pid}/fd"):
        if not os.readlink(f"/proc/{pid}/fd/{fd}").startswith("socket:"):
            continue
        sock = socket.socket(fileno=ctypes.CDLL(None).syscall(SYS_PIDFD_GETFD, process, int(fd), 0))
        if sock.proto == socket.IPPROTO_TCP and not sock.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
            values.append(sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY))
    print(*values)


{f.__name__: f for f in (echo, log, bind, send, query, ask_from, keep_asking, hold, flood, bulk, pile_up,
                         refuse, upload, nodelay)}[sys.argv[1]](*sys.argv[2:])
