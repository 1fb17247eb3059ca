# SPDX-License-Identifier: GPL-2.0-or-later
"""news - read lists of intended differences from the last release, whose lines must quote NEWS.md"""
import pathlib
import re


def read_upgrade_steps(path: pathlib.Path) -> str:
    """Returns that section of the news, which is empty if the release has no steps."""
    section = re.search(r"^### Upgrade steps\n(.*?)(?=^#{1,3} |\Z)", path.read_text(), re.MULTILINE | re.DOTALL)
    return section[1] if section else ""


def read_announced(path: pathlib.Path, news: str) -> list[tuple[str, str]]:
    """Returns the set-up and the difference of each line.  Raises ValueError if one is malformed, or quotes words that are not in the news."""
    entries = []
    news = " ".join(news.split())
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        fields = line.split("\t")
        if len(fields) != 3 or not fields[2].strip():
            raise ValueError(f"{path}:{number}: expected a set-up, a difference and words of NEWS.md, separated by tabs")
        set_up, pattern, words = fields
        if words not in news:
            raise ValueError(f'{path}:{number}: NEWS.md does not say "{words}": add the entry there, or delete this line')
        entries.append((set_up, pattern))
    return entries
