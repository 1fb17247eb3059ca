#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""summary FILE - print the functions that never ran, and each folder's share of lines that ran, from a tracefile of lcov"""
import collections
import pathlib
import sys

TOP = pathlib.Path(__file__).resolve().parents[3]


def main() -> None:
    lines: collections.Counter[str] = collections.Counter()
    lines_run: collections.Counter[str] = collections.Counter()
    print("Functions that never ran:")
    for record in pathlib.Path(sys.argv[1]).read_text().split("end_of_record\n")[:-1]:
        fields = [line.split(":", 1) for line in record.splitlines()]
        source = pathlib.Path(dict(fields)["SF"]).resolve()
        if source.suffix != ".c":
            continue
        source = source.relative_to(TOP)
        for folder in ("/".join(source.parent.parts[:2]), "total"):
            lines[folder] += int(dict(fields)["LF"])
            lines_run[folder] += int(dict(fields)["LH"])
        for key, value in fields:
            if key == "FNDA" and value.startswith("0,"):
                # A static function's name begins with that of its file.
                print(f"{source}: {value[2:].split(':')[-1]}")
    print(f"\n{'folder':<24}{'lines':>8}{'run':>8}")
    for folder in sorted(+lines, key=lambda name: (name == "total", name)):
        print(f"{folder:<24}{lines[folder]:>8}{lines_run[folder] / lines[folder]:>8.1%}")


main()
