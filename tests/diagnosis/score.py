# SPDX-License-Identifier: GPL-2.0-or-later
"""score - judge the records of trial.py, and print the disagreements and the table"""
import re
from collections.abc import Iterator

from obstacles import OBSTACLES
from trial import Record

CLAIM = "`why` makes no false claim"
VERDICT = "`why` gives the right verdict, not counting UDP to another machine"
CURE = "its commands fix the connection"
FINDING = "doctor names a fault that it looks for and that breaks a connection"
SILENCE = "doctor is silent on a healthy host"
GOALS = {CLAIM: 99.5, VERDICT: 95, CURE: 95, FINDING: 97, SILENCE: 100}  # in percent


def describe_answer(answer: Record) -> str:
    return f"status {answer['status']}: {answer['cause']} [{answer['fix']}]"


def judge(host: Record) -> Iterator[tuple[str, bool, str]]:
    """Yields each observation's row, whether it is right, and a description."""
    for answer in host["answers"]:
        right = 0 if answer["works"] else 1
        text = f"{answer['question']} {'works' if answer['works'] else 'fails'}, but why has {describe_answer(answer)}"
        yield CLAIM, answer["status"] in (right, 2), text
        if not answer["is_remote_udp"]:
            yield VERDICT, answer["status"] == right, text
    for cure in host["cures"]:
        yield CURE, cure["is_cured"], f"{cure['question']} still fails after {cure['steps']}, with {describe_answer(cure['last'])}"

    before, after = host["doctor_before"], host.get("doctor_after")
    alarms = [finding["finding"] for finding in before["findings"] if finding["severity"] != "note"]
    yield SILENCE, before["status"] == 0 and not alarms, f"doctor has status {before['status']} before any obstacle: {alarms}"
    if after:
        new = [f"{finding['finding']} [{finding['fix']}]" for finding in after["findings"] if finding not in before["findings"]]
        pattern = "|".join(filter(None, (OBSTACLES[name].finding for name in host["obstacles"])))
        yield FINDING, any(re.search(pattern, text) for text in new), f"{after['broken'][:4]} broke, but doctor's new findings are {new}"


def print_disagreements(host: Record) -> None:
    circumstances = host["obstacles"] + (["repaired"] if host["is_repaired"] else [])
    for text in dict.fromkeys(text for _, is_right, text in judge(host) if not is_right):
        print(f"seed {host['seed']} ({', '.join(circumstances)}): {text}")


def format_share(results: list[bool]) -> str:
    return f"{sum(results)} of {len(results)}" + (f" ({sum(results) / len(results) * 100:.1f} %)" if results else "")


def print_table(hosts: list[Record]) -> bool:
    """Returns whether all goals are met."""
    observations = [observation for host in hosts for observation in judge(host)]
    meets_all = True
    print(f"\n| {len(hosts)} hosts | result | goal |\n|---|--:|--:|")
    for title, goal in GOALS.items():
        results = [is_right for row, is_right, _ in observations if row == title]
        is_met = 100 * sum(results) >= goal * len(results)
        meets_all &= is_met
        print(f"| {title} | {format_share(results)} | {goal} %{'' if is_met else ', missed'} |")
    answers = [answer for host in hosts for answer in host["answers"]]
    print(f"| failures without a runnable command | {format_share([not answer['is_runnable'] for answer in answers if not answer['works']])} | |")
    print(f"| verdicts that changed on repetition | {format_share([answer['status'] != answer['last_status'] for answer in answers])} | |")
    return meets_all
