#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""typist - types the command blocks of a page into shells, in order, and compares what they print

	typist.py [-s HEADING]... [-u USER] PAGE [HOST=PID...]

A HOST is the name before the prompt in the page's blocks, and a process whose namespaces are that host.
Lines without a name go to the first one.  Without hosts it fails if the page has any command.  -s takes the sections
with that heading alone.  The shells are root's, or with -u login sessions of USER.

	heddle network create web		each command of a block has to succeed

	# heddle names web			behind a prompt, the lines that follow are what the command
	web  one  one  …			prints; "…" is any text.  Such a command may fail

	a# heddle token create			on the host a.  A line that is a word in capitals stands for
	TOKEN					the word that was printed last
	b# netd join TOKEN 10.0.0.1		and here it is typed

	<!-- test: prints TEXT -->		the next block prints it, and the page does not show that
	<!-- test: at a terminal -->		the next block's commands write to a terminal
	<!-- test: needs WORDS -->		the next block is typed if TYPIST_HAS has one of these words
	<!-- test: as a user -->		the next block is typed with -u, and the other blocks without it
	<!-- test: not typed, REASON -->	the next block is not

A block in a fence with a language, such as ```text, has no commands.

A command that asks a server (curl, wget, ping, heddle why) is typed again for a while if it fails, as a reader would:
the program that it asks may still be starting, or ending.  So is each one where there are several hosts, which hear of each other's
networks and containers a moment later.
"""
import argparse
import os
import re
import shlex
import subprocess
import sys
import threading
import time
import queue

PROMPT = re.compile(r"([a-z]*)[#$] +(\S.*)")
ASKS = re.compile(r"\b(curl|wget|ping|heddle why)\b")
NOTE = re.compile(r"<!-- test: (.*?) -->")
PATIENCE = 120  # seconds, of one who asks a server again on a busy machine
LONGEST = int(os.environ.get("TYPIST_SECONDS", "300"))  # for one command


class Shell:
    """bash on a host, whose directory, variables and jobs last from one command to the next"""

    def __init__(self, pid, user):
        enter = ["nsenter", "--target", pid, "--mount", "--net", "--pid", "--ipc", "--uts", "--time", "--cgroup"]
        home = os.environ.get("TYPIST_DIR", "/")
        path = os.environ.get("TYPIST_PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        # logind creates a session only for a process in one of the host's cgroups.
        login = ["systemd-run", "--quiet", "--pipe", "su", "--login", "--shell", "/bin/bash", user]
        shell = login if user else ["bash", "--noprofile", "--norc"]
        self.bash = subprocess.Popen(
            [*enter, "--", "env", "-i", f"PATH={path}", "HOME=/root", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive",
             "PYTHONUNBUFFERED=1", "setpriv", "--pdeathsig", "KILL", *shell],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.lines = queue.Queue()
        threading.Thread(target=self.read, daemon=True).start()
        if not user:
            self.run(f"cd '{home}'")

    def read(self):
        for line in self.bash.stdout:
            self.lines.put(line.decode(errors="replace"))
        self.lines.put(None)

    def run(self, command):
        """its exit status, and what it printed, also what earlier jobs have printed meanwhile"""
        self.bash.stdin.write(f"{{ {command}\n}} </dev/null; printf '\\n=typed=%d\\n' $?\n".encode())
        self.bash.stdin.flush()
        text, end = "", time.monotonic() + LONGEST
        while True:
            try:
                line = self.lines.get(timeout=max(0, end - time.monotonic()))
            except queue.Empty:
                return 124, text + f"\n(it did not end within {LONGEST} s)"
            if line is None:
                return 125, text + "\n(the shell has ended)"
            if line.startswith("=typed="):
                return int(line[7:]), text[:-1]
            text += line


def blocks(lines):
    """(number of its first line, heading, notes before it, lines) of each block"""
    heading, notes, block, fence, first = "", [], [], None, 0
    for number, line in enumerate([*lines, "end"], 1):
        if fence is not None:
            if line.strip() == "```":
                if not language:
                    yield first, heading, notes, block
                notes, block, fence = [], [], None
            else:
                block.append(line[fence:])
        elif line.startswith("\t"):
            first = first if block else number
            block.append(line[1:])
        elif not line.strip() and block:
            block.append("")
        else:
            if block:
                yield first, heading, notes, [*"\n".join(block).rstrip("\n").split("\n")]
                notes, block = [], []
            if line.lstrip().startswith("```"):
                fence, first, language = len(line) - len(line.lstrip()), number + 1, line.strip(" `")
            elif line.startswith("#"):
                heading = line.lstrip("# ")
            notes += NOTE.findall(line)


