#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""examples.py - find the conflists that a user can copy from conf-examples, docs and man

	examples.py SOURCES DIRECTORY

Copies each one verbatim to DIRECTORY/PATH/NUMBER, where PATH is its file in SOURCES, and NUMBER counts that file's conflists from 1.
Fails if one is not valid JSON.
"""
import json
import pathlib
import re
import sys


def enclosing_object(text, position):
    """Returns the text of the innermost JSON object around the position, or None."""
    start = position
    while (start := text.rfind("{", 0, start)) >= 0:
        try:
            end = json.JSONDecoder().raw_decode(text, start)[1]
        except ValueError:
            continue
        if end > position:
            return text[start:end]
    return None


def main(sources, directory):
    for path in (p for top in ("conf-examples", "docs", "man") for p in (sources / top).rglob("*") if p.is_file()):
        text = path.read_text(encoding="utf-8", errors="replace")
        copies = directory / path.relative_to(sources)
        for number, key in enumerate(re.finditer(r'"plugins"\s*:', text), 1):
            conflist = enclosing_object(text, key.start())
            if not conflist:
                sys.exit(f"{path}: conflist {number} is not valid JSON")
            copies.mkdir(parents=True, exist_ok=True)
            (copies / str(number)).write_text(conflist + "\n", encoding="utf-8")


main(*map(pathlib.Path, sys.argv[1:]))
