# SPDX-License-Identifier: GPL-2.0-or-later
"""linux - the system calls that the model needs, without starting a program for each"""
import contextlib
import ctypes
import os
import signal
import socket
import struct
import sys
import time

sys.path.append(os.path.join(os.path.dirname(__file__), "../../lib/py"))
from netns import enter  # noqa: E402

CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x20000000, 0x40000000
MS_BIND, MS_REC, MS_PRIVATE, MNT_DETACH = 0x1000, 0x4000, 0x40000, 2
PTRACE_TRACEME, PTRACE_CONT, PTRACE_DETACH, PTRACE_SYSCALL = 0, 7, 17, 24
PTRACE_SETOPTIONS, PTRACE_GETEVENTMSG = 0x4200, 0x4201
PTRACE_O_TRACEFORK, PTRACE_O_TRACEVFORK, WAIT_ALL = 2, 4, 0x40000000
SYS_CLONE3 = 435  # on every architecture but MIPS and Alpha

libc = ctypes.PyDLL(None, use_errno=True)


def checked(result, what):
    if result < 0:
        raise OSError(ctypes.get_errno(), f"{what}: {os.strerror(ctypes.get_errno())}")
    return result


def unshare(flags):
    checked(libc.unshare(flags), "unshare")


def mount(source, target, kind="", flags=0, options=""):
    checked(libc.mount(source.encode(), target.encode(), kind.encode(), ctypes.c_ulong(flags), options.encode()),
            "mount " + target)


def umount(target):
    checked(libc.umount2(target.encode(), MNT_DETACH), "umount " + target)


def write(path, text):
    with open(path, "w") as f:
        f.write(text)


def read(path):
    with open(path) as f:
        return f.read()


def die_with_parent():
    libc.prctl(1, ctypes.c_ulong(signal.SIGKILL))


# ---- network namespaces ------------------------------------------------------------------

def open_own_netns():
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextlib.contextmanager
def inside(netns):
    """Runs a block in the namespace with that descriptor; in a new one for None."""
    home = open_own_netns()
    try:
        if netns is None:
            unshare(CLONE_NEWNET)
        else:
            enter(netns)
        yield
    finally:
        enter(home)
        os.close(home)


def sleep_as(pid):
    """Starts a process with exactly this PID, which holds the current network namespace."""
    wanted = ctypes.c_int(pid)
    args = struct.pack("=10Q", 0, 0, 0, 0, signal.SIGCHLD, 0, 0, 0, ctypes.addressof(wanted), 1)
    if checked(libc.syscall(ctypes.c_long(SYS_CLONE3), args, ctypes.c_size_t(len(args))), "clone3") == 0:
        try:
            os.execv("/bin/sleep", ["sleep", "3600"])
        finally:
            os._exit(127)


# ---- netlink -----------------------------------------------------------------------------

def message(kind, flags, body):
    return struct.pack("=IHHII", 16 + len(body), kind, flags | 1, 0, 0) + body


def addresses():
    """The IPv4 addresses of the current namespace, as (interface, address)."""
    found = []
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as s:
        s.send(message(22, 0x300, struct.pack("=BBBBI", socket.AF_INET, 0, 0, 0, 0)))  # dump RTM_GETADDR
        while True:
            data = s.recv(65536)
            while data:
                length, kind = struct.unpack_from("=IH", data)
                if kind != 20:  # RTM_NEWADDR
                    return found
                attributes, at = {}, 24
                while at < length:
                    size, key = struct.unpack_from("=HH", data, at)
                    attributes[key] = data[at + 4:at + size]
                    at += (size + 3) & ~3
                found.append((attributes[3].rstrip(b"\0").decode(), socket.inet_ntoa(attributes[2])))
                data = data[(length + 3) & ~3:]


def request(protocol, data):
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, protocol) as s:
        s.send(data)
        error, = struct.unpack_from("=i", s.recv(65536), 16)
    if error:
        raise OSError(-error, os.strerror(-error))


def delete_link(name):
    request(socket.NETLINK_ROUTE, message(17, 4, struct.pack("=BxHiII", 0, 0, socket.if_nametoindex(name), 0, 0)))


