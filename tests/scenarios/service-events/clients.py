#!/usr/bin/env -S python3 -IS
# SPDX-License-Identifier: GPL-2.0-or-later
"""clients - continuous load on the servers of task.c, and a count of what it meets

	clients.py SOCKET NETNS,ADDRESS,PORT...

Each argument after SOCKET is a client, which opens a new connection every NEW_EVERY_S, whether or not the earlier ones have
ended.  A flow is a kept TCP connection, or a UDP socket with a fixed port.  It sends a request every FLOW_EVERY_S, whether or
not the earlier ones were answered.  Each connection to the UNIX socket SOCKET is a command, and its answer.

	tasks		the hosts of the tasks that have answered the latest new connections, such as "a b c".  A "+" follows the
			host of a task that has no flows, once there are flows.  Clients that disagree are separated by "|"
	open		give each client FLOWS flows of each kind to each of those tasks
	phase NAME	start the next of PHASES.  Nothing counts before the first, and new connections end with the last
	abandon		stop waiting for the responses on new connections that were established before the phase "after"
	report		as JSON:
		idle		each "ADDRESS KIND" of traffic that has no response in this phase yet; new connections need BUSY
		pending		the new connections that have not ended
		new		{count, refused, cut, resent_syns}.  A refused connection was never established, for whatever
				reason.  One that was cut got no response
		errors		{"PHASE: ADDRESS ERROR": number}, of those two
		flows		[{kind, removed, state, sent, lost}].  `removed`: its first task is not among `tasks`.  `state` is
				"answered" if it has a response to a request of the last phase, otherwise "ended" or "waiting".
				`lost` counts the unanswered requests before the last answered one
"""
import asyncio
import collections
import dataclasses
import errno
import itertools
import json
import pathlib
import random
import socket
import struct
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib/py"))
import crowd

PHASES = ("before", "during", "after", "end")
NEW_EVERY_S = 0.02
FLOW_EVERY_S = 0.1
FLOWS = 2
BUSY = 20
LATEST = 60  # connections of a client; they miss one of four tasks in 1 of 8 million cases
TCPI_TOTAL_RETRANS = struct.Struct("100xI")


def format_request(number):
    return b"%08d" % number


@dataclasses.dataclass
class Attempt:
    """A new connection with its one request."""
    phase: str
    task: str = None
    error: str = None
    resent_syns: int = 0
    is_established: bool = False
    job: asyncio.Task = None

    def has_ended(self):
        return self.task or self.error


class Flow:
    def __init__(self, client, kind):
        self.client, self.kind = client, kind
        self.socket = crowd.new_socket(client.netns, socket.SOCK_STREAM if kind == "kept" else socket.SOCK_DGRAM, socket.AF_INET)
        self.phases, self.answered = [], set()  # of its requests, by their numbers
        self.first_task, self.has_ended, self.jobs = None, False, []

    async def open(self):
        """Returns when the flow knows its task."""
        await asyncio.get_running_loop().sock_connect(self.socket, self.client.to)
        if self.kind == "kept":
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.send(format_request(0))
        self.phases.append(None)
        self.first_task = (await asyncio.get_running_loop().sock_recv(self.socket, 4096)).split()[1].decode()

    def start(self):
        self.jobs = [asyncio.create_task(self.send()), asyncio.create_task(self.receive())]

    async def send(self):
        await asyncio.sleep(random.uniform(0, FLOW_EVERY_S))
        while not self.has_ended:
            self.phases.append(self.client.phase)
            try:
                self.socket.send(format_request(len(self.phases) - 1))
            except BlockingIOError:
                self.phases.pop()
            except OSError:
                self.has_ended = self.kind == "kept"
            await asyncio.sleep(FLOW_EVERY_S)

    async def receive(self):
        rest = b""
        while not self.has_ended:
            try:
                data = await asyncio.get_running_loop().sock_recv(self.socket, 4096)
            except OSError:
                data = b""
            if not data and self.kind == "kept":
                self.has_ended = True
            *lines, rest = (rest + data).split(b"\n")
            self.answered.update(int(line.split()[0]) for line in lines)

    def answered_phases(self):
        return {self.phases[number] for number in self.answered}

    def report(self):
        state = "ended" if self.has_ended else "waiting"
        if PHASES[-1] in self.answered_phases():
            state = "answered"
        sent = [number for number in range(max(self.answered, default=0)) if self.phases[number]]
        return {"kind": self.kind, "removed": self.first_task not in self.client.tasks, "state": state, "sent": len(sent),
                "lost": len(set(sent) - self.answered)}


