# SPDX-License-Identifier: GPL-2.0-or-later
"""stamp - the release that a page of results names"""
import pathlib
import subprocess


def release() -> str:
    """Returns "heddle" and the version of these sources."""
    script = pathlib.Path(__file__).resolve().parents[2] / "release/version"
    return "heddle " + subprocess.run([script], check=True, capture_output=True, text=True).stdout.strip()
