#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""stamp - the date, release, kernel and load that a page of results names

Shell scripts run this file, which prints the stamp.
"""
import os
import pathlib
import subprocess
import time

# Read on import, before the benchmark adds its own.
LOAD_AT_START = os.getloadavg()[0]


def stamp() -> str:
    """Returns a phrase that follows the name of the command."""
    script = pathlib.Path(__file__).resolve().parents[2] / "release/version"
    version = subprocess.run([script], check=True, capture_output=True, text=True).stdout.strip()
    br_netfilter = "loaded" if os.path.isdir("/proc/sys/net/bridge") else "not loaded"
    return (f"{time.strftime('%Y-%m-%d')}, heddle {version}, Linux {os.uname().release}, br_netfilter {br_netfilter}, "
            f"{os.cpu_count()} CPUs, load {LOAD_AT_START:.1f} at the start")


if __name__ == "__main__":
    print(stamp())
