# SPDX-License-Identifier: GPL-2.0-or-later
"""score - judge the records of the trials, and print the disagreements and the table"""
import re
from collections.abc import Callable, Iterator
from typing import NamedTuple

from cluster_obstacles import OBSERVATIONS
from obstacles import OBSTACLES
from trial import Record

CLAIM = "`why` makes no false claim"
VERDICT = "`why` gives the right verdict, not counting UDP to another machine"
CAUSE = "`why` names a true cause of a failure, if need be on the second host"
CURE = "its commands fix the connection"
REACHED = "a real client connects once its commands have run"
LASTS = "those commands outlast a restart and a reload, unless `why` says otherwise"
KEPT = "if it says otherwise, they last as long as it says"
HARMLESS = "its advice cuts no connection unannounced"
NARROW = "its advice opens no more than it says"
FINDING = "doctor names a fault that it looks for and that breaks a connection"
SILENCE = "doctor is silent on a healthy host"
NO_COMMAND = "failures without a runnable command"
SAYS_END = "working fixes that `why` calls temporary"
CHANGED = "verdicts that changed on repetition"
SECOND = "failures for which `why` gives a question for another host"

# An observation's row, whether it counts for the row, and what to print if it does not.
Observation = tuple[str, bool, str]


def describe_answer(answer: Record) -> str:
    text = f"status {answer['status']}: {answer['id'] or ''} {answer['cause']} [{answer['fix']}]"
    return text + (f", and there {describe_answer(answer['second'])}" if "second" in answer else "")


def judge_advice(record: Record) -> Iterator[Observation]:
    for advice in record["advice"]:
        for row, key, verb in (HARMLESS, "lost", "cuts"), (NARROW, "opened", "opens"):
            yield row, not advice[key], f"for {advice['question']}, {advice['text']!r} {verb} {len(advice[key])}, such as {advice[key][:3]}"
    for cure in record.get("lasting", ()):
        text = f"{cure['question']} does not outlast a reload and the restart of {cure['restarted']}, after {cure['steps']}"
        yield KEPT if cure["says_end"] else LASTS, cure["lasts"], text
        yield SAYS_END, cure["says_end"], ""
    if "opened_later" in record:
        yield NARROW, not record["opened_later"], f"the restarts and the reload open {record['opened_later'][:3]}"


def judge_host(host: Record) -> Iterator[Observation]:
    for answer in host["answers"]:
        right = 0 if answer["works"] else 1
        text = f"{answer['question']} {'works' if answer['works'] else 'fails'}, but why has {describe_answer(answer)}"
        yield CLAIM, answer["status"] in (right, 2), text
        if not answer["is_remote_udp"]:
            yield VERDICT, answer["status"] == right, text
        if not answer["works"]:
            yield NO_COMMAND, not answer["is_runnable"], ""
        yield CHANGED, answer["status"] != answer["last_status"], ""
    for cure in host["cures"]:
        yield CURE, cure["is_cured"], f"{cure['question']} still fails after {cure['steps']}, with {cure['last']!r}"
    yield from judge_advice(host)

    before, after = host["doctor_before"], host.get("doctor_after")
    alarms = [finding["finding"] for finding in before["findings"] if finding["severity"] != "note"]
    yield SILENCE, before["status"] == 0 and not alarms, f"doctor has status {before['status']} before any obstacle: {alarms}"
    if after:
        new = [f"{finding['finding']} [{finding['fix']}]" for finding in after["findings"] if finding not in before["findings"]]
        pattern = "|".join(filter(None, (OBSTACLES[name].finding for name in host["obstacles"])))
        yield FINDING, any(re.search(pattern, text) for text in new), f"{after['broken'][:4]} broke, but doctor's new findings are {new}"


