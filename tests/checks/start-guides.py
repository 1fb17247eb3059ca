#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""start-guides - check that the release check types every block of docs/start

    tests/checks/start-guides.py [TREE]

Prints each guide that no test types whole, and each block that the typist would leave out, unless EXCEPTIONS has it.
"""
import os
import pathlib
import re
import sys

os.chdir(sys.argv[1] if sys.argv[1:] else pathlib.Path(__file__).resolve().parents[2])
sys.dont_write_bytecode = True
sys.path.insert(0, "tests/system/docs")
import typist  # noqa: E402

START_TEST = "tests/system/docs/start.bats"
OTHER_TESTS = {
    "kubernetes.md": "tests/system/kubernetes/1-reachability.bats",
    "swarm.md": "tests/e2e/engines/swarm-guide.bats",
}
# By guide and first line: why the guide's test leaves the block out.
EXCEPTIONS = {
    ("kubernetes.md", "apt update && apt install make && make image"): "the test's script builds and imports the image",
    ("kubernetes.md", "node# cat >/etc/containerd/config.toml <<END"): "start.bats types it, on a host with systemd",
    ("kubernetes.md", "node# echo br_netfilter >/etc/modules-load.d/kubernetes.conf && modprobe br_netfilter"): "it changes the machine's kernel",
    ("kubernetes.md", "first# kubeadm init --pod-network-cidr=10.244.0.0/16"): "Debian has no kubeadm",
    ("swarm.md", "- alert: ServiceDown"): "a rule for Prometheus; the test checks its metric",
}


def has_test(guide: pathlib.Path) -> bool:
    if guide.name in OTHER_TESTS:
        return str(guide) in pathlib.Path(OTHER_TESTS[guide.name]).read_text()
    return f"type_guide {guide.name}\n" in pathlib.Path(START_TEST).read_text()


def is_left_out(guide: pathlib.Path, note: str) -> bool:
    if note == "needs packages":
        return guide.name in OTHER_TESTS
    return note.startswith(("not typed", "needs ", "as a user"))


def list_untyped_blocks(guide: pathlib.Path) -> list[tuple[int, str]]:
    """Return the number and text of each one's first line."""
    lines = guide.read_text().split("\n")
    untyped = [(number, block[0]) for number, _, notes, block in typist.blocks(lines) if any(is_left_out(guide, note) for note in notes)]
    # The typist sees no block in a fence with a language.
    return untyped + [(index + 2, lines[index + 1].strip()) for index, line in enumerate(lines) if re.match(r"\s*```\s*\w", line)]


def list_findings() -> list[str]:
    findings, unused = [], set(EXCEPTIONS)
    for guide in sorted(pathlib.Path("docs/start").glob("*.md")):
        if not has_test(guide):
            findings.append(f"{guide}: no test types this guide: add one with `type_guide {guide.name}` to {START_TEST}")
        for number, line in list_untyped_blocks(guide):
            if (guide.name, line) not in unused:
                findings.append(f"{guide}:{number}: no test types this block: write it as commands, without a language or a condition")
            unused.discard((guide.name, line))
    return findings + [f"tests/checks/start-guides.py: delete the exception for `{line}` in {name}" for name, line in sorted(unused)]


if found := list_findings():
    sys.exit("\n".join(found))
