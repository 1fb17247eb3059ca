# SPDX-License-Identifier: GPL-2.0-or-later
"""reduction - find a smallest row that still fails a check"""
from factors import DEFAULT, why_unsupported


def reduce(row, fails):
    """Resets factors to their defaults while fails(row) holds: first in groups, then one by one until none can be reset."""
    passing = []

    def reset_groups(row, size):
        names = [name for name in reversed(row) if row[name] != DEFAULT[name]]
        for start in range(0, len(names), size):
            smaller = row | {name: DEFAULT[name] for name in names[start:start + size]}
            if why_unsupported(smaller) or smaller in passing:
                continue
            if fails(smaller):
                row = smaller
            else:
                passing.append(smaller)
        return row

    row = reset_groups(reset_groups(row, 6), 2)
    while (smaller := reset_groups(row, 1)) != row:
        row = smaller
    return row
