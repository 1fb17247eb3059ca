#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""ask - call netd's control socket, whatever its release

	ask.py METHOD [PARAMS [METHOD PARAMS]…]	print the answers of one connection; exit with the last error's code
	ask.py --methods-of PROGRAM		print those strings of the program that the running netd accepts as methods
"""
import json
import re
import socket
import sys

NO_SUCH_METHOD = 4


def connect(timeout):
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(timeout)
    connection.connect("/run/heddle/netd.sock")
    return connection.makefile("rw")


def call(stream, method, params):
    print(json.dumps({"id": 1, "method": method, "params": params}), file=stream, flush=True)
    return json.loads(stream.readline())


def is_method(word):
    try:
        # The invalid parameters keep a method from doing anything.
        return call(connect(5), word, {"name": 7, "token": 7}).get("error", {}).get("code") != NO_SUCH_METHOD
    except TimeoutError:
        return True


def main(args):
    if args[0] == "--methods-of":
        with open(args[1], "rb") as program:
            words = {word.decode() for word in re.findall(rb"(?<=\0)([a-z]+\.[a-z]+|status|leave)(?=\0)", program.read())}
        print("\n".join(filter(is_method, sorted(words))))
        return 0
    stream, status = connect(30), 0
    for method, params in zip(args[::2], args[1::2] + ["{}"]):
        answer = call(stream, method, json.loads(params))
        print(json.dumps(answer))
        status = answer.get("error", {}).get("code", status)
    return min(status, 124)


sys.exit(main(sys.argv[1:]))