def find_false_claim(answer: Record) -> str:
    """Returns what is false about an answer across hosts, or about the second one that it leads to."""
    answering = set(answer["answering"])
    second = answer.get("second")
    if any(one["status"] is None for one in filter(None, (answer, second))):
        return "the command fails"
    # For UDP, status 0 with a question for another host says only that the datagram has reached that host.
    if answer["status"] == 0 and not (second and second["status"]):
        if not answering:
            return "nobody answers"
        return "" if answering.issuperset(answer["claimed"] or ()) else f"it speaks of {answer['claimed']}, and {sorted(answering)} answer"
    claims_failure = answer["status"] == 1 or second and second["status"] == 1
    if claims_failure and answer["works"]:
        return "it works"
    if claims_failure and answer["named"] and answering.issuperset(answer["named"]):
        return f"it blames {answer['named']}, and {sorted(answering)} answer"
    for one in filter(None, (answer, second)):
        if one["status"] == 0 and answer["status"] == 1:
            return "the second answer denies the failure"
        if one["status"] == 1 and one["id"] not in OBSERVATIONS.union(answer["true_causes"]):
            return f"the true causes are {answer['true_causes']}"
    return ""


def judge_cluster(cluster: Record) -> Iterator[Observation]:
    for answer in cluster["answers"]:
        false_claim, last = find_false_claim(answer), answer.get("second", answer)
        yield CLAIM, not false_claim, f"{answer['question']} has {describe_answer(answer)}, but {false_claim}"
        # If only some tasks fail, "It connects" is true of the others.
        if not answer["works"] and not (last["status"] == 0 and answer["answering"]):
            yield CAUSE, not false_claim and last["status"] == 1 and last["id"] in answer["true_causes"], ""
            yield SECOND, "second" in answer, ""
    # A rule is for one task, so one task's answer is enough.  New advice means that another obstacle or task remains.
    for cure in cluster["cures"]:
        if cure["is_answered"] or not cure["has_more_advice"]:
            yield REACHED, cure["is_answered"], f"{cure['question']} still fails after {cure['steps']}, with {cure['last']!r}"
    yield from judge_advice(cluster)


class Scoring(NamedTuple):
    subjects: str
    judge: Callable[[Record], Iterator[Observation]]
    goals: dict[str, float | None]  # the rows, with their goals in percent


ADVICE_GOALS = {LASTS: 95, KEPT: 95, HARMLESS: 100, NARROW: 100}
HOSTS = Scoring("hosts", judge_host,
                {CLAIM: 99.5, VERDICT: 95, CURE: 95, **ADVICE_GOALS, FINDING: 97, SILENCE: 100, SAYS_END: None, NO_COMMAND: None, CHANGED: None})
CLUSTERS = Scoring("clusters", judge_cluster, {CLAIM: 99, REACHED: 95, **ADVICE_GOALS, SAYS_END: None, CAUSE: None, SECOND: None})


def print_disagreements(scoring: Scoring, record: Record) -> None:
    circumstances = record["obstacles"] + (["repaired"] if record.get("is_repaired") else [])
    for text in dict.fromkeys(text for _, is_right, text in scoring.judge(record) if text and not is_right):
        print(f"seed {record['seed']} ({', '.join(circumstances)}): {text}")


def format_share(results: list[bool]) -> str:
    return f"{sum(results)} of {len(results)}" + (f" ({sum(results) / len(results) * 100:.1f} %)" if results else "")


def print_table(scoring: Scoring, records: list[Record]) -> bool:
    """Returns whether all goals are met."""
    observations = [observation for record in records for observation in scoring.judge(record)]
    meets_all = True
    print(f"\n| {len(records)} {scoring.subjects} | result | goal |\n|---|--:|--:|")
    for title, goal in scoring.goals.items():
        results = [is_right for row, is_right, _ in observations if row == title]
        is_met = not goal or 100 * sum(results) >= goal * len(results)
        meets_all &= is_met
        print(f"| {title} | {format_share(results)} |" + (f" {goal} %{'' if is_met else ', missed'} |" if goal else " |"))
    return meets_all
