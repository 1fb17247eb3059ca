#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""cause-arguments [TREE] - check that doctor and why pass an argument for each placeholder of a message

The rows of host/why/*causes.inc refer to their arguments as {1} to {9}, which the compiler cannot check.  Prints each call
that passes fewer than its text needs.  A call that chooses among several causes must suit the one that needs most.
Calls that take their cause or text from a variable are not checked.
"""
import pathlib
import re
import sys
from collections.abc import Iterator

TOP = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else pathlib.Path(__file__).resolve().parents[2])
# For each macro, the position of its cause or text, after which the arguments follow.
TEXT_POSITION = {"doctor_report": 1, "doctor_report_as": 2, "doctor_report_with_fix": 2, "why_blame": 1, "why_blame_as": 2, "fix_format": 0}
TOKEN = re.compile(r"""/\*.*?\*/|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[(){},]""", re.S)


def split_arguments(source: str, start: int) -> list[str]:
    """The arguments of the call whose opening parenthesis is before source[start]."""
    arguments, depth = [], 0
    for token in TOKEN.finditer(source, start):
        if depth == 0 and token[0] in (",", ")"):
            arguments.append(source[start : token.start()].strip())
            start = token.end()
        depth += (token[0] in ("(", "{")) - (token[0] in (")", "}"))
        if depth < 0:
            break
    return arguments


def highest_placeholder(text: str) -> int:
    return max(map(int, re.findall(r"\{=?([1-9])\}", text)), default=0)


def read_rows() -> dict[str, int]:
    """The number of arguments that each cause needs."""
    tables = "".join(path.read_text() for path in sorted(TOP.glob("host/why/*causes.inc")))
    rows = [split_arguments(tables, row.end()) for row in re.finditer(r"^(?:CAUSE|WARN|NOTE)\(", tables, re.M)]
    return {f"CAUSE_{name}": highest_placeholder("".join(texts)) for name, *texts in rows}


def list_complaints(path: pathlib.Path, rows: dict[str, int]) -> Iterator[str]:
    source = path.read_text()
    for call in re.finditer(rf"\b({'|'.join(TEXT_POSITION)})\((?!\))", source):
        text, *arguments = split_arguments(source, call.end())[TEXT_POSITION[call[1]] :]
        needed = [rows[word] for word in re.findall(r"\w+", text) if word in rows]
        if text.endswith('"'):
            needed.append(highest_placeholder(text))
        if needed and max(needed) > len(arguments):
            line = source.count("\n", 0, call.start()) + 1
            yield f"{path.relative_to(TOP)}:{line}: the text needs {max(needed)} arguments, but {call[1]}() passes {len(arguments)}"


def main() -> bool:
    rows = read_rows()
    paths = [path for folder in ("cli", "drivers", "host", "libexec") for path in sorted(TOP.glob(f"{folder}/**/*.c"))]
    complaints = [line for path in paths for line in list_complaints(path, rows)]
    for line in complaints:
        print(line)
    return bool(complaints)


sys.exit(main())
