#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""crowd - the servers and clients of many containers, in one process

	crowd.py SOCKET

Each connection to the UNIX socket SOCKET is a command, and its answer.  NETNS is the path of a
network namespace; NAME is "HOST/CONTAINER", and END of "HOST/" is the end of all on that host.

	serve NAME NETNS PORT...	HTTP by TCP, and UDP, on IPv4 and IPv6.  Each answers with a line:
					its name, and the client's address and port
	end NAME			what a power cut or SIGKILL does: no packet more is answered
	ask NETNS ADDRESS PORT [udp|tcp [TIMES]]	the lines that the servers answer, or why there is none
	each TIMES NETNS,ADDRESS,PORT,KIND...	the same for several at once, with less patience: a line of
					names for each
	talk NAME NETNS ADDRESS PORT	a client that sends a datagram each fifth of a second, all from one port
	heard				NAME and who has answered its last datagram, or "-", for each of those
	clients NAME NETNS COUNT ADDRESS PORT	so many, which connect again and again
	hold NAME NETNS ADDRESS PORT	a connection that stays; the line of its server
	again NAME			one more request on it; the line, or why there is none
	push NAME WORD			that server sends WORD, unasked, on each of its connections
	peek NAME			what has arrived unasked on a held connection, "nothing", or its error; sends nothing
	drop NAME			its end
	now				seconds, for the next one
	report FROM			of all requests of clients that began since then, as JSON:
		answered	{task: number}
		first		{task: seconds from FROM until its first answer}
		failed		[{client, task, at, connected, why, retransmits}]; `task` if one has read the request, and
				`connected`, when the connection was open, or null.  "waits" is no end yet, and
				`retransmits` is true if such a request waits because of a lost packet
		late		seconds from FROM until the last request began whose connection took PATIENT_S