def flush_ruleset():
    """`nft flush ruleset`: a batch that deletes the tables of every family."""
    batch = struct.pack("!BBH", 0, 0, 10)
    request(12, message(16, 0, batch) + message(10 << 8 | 2, 4, bytes(4)) + message(17, 0, batch))


# ---- programs ----------------------------------------------------------------------------

def ptrace(what, pid, data=0):
    return libc.ptrace(what, pid, None, ctypes.c_void_p(data))


class Program:
    """A running program.  A traced one is stopped before its first instruction."""

    def __init__(self, argv, env, stdin="", traced=False):
        self.status, self.held_child = None, None
        self.output = os.memfd_create("output")
        source = os.memfd_create("input")
        os.pwrite(source, stdin.encode(), 0)
        wiring = ((source, 0), (self.output, 1), (self.output, 2))
        if traced:
            self.pid = self.fork_traced(argv, env, wiring)
        else:
            self.pid = os.posix_spawnp(argv[0], argv, env, file_actions=[(os.POSIX_SPAWN_DUP2, *w) for w in wiring])
        os.close(source)

    def __del__(self):
        os.close(self.output)

    @staticmethod
    def fork_traced(argv, env, wiring):
        pid = os.fork()
        if pid == 0:
            try:
                os.setpgid(0, 0)
                for fd, number in wiring:
                    os.dup2(fd, number)
                checked(ptrace(PTRACE_TRACEME, 0), "ptrace")
                # The leak detector of sanitized builds does not work under a tracer.
                os.execve(argv[0], argv, env | {"ASAN_OPTIONS": "detect_leaks=0"})
            finally:
                os._exit(127)
        if not os.WIFSTOPPED(os.waitpid(pid, 0)[1]):
            raise OSError("cannot trace " + argv[0])
        return pid

    def text(self):
        return os.pread(self.output, 1 << 20, 0).decode(errors="replace")

    def has_ended(self):
        if self.status is None:
            pid, status = os.waitpid(self.pid, os.WNOHANG)
            self.status = os.waitstatus_to_exitcode(status) if pid else None
        return self.status is not None

    def wait(self):
        if self.status is None:
            self.status = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        return self.status

    def next_stop(self, how, pending_signal=0):
        """Return: the status of the next stop, None if the program has ended."""
        ptrace(how, self.pid, pending_signal)
        status = os.waitpid(self.pid, 0)[1]
        if os.WIFSTOPPED(status):
            return status
        self.status = os.waitstatus_to_exitcode(status)
        return None

    def kill_at(self, call):
        """Kills it and its children at its system call number @call, unless it ends before."""
        if all(self.next_stop(PTRACE_SYSCALL) for _ in range(2 * call)):
            os.killpg(self.pid, signal.SIGKILL)
        self.wait()
        # Orphans are children of the model, which is the first process of its PID namespace.
        with contextlib.suppress(ChildProcessError):
            while self.status < 0:
                os.waitpid(-self.pid, 0)

    def hold_at_spawn(self, number):
        """Runs it until it has made its child number @number, which is held before it does anything."""
        ptrace(PTRACE_SETOPTIONS, self.pid, PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK)
        pending_signal = 0
        while status := self.next_stop(PTRACE_CONT, pending_signal):
            pending_signal = 0 if status >> 16 else os.WSTOPSIG(status)
            if pending_signal:
                continue
            child = ctypes.c_ulong()
            ptrace(PTRACE_GETEVENTMSG, self.pid, ctypes.addressof(child))
            os.waitpid(child.value, WAIT_ALL)
            number -= 1
            if number == 0:
                self.held_child = child.value
                return
            ptrace(PTRACE_DETACH, child.value)

    def release(self):
        if self.held_child:
            ptrace(PTRACE_DETACH, self.held_child)
            ptrace(PTRACE_DETACH, self.pid)
            self.held_child = None


def wait_until(condition, seconds):
    """Return: whether @condition became true in time."""
    deadline, pause = time.monotonic() + seconds, 0.002
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause)
        pause = min(2 * pause, 0.1)
    return True
