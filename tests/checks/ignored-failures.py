#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""ignored-failures FILE... - print each `A && B` in a bats test where a failure of A would not fail the test

Bash's errexit ignores a command before &&.  The list's status then matters only as a condition, before ||, or at the end of
the test.  Two forms are allowed anywhere: B leaves a loop or the test, so that A is a condition; or B is an assert_… function,
and A only captures the result that it checks.  shfmt parses the files; those that do not end in .bats are left out.
"""
import json
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

Node = dict[str, Any]

SUBSCRIPT = re.compile(rb"\w\[[\w$ ]+\]")
JUMP = re.compile(rb"(break|continue|return|skip|fail)\b")
CHECK_OF_CAPTURED_RESULT = re.compile(rb"assert_(ok|error)\b")


def list_unchecked_statements(statements: list[Node], is_last_checked: bool) -> Iterator[Node]:
    """The statements, also of nested blocks, whose status only errexit sees."""
    for statement in statements:
        is_checked = is_last_checked and statement is statements[-1]
        command = statement.get("Cmd") or {}
        if statement.get("Background") or statement.get("Negated"):
            continue
        if not is_checked:
            yield statement
        match command.get("Type"):
            case "Block":
                yield from list_unchecked_statements(command["Stmts"], is_checked)
            case "Subshell":
                yield from list_unchecked_statements(command["Stmts"], True)
            case "ForClause" | "WhileClause":
                yield from list_unchecked_statements(command["Do"], False)
            case "BinaryCmd" if command["Y"].get("Cmd", {}).get("Type") != "BinaryCmd":
                yield from list_unchecked_statements([command["Y"]], is_checked)
            case "CaseClause":
                for item in command["Items"]:
                    yield from list_unchecked_statements(item.get("Stmts") or [], is_checked)
            case "IfClause":
                while command:
                    yield from list_unchecked_statements(command["Then"], is_checked)
                    command = command.get("Else")


def ignores_failure(statement: Node, source: bytes) -> bool:
    command = statement.get("Cmd") or {}
    if command.get("Type") != "BinaryCmd" or not source.startswith(b"&&", command["OpPos"]["Offset"]):
        return False
    right = command["Y"]["Pos"]["Offset"]
    if CHECK_OF_CAPTURED_RESULT.match(source, right):
        return ignores_failure(command["X"], source)
    return not JUMP.match(source, right)


def list_complaints(path: pathlib.Path) -> list[str]:
    # shfmt reads a subscript as arithmetic, which a key with a space is not.
    source = SUBSCRIPT.sub(lambda subscript: subscript[0].replace(b" ", b"_"), path.read_bytes())
    parsed = subprocess.run(["shfmt", "--language-dialect", "bats", "--to-json"], input=source, capture_output=True, check=False)
    if parsed.returncode != 0:
        return [f"{path}: shfmt cannot parse it: {parsed.stderr.decode().strip()}"]
    commands = [statement.get("Cmd") or {} for statement in json.loads(parsed.stdout)["Stmts"]]
    return [
        f"{path}:{statement['Pos']['Line']}: bats ignores a failure before &&: write two statements, or use if"
        for command in commands
        if command.get("Type") in ("TestDecl", "FuncDecl")
        for statement in list_unchecked_statements([command["Body"]], True)
        if ignores_failure(statement, source)
    ]


def main() -> bool:
    complaints = [line for name in sys.argv[1:] if name.endswith(".bats") for line in list_complaints(pathlib.Path(name))]
    for line in complaints:
        print(line)
    return bool(complaints)


sys.exit(main())