class Client:
    def __init__(self, place):
        self.netns, address, port = place.split(",")
        self.to = (address, int(port))
        self.phase, self.attempts, self.flows = None, [], []
        self.tasks = set()  # as the command "tasks" last found them: on a busy machine, a host may be suspect a moment later

    async def keep_connecting(self):
        while self.phase != PHASES[-1]:
            attempt = Attempt(self.phase)
            attempt.job = asyncio.create_task(self.connect(attempt))
            self.attempts.append(attempt)
            await asyncio.sleep(NEW_EVERY_S)

    async def connect(self, attempt):
        loop = asyncio.get_running_loop()
        with crowd.new_socket(self.netns, socket.SOCK_STREAM, socket.AF_INET) as s:
            try:
                async with asyncio.timeout(crowd.GIVE_UP_S):
                    await loop.sock_connect(s, self.to)
                    attempt.is_established = True
                    info = s.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCPI_TOTAL_RETRANS.size)
                    attempt.resent_syns, = TCPI_TOTAL_RETRANS.unpack(info)
                    await loop.sock_sendall(s, format_request(0))
                    response = await loop.sock_recv(s, 4096)
                if response:
                    attempt.task = response.split()[1].decode()
                else:
                    attempt.error = "closed"
            except OSError as e:
                # connect() reports a reset that follows the handshake before this process has run again.
                attempt.is_established |= isinstance(e, ConnectionResetError)
                attempt.error = errno.errorcode.get(e.errno, "timeout")

    def latest_tasks(self):
        """Returns who has answered the latest connections.  "failed" and "few" say that the set is not final."""
        latest = list(itertools.islice(filter(Attempt.has_ended, reversed(self.attempts)), LATEST))
        return {a.task or "failed" for a in latest} | ({"few"} if len(latest) < LATEST else set())

    async def open_flows(self, kind):
        missing = collections.Counter(dict.fromkeys(self.tasks, FLOWS))
        for _ in range(LATEST * len(missing)):
            flow = Flow(self, kind)
            await asyncio.wait_for(flow.open(), crowd.HOLD_S)
            if missing[flow.first_task] == 0:
                flow.socket.close()
                continue
            missing[flow.first_task] -= 1
            self.flows.append(flow)
            flow.start()
            if missing.total() == 0:
                return
        raise RuntimeError(f"no {kind} flow reaches {+missing}")

    def idle_kinds(self):
        busy = {flow.kind for flow in self.flows if self.phase in flow.answered_phases()}
        if sum(1 for a in self.attempts if a.task and a.phase == self.phase) >= BUSY:
            busy.add("new")
        return {"new", "kept", "udp"} - busy


class Commands:
    def __init__(self, clients):
        self.clients = clients

    async def tasks(self):
        known = {flow.first_task for client in self.clients for flow in client.flows}

        def label(task):
            return task.split("/")[0] + ("+" if known and task not in known else "")

        for client in self.clients:
            client.tasks = client.latest_tasks()
        return " | ".join(sorted({" ".join(sorted(map(label, client.tasks))) for client in self.clients}))

    async def open(self):
        await asyncio.gather(*(client.open_flows(kind) for client in self.clients for kind in ("kept", "udp")))
        return "ok"

    async def phase(self, name):
        for client in self.clients:
            client.phase = name
        return "ok"

    async def abandon(self):
        for attempt in itertools.chain.from_iterable(client.attempts for client in self.clients):
            if attempt.phase in ("before", "during") and attempt.is_established and not attempt.has_ended():
                attempt.job.cancel()
                attempt.error = "unanswered"
        return "ok"

    async def report(self):
        attempts = [a for client in self.clients for a in client.attempts if a.phase]
        failures = collections.Counter("cut" if a.is_established else "refused" for a in attempts if a.error)
        return json.dumps({
            "idle": [f"{client.to[0]} {kind}" for client in self.clients for kind in client.idle_kinds()],
            "pending": sum(not a.has_ended() for a in attempts),
            "new": {"count": len(attempts), "refused": failures["refused"], "cut": failures["cut"],
                    "resent_syns": sum(a.resent_syns for a in attempts)},
            "errors": collections.Counter(f"{a.phase}: {client.to[0]} {a.error}"
                                          for client in self.clients for a in client.attempts if a.phase and a.error),
            "flows": [flow.report() for client in self.clients for flow in client.flows]})

    async def handle(self, reader, writer):
        name, *words = (await reader.readline()).decode().split()
        try:
            writer.write((await getattr(self, name)(*words) + "\n").encode())
        finally:
            writer.close()


async def main(path, *places):
    clients = [Client(place) for place in places]
    server = await asyncio.start_unix_server(Commands(clients).handle, path)
    await asyncio.gather(server.serve_forever(), *(client.keep_connecting() for client in clients))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
