#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""surface OLD_INSTALL NEW_INSTALL RECORDS - list what the old release offered to programs, and the new one does not

Compares installed files, commands and flags, documented words that were strings of the programs, control methods and metrics.
Of the session that surface.bats has recorded with both releases it compares exit statuses, JSON keys with their types, table
columns and doctor's checks.  A loss passes only if corrections.tsv has it, with words that NEWS.md has.
"""
import collections
import json
import pathlib
import re
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
OLD, NEW, RECORDS = map(pathlib.Path, sys.argv[1:])
# Not an interface: heddle-policy(8) quotes kubectl's --force, and a message of that plugin ended with "in force".
COINCIDENCES = {"word of cni/policy": {"force"}, "documented word": {"then"}}
compared = collections.Counter()
losses = []


def read(path):
    return path.read_text(errors="replace")


def compare(kind, before, after):
    compared[kind] += len(before)
    losses.extend(f"{kind}: {item}" for item in sorted(set(before) - set(after)))


def list_files(top):
    paths = (path for path in top.rglob("*") if path.is_symlink() or path.is_file())
    return {str(path.relative_to(top)) for path in paths if "share/doc/" not in str(path.relative_to(top))}


def list_flags(top, program, *words, parent_help=None):
    """The command with its flags, and the same of its subcommands."""
    result = subprocess.run([top / program, *words, "--help"], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=90)
    text, name = result.stdout + result.stderr, " ".join([pathlib.Path(program).name, *words])
    found = {name}
    for line in re.findall(r"^ {2,6}(-\S.*?)(?: {2,}|$)", text, re.M):
        for flag, value in re.findall(r"(?:^|, )(--?[\w?-]+)(\[?=)?", line):
            found.add(f"{name} {flag}{value}")
            if value == "[=":  # the value is optional, so the bare flag works too
                found.add(f"{name} {flag}")
    if text == parent_help:  # netd has one help for all its commands
        return found
    listing = "".join(re.findall(r"Commands:\n((?:  .*\n)+)", text))
    for word in re.findall(r"^  (\S+)", listing, re.M):
        found |= list_flags(top, program, *words, word, parent_help=text)
    return found


def list_programs(top):
    return {path for path in list_files(top) if re.match(r"cni/|usr/s?bin/|usr/lib/netavark/", path) and not (top / path).is_symlink()}


def list_marked_words(pages):
    text = " ".join(map(read, pages)).replace("\\&", "").replace("\\-", "-")
    spans = (bold or code for bold, code in re.findall(r"\\f[BI](.+?)\\f[RP]|`([^`\n]+)`", text))
    return {word for span in spans for word in re.findall(r"[A-Za-z][\w.-]{2,}\w", span)}


def read_stripped(program):
    """Symbols and debug information are no interface, and depend on the compiler's flags."""
    with tempfile.TemporaryDirectory() as directory:
        copy = pathlib.Path(directory, "stripped")
        subprocess.run(["strip", "-o", copy, program], check=True)
        return copy.read_bytes()


def list_strings(top, programs):
    return {word.decode() for program in programs for word in re.findall(rb"[\w.-]+(?=\0)", read_stripped(top / program))}


def compare_words(kind, pages, old_programs, new_programs):
    documented = list_strings(OLD, old_programs) & list_marked_words(pages)
    documented -= COINCIDENCES.get(kind, set())
    # The linker may store a string as the end of a longer one.
    present = "\0".join(list_strings(NEW, new_programs)) + "\0"
    compare(kind, documented, {word for word in documented if word + "\0" in present})


def list_keys(value, path=""):
    yield f"{path or '.'} ({type(value).__name__})"
    if isinstance(value, list):
        for item in value:
            yield from list_keys(item, path + "[]")
    if isinstance(value, dict):
        for key, item in value.items():
            is_data = re.fullmatch(r"[0-9a-f]{12,}|.*\d+\.\d+\.\d+.*", key)
            yield from list_keys(item, f"{path}.{'*' if is_data else key}")
        if {"check", "finding"} <= value.keys():
            yield f"a finding of the check {value['check']}"


def describe_output(text):
    found, rest = set(), text.strip()
    while rest[:1] in ("{", "["):
        try:
            value, end = json.JSONDecoder().raw_decode(rest)
        except ValueError:
            break
        found |= set(list_keys(value))
        rest = rest[end:].lstrip()
    heading = text.partition("\n")[0]
    if re.fullmatch(r"[A-Z][A-Z ]+", heading):
        found |= {f"column {n}: {name}" for n, name in enumerate(re.split(r"  +", heading.strip()), 1)}
    if text.startswith("docker "):
        found.add("prints " + " ".join(text.split()[:3]))
    return found


def compare_session():
    for path in sorted((RECORDS / "old").glob("[0-9][0-9][0-9]")):
        command, status, output = read(path).split("\n", 2)
        _, new_status, new_output = read(RECORDS / "new" / path.name).split("\n", 2)
        before = describe_output(output)
        missing = before - describe_output(new_output)
        compared.update({"command": 1, "key or column": len(before)})
        if status != new_status:
            losses.append(f"exit status: {command[:100]}: {status}, now {new_status}")
        elif missing:
            losses.append(f"output: {command[:100]}: " + "; ".join(sorted(missing)))


def find_correction(loss):
    """Its words in the upgrade notes, or None."""
    notes = read(HERE.parents[2] / "NEWS.md")
    rows = (line.split("\t") for line in read(HERE / "corrections.tsv").splitlines() if not line.startswith("#"))
    return next((words for pattern, words in rows if re.fullmatch(pattern, loss) and words in notes), None)


def main():
    compare("file", list_files(OLD), list_files(NEW))
    for command in ["usr/bin/heddle"], ["usr/sbin/netd"], ["cni/dhcp", "daemon"]:
        compare("command or flag", list_flags(OLD, *command), list_flags(NEW, *command))
    for program in sorted(list_programs(OLD) & list_programs(NEW)):
        pages = [page for page in OLD.glob(f"usr/share/man/man8/heddle-{pathlib.Path(program).name}.8") if not page.is_symlink()]
        compare_words(f"word of {program}", pages, [program], [program])
    pages = [*OLD.glob("usr/share/man/*/*"), *OLD.glob("usr/share/doc/heddle/**/control.md")]
    compare_words("documented word", pages, list_programs(OLD), list_programs(NEW))
    compare("method", *(read(RECORDS / f"{side}.methods").split() for side in ("old", "new")))
    metric = re.compile(r"^(?:# TYPE )?(heddle\S+(?: [a-z]+$)?)", re.M)
    compare("metric", *(metric.findall(read(RECORDS / f"{side}.metrics")) for side in ("old", "new")))
    compare_session()
    if min(compared["method"], compared["metric"]) < 10:
        sys.exit("the old netd did not answer")

    unlisted = [loss for loss in losses if not find_correction(loss)]
    for loss in losses:
        print("LOST" if loss in unlisted else "in the upgrade notes:", loss)
    print(f"{sum(compared.values())} items compared, {len(losses) - len(unlisted)} listed corrections, {len(unlisted)} losses")
    return bool(unlisted)


sys.exit(main())
