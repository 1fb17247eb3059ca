# SPDX-License-Identifier: GPL-2.0-or-later
"""shell - run commands in the bed, and on one of its hosts"""
import pathlib
import subprocess

BED = pathlib.Path(__file__).with_name("bed.bash")
COMMAND_TIMEOUT_S = 300


def run_on(host: str, *words: str) -> subprocess.CompletedProcess:
    """The host called "host" has this process's namespaces."""
    if host != "host":
        words = ("nsenter", "--target", pathlib.Path(f"/run/{host}.pid").read_text().strip(), "--mount", "--net", "--", *words)
    return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=COMMAND_TIMEOUT_S)


def in_bed(script: str) -> list[str]:
    """Returns the command that runs the script with the functions of bed.bash."""
    return ["bash", "-ec", f'. "$0"; {script}', str(BED)]


def run_in_bed(script: str, host: str = "host") -> None:
    result = run_on(host, *in_bed(script))
    if result.returncode:
        raise RuntimeError(f"{script}: {result.stderr}")
