# SPDX-License-Identifier: GPL-2.0-or-later
"""covers - read which files each end-to-end test file is a main test of

A bats file names them in lines of the form `# covers: GLOB...`.  A glob starts at the top of the tree, which must be the current
directory.  `*` matches within one path component, and `{a,b}` is either word.
"""
import pathlib
import re


def expand_braces(glob: str) -> list[str]:
    braces = re.search(r"\{([^{}]*)\}", glob)
    if not braces:
        return [glob]
    return [each for word in braces[1].split(",") for each in expand_braces(glob[:braces.start()] + word + glob[braces.end():])]


def any_matches(globs: list[str], paths: list[str]) -> bool:
    """The globs have no braces.  The files need not exist: deleting one is a change, too."""
    pattern = re.compile("|".join(re.escape(glob).replace(r"\*", "[^/]*") for glob in globs))
    return any(map(pattern.fullmatch, paths))


def read_globs() -> dict[str, list[str]]:
    """The globs, without braces, by the path of each test file."""
    found = {}
    for test in sorted(pathlib.Path("tests/e2e").glob("*/*.bats")):
        words = " ".join(re.findall(r"^# covers:(.*)", test.read_text(), re.M)).split()
        found[str(test)] = [glob for word in words for glob in expand_braces(word)]
    return found