def is_whole(command):
    """whether a shell would run it, and not wait for more; for a here-document it only warns"""
    read = subprocess.run(["bash", "-n", "-c", command], capture_output=True, check=False)
    return not read.returncode and not read.stderr


def commands(block):
    """(host or "", command, what it prints or None) of each command"""
    if not PROMPT.fullmatch(block[0]):
        command = ""
        for line in block:
            command += line
            if is_whole(command) and not line.endswith("\\"):
                if command.strip():
                    yield "", command, None
                command = ""
            else:
                command += "\n"
        if command:
            yield "", command, None
        return
    host, command, printed = "", None, []
    for line in block:
        prompt = PROMPT.fullmatch(line)
        if prompt:
            if command:
                yield host, command, "\n".join(printed) or None
            (host, command), printed = prompt.groups(), []
        elif command.endswith("\\") or "<<" in command and not is_whole(command):
            command += "\n" + line
        elif line:
            printed.append(line)
    yield host, command, "\n".join(printed) or None


def says(text, wanted):
    """whether the text has what is wanted; blanks are as many as there are"""
    parts = [r"\s+".join(map(re.escape, part.split())) for part in re.split("…", wanted)]
    return re.search(r"[\s\S]*?".join(parts), text) is not None


class Typist:
    def __init__(self, page, hosts, user):
        self.page = page
        self.user = user
        self.shells = {name: Shell(pid, user) for name, pid in hosts}
        self.first = hosts[0][0]
        self.words = {}  # that were printed, by those in capitals that stand for them

    def type(self, number, host, command, printed, terminal):
        if host and host not in self.shells:
            sys.exit(f"{self.page}:{number}: there is no host {host}")
        shell = self.shells[host or self.first]
        for word, text in self.words.items():
            command = re.sub(rf"\b{word}\b", text, command)
        print(f"{host or self.first}# {command}", flush=True)
        typed = f"SHELL=/bin/bash script --quiet --return --command {shlex.quote(command)} /dev/null" if terminal else command
        before, _, last = (printed or "").rpartition("\n")
        end = time.monotonic() + PATIENCE
        while True:
            status, text = shell.run(typed)
            if re.fullmatch("[A-Z]+", last):
                good = status == 0 and (says(text, before) if before else len(text.split()) == 1)
                self.words[last] = text.split()[-1] if good else ""
            else:
                good = says(text, printed) if printed else status == 0
            if good or len(self.shells) == 1 and not ASKS.search(command) or time.monotonic() > end:
                break
            time.sleep(0.2)
        print(text, end="" if text.endswith("\n") or not text else "\n", flush=True)
        if not good:
            reason = f"does not print what the page shows:\n{printed}" if printed else f"ended with {status}"
            sys.exit(f"{self.page}:{number}: {command}\n{reason}")
        return text

    def block(self, number, notes, block):
        """whether it was typed"""
        if ("as a user" in notes) != bool(self.user):
            print(f"-- {self.page}:{number}: for {'root' if self.user else 'a user'}")
            return False
        has = os.environ.get("TYPIST_HAS", "").split()
        for note in notes:
            if note.startswith("not typed, ") or note.startswith("needs ") and not set(note.split()[1:]) & set(has):
                print(f"-- {self.page}:{number}: {note}")
                return False
        text = "".join(self.type(number, *command, "at a terminal" in notes) for command in commands(block))
        for note in notes:
            if note.startswith("prints ") and not says(text, note[7:]):
                sys.exit(f"{self.page}:{number}: the block should print {note[7:]}")
        return True


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("-s", "--section", action="append")
    parser.add_argument("-u", "--user")
    parser.add_argument("page")
    parser.add_argument("hosts", nargs="*")
    args = parser.parse_args()
    with open(args.page, encoding="utf-8") as page:
        lines = page.read().split("\n")
    if not args.hosts:
        sys.exit("\n".join(f"{args.page}:{block[0]}: {block[3][0]}" for block in blocks(lines)) or 0)
    typist = Typist(args.page, [host.split("=", 1) for host in args.hosts], args.user)
    typed = [typist.block(number, notes, block) for number, heading, notes, block in blocks(lines)
             if not args.section or heading in args.section]
    print(f"{args.page}: {sum(typed)} of {len(typed)} blocks typed")
    if not any(typed):
        sys.exit("no block was typed")


if __name__ == "__main__":
    main()
