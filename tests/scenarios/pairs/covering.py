# SPDX-License-Identifier: GPL-2.0-or-later
"""covering - a covering array: few rows that together have every pair of values of two factors

The search is greedy.  Each row begins with a pair that no row has yet, and then changes one factor at a time while that covers more
pairs.  Pairs with OFF are not sought: a feature without another one is what its own tests check.
"""
import itertools
import random

from factors import DEFAULT, MASKS, OFF, VALUES, contains, why_unsupported

# A pair may be supported only with other values of these factors than the defaults.
ENABLERS = ("engine", "kind", "second", "ingress")


def pairs_of(row):
    """Returns the pairs that the row covers."""
    settings = sorted(setting for setting in row.items() if setting[1] != OFF)
    masks = MASKS.intersection(settings)
    pairs = itertools.combinations(settings, 2)
    return {pair for pair in pairs if masks.issubset(pair)} if masks else set(pairs)


def generate(seed, engines, avoided):
    """Returns rows for these engines that contain none of the avoided combinations.  They depend only on the arguments."""
    rng = random.Random(seed)
    values = VALUES | {"engine": tuple(engines), "beside": tuple(value for value in VALUES["beside"] if value in (OFF, *engines))}
    settings = sorted((name, value) for name in values for value in values[name] if value != OFF)
    pairs = [pair for pair in itertools.combinations(settings, 2) if pair[0][0] != pair[1][0]]
    uncovered, rows = set(pairs), []

    def is_usable(row, pair):
        return (all(mask in pair for mask in MASKS & row.items()) and not why_unsupported(row)
                and not any(contains(row, combination) for combination in avoided))

    def extend(row, pair):
        names = [name for name in values if name not in dict(pair)]
        for name in rng.sample(names, len(names)) * 2:
            others = [row | {name: value} for value in rng.sample(values[name], len(values[name])) if value != row[name]]
            if usable := [other for other in others if is_usable(other, pair)]:
                row = max([row, *usable], key=lambda candidate: len(pairs_of(candidate) & uncovered))
        return row

    rng.shuffle(pairs)
    for pair in pairs:
        if pair not in uncovered:
            continue
        starts = [DEFAULT | dict(zip(ENABLERS, choice)) | dict(pair) for choice in itertools.product(*map(values.get, ENABLERS))]
        if starts := [row for row in starts if is_usable(row, pair)]:
            rows.append(extend(rng.choice(starts), pair))
            uncovered -= pairs_of(rows[-1])
    return rows