"""
import asyncio
import collections
import dataclasses
import errno
import json
import os
import random
import socket
import sys
import time

sys.path.append(os.path.dirname(__file__))  # -I leaves it out
from netns import enter  # noqa: E402

PAUSE_S = 0.4  # of a client between two requests
PATIENT_S = 0.9  # a packet that is lost is sent again after a second
GIVE_UP_S = 40  # longer than the fifth try of a connection
ASK_S = 10
HOLD_S = 60  # of one who asks once
TALK_S = 0.2
TCPI_RETRANSMITS = 2  # the offset of that byte in struct tcp_info
WHY = {errno.ECONNREFUSED: "refused", errno.ECONNRESET: "reset", errno.EPIPE: "reset", errno.EHOSTUNREACH: "unreachable",
       errno.ENETUNREACH: "unreachable"}


def now():
    return time.monotonic()


def why(error):
    return "timeout" if isinstance(error, TimeoutError) else WHY.get(error.errno, str(error))


def new_socket(netns, kind, family):
    """A socket belongs to the namespace in which it is made, wherever the process goes."""
    enter(netns)
    made = socket.socket(family, kind)
    made.setblocking(False)
    return made


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def line_for(name, peer):
    return f"{name} {peer[0].removeprefix('::ffff:')} {peer[1]}\n"


# ---- servers -------------------------------------------------------------------------


class Http(asyncio.Protocol):
    """A connection to a task, which stays open unless the client says otherwise."""

    def __init__(self, task, log):
        self.task, self.log, self.got = task, log, b""

    def connection_made(self, transport):
        self.transport = transport
        self.task.open.add(transport)

    def data_received(self, data):
        self.got += data
        while b"\r\n\r\n" in self.got:
            head, _, self.got = self.got.partition(b"\r\n\r\n")
            self.log[head.split()[1][1:]] = self.task.name
            body = line_for(self.task.name, self.transport.get_extra_info("peername")).encode()
            self.transport.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
            if b"close" in head or b"HTTP/1.0" in head:
                self.transport.close()

    def connection_lost(self, _):
        self.task.open.discard(self.transport)


class Udp(asyncio.DatagramProtocol):
    def __init__(self, task):
        self.task = task

    def connection_made(self, transport):
        self.transport = transport

    def datagram_received(self, _, peer):
        self.transport.sendto(line_for(self.task.name, peer).encode(), peer)


class Task:
    def __init__(self, name):
        self.name, self.open = name, set()

    async def listen(self, netns, port, log):
        loop = asyncio.get_running_loop()
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
            s = new_socket(netns, kind, socket.AF_INET6)
            s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            s.bind(("::", port))
            if kind == socket.SOCK_STREAM:
                self.open.add(await loop.create_server(lambda: Http(self, log), sock=s, backlog=1000))
            else:
                self.open.add((await loop.create_datagram_endpoint(lambda: Udp(self), sock=s))[0])

    def end(self):
        for each in list(self.open):
            each.abort() if hasattr(each, "abort") else each.close()


# ---- clients -------------------------------------------------------------------------


class Connection:
    def __init__(self, netns, address, port):
        self.to = (address, port)
        self.socket = new_socket(netns, socket.SOCK_STREAM, family_of(address))

    def is_retransmitting(self):
        """Whether the kernel is repeating an unacknowledged segment.  A starved process is slow, but does not cause that."""
        return self.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCPI_RETRANSMITS + 1)[TCPI_RETRANSMITS] > 0

    async def open(self):
        await asyncio.get_running_loop().sock_connect(self.socket, self.to)

    async def request(self, path, more=b""):
        loop, got = asyncio.get_running_loop(), b""
        await loop.sock_sendall(self.socket, b"GET /%b HTTP/1.1\r\nHost: x\r\n%b\r\n" % (path, more))
        while not got.endswith(b"\n") or b"\r\n\r\n" not in got or got.endswith(b"\r\n"):
            data = await loop.sock_recv(self.socket, 4096)
            if not data:
                raise ConnectionResetError(errno.ECONNRESET, "closed")
            got += data
        return got.partition(b"\r\n\r\n")[2].decode()


@dataclasses.dataclass
class Request:
    client: str
    began: float
    connected: float = None
    ended: float = None
    task: str = None
    why: str = "waits"


class Crowd:
    def __init__(self):
        self.tasks, self.held, self.clients = {}, {}, collections.defaultdict(list)
        self.requests, self.waiting, self.read_by, self.answered = [], {}, {}, {}

    async def serve(self, name, netns, *ports):
        task = self.tasks[name] = Task(name)
        for port in ports:
            await task.listen(netns, int(port), self.read_by)

    async def end(self, name):
        def is_named(each):
            return each.startswith(name) if name.endswith("/") else each == name

        for each in [t for t in self.tasks if is_named(t)]:
            self.tasks.pop(each).end()
        for each in [c for c in self.clients if is_named(c)]:
            for client in self.clients.pop(each):
                client.cancel()
            self.answered.pop(each, None)

    async def ask(self, netns, address, port, kind="tcp", times="1"):
        return "".join([await self.ask_once(netns, address, port, kind) for _ in range(int(times))])

    async def ask_once(self, netns, address, port, kind, patience=ASK_S):
        one = self.ask_udp if kind == "udp" else self.ask_tcp
        try:
            return await asyncio.wait_for(one(netns, address, int(port)), patience)
        except OSError as e:
            return why(e) + "\n"

    async def ask_tcp(self, netns, address, port):
        connection = Connection(netns, address, port)
        with connection.socket:
            await connection.open()
            return await connection.request(b"", b"Connection: close\r\n")

    async def ask_udp(self, netns, address, port):
        loop = asyncio.get_running_loop()
        with new_socket(netns, socket.SOCK_DGRAM, family_of(address)) as s:
            s.connect((address, port))
            await loop.sock_sendall(s, b"?")
            return (await loop.sock_recv(s, 4096)).decode()

    async def each(self, times, *places):
        async def names(place):
            found = set()
            for _ in range(int(times)):
                found.add((await self.ask_once(*place.split(","), PATIENT_S)).split()[0])
                if not any("/" in name for name in found):
                    break  # it is refused, or lost
            return " ".join(sorted(found)) + "\n"

        return "".join(await asyncio.gather(*(names(place) for place in places)))

    async def talk(self, name, netns, address, port):
        self.clients[name].append(asyncio.create_task(self.keep_talking(name, netns, (address, int(port)))))

    async def keep_talking(self, name, netns, to):
        loop = asyncio.get_running_loop()
        with new_socket(netns, socket.SOCK_DGRAM, family_of(to[0])) as s:
            while True:
                again = asyncio.create_task(asyncio.sleep(TALK_S))
                try:
                    await loop.sock_sendto(s, b"?", to)
                    # Not wait_for(): before Python 3.12 it ignores a cancellation that coincides with the reply.
                    async with asyncio.timeout(TALK_S):
                        self.answered[name] = (await loop.sock_recv(s, 4096)).split()[0].decode()
                except OSError:
                    self.answered[name] = "-"
                await again

    async def heard(self):
        return "".join(f"{name} {who}\n" for name, who in self.answered.items())

    async def hold(self, name, netns, address, port):
        connection = self.held[name] = Connection(netns, address, int(port))
        await asyncio.wait_for(connection.open(), HOLD_S)
        return await self.again(name)

    async def again(self, name):
        try:
            return await asyncio.wait_for(self.held[name].request(b""), HOLD_S)
        except OSError as e:
            return why(e) + "\n"

    async def push(self, name, word):
        for each in self.tasks[name].open:
            if isinstance(each, asyncio.WriteTransport) and isinstance(each.get_protocol(), Http):
                each.write(f"{word}\n".encode())

    async def peek(self, name):
        try:
            return self.held[name].socket.recv(4096, socket.MSG_PEEK).decode() or "closed\n"
        except BlockingIOError:
            return "nothing\n"
        except OSError as e:
            return why(e) + "\n"

    async def drop(self, name):
        self.held.pop(name).socket.close()

    async def start(self, name, netns, count, address, port):
        self.clients[name] += [
            asyncio.create_task(self.live(f"{name}/{n}", netns, address, int(port))) for n in range(int(count))]

    async def live(self, client, netns, address, port):
        try:
            while True:
                await asyncio.sleep(PAUSE_S * random.uniform(0.5, 1.5))
                await self.request(Request(client, now()), Connection(netns, address, port))
        finally:
            self.waiting.pop(client, None)

    async def request(self, r, connection):
        self.waiting[r.client] = r, connection
        path = f"{r.client}/{len(self.requests)}".encode()
        try:
            with connection.socket:
                async with asyncio.timeout(GIVE_UP_S):
                    await connection.open()
                    r.connected = now()
                    await connection.request(path, b"Connection: close\r\n")
            r.why = None
        except OSError as e:
            r.why = why(e)
        r.ended, r.task = now(), self.read_by.pop(path, None)
        self.requests.append(r)

    async def now(self):
        return f"{now()}\n"

    async def report(self, begin):
        begin = float(begin)
        waiting = [r for r, _ in self.waiting.values() if not r.ended and r.began < now() - PATIENT_S]
        retransmitting = {r.client for r, connection in self.waiting.values() if not r.ended and connection.is_retransmitting()}
        of = [r for r in self.requests + waiting if r.began >= begin]
        first = {}
        for r in of:
            if not r.why:
                first[r.task] = min(first.get(r.task, 1e9), round(r.ended - begin, 3))
        slow = [r.began - begin for r in of if (r.connected or r.ended or now()) - r.began > PATIENT_S]
        return json.dumps({
            "answered": collections.Counter(r.task for r in of if not r.why), "first": first,
            "failed": [{"client": r.client, "task": r.task, "at": r.began, "connected": r.connected, "why": r.why,
                        "retransmits": not r.ended and r.client in retransmitting} for r in of if r.why],
            "late": round(max(slow, default=0), 3)}) + "\n"

    async def command(self, reader, writer):
        commands = {"serve": self.serve, "end": self.end, "ask": self.ask, "clients": self.start, "hold": self.hold,
                    "each": self.each, "talk": self.talk, "heard": self.heard, "push": self.push, "peek": self.peek,
                    "again": self.again, "drop": self.drop, "now": self.now, "report": self.report}
        name, *words = (await reader.readline()).decode().split()
        try:
            writer.write((await commands[name](*words) or "").encode())
        finally:
            writer.close()


async def main(path):
    server = await asyncio.start_unix_server(Crowd().command, path)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
