#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""users - a packet to heddle-users, as a program of anybody's may send it

	users.py TEXT [PATH...]		with a descriptor of each PATH; prints the answer
	users.py --silent N TEXT	the same while N connections of this user say nothing
	users.py --silent N		N such connections, until it is ended; prints its number

TEXT is taken as it is.  "C*N" stands for N times the character C, and b'…' for bytes, as in Python.
"""
import ast
import os
import signal
import socket
import sys

SOCKET = "/var/lib/heddle/users.sock"


def connect():
    s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    s.settimeout(120)
    s.connect(SOCKET)
    return s


def packet(text):
    if text.startswith("b'"):
        return ast.literal_eval(text)
    if text[1:2] == "*":
        return text[0].encode() * int(text[2:])
    return text.encode()


def main(arguments):
    held = []
    if arguments[0] == "--silent":
        held = [connect() for _ in range(int(arguments[1]))]
        arguments = arguments[2:]
    if not arguments:
        print(os.getpid(), flush=True)
        os.close(1)
        signal.pause()
    text = packet(arguments[0])
    fds = [os.open(path, os.O_RDONLY) for path in arguments[1:]]
    s = connect()
    try:
        socket.send_fds(s, [text], fds)
    except BrokenPipeError:  # it is answered already
        pass
    try:
        answer = s.recv(1 << 20)
    except ConnectionResetError:  # … and was not read; the answer is next
        answer = s.recv(1 << 20)
        if answer.startswith(b'{"result"'):
            sys.exit("it is answered, and was not read")
    print(answer.decode())
    for silent in held:
        silent.close()
    return 0 if answer.startswith(b'{"result"') else 1


sys.exit(main(sys.argv[1:]))
