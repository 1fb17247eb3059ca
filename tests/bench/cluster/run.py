#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""netd beside Serf on many hosts of one machine, in turn.

run.py BUILD HOSTS ROUNDS [MINUTES]	prints a table; progress goes to stderr

No round begins that would probably end after MINUTES.

A round of one of them: all join through the first host at once, rest, lose one process after the other, are cut in two
halves, stand still in turn, and lose packets.  Beside each figure stands how busy the CPUs were: a busy machine makes
both slower, and what others do with it shows.
"""
import collections
import os
import statistics
import sys
import time

from agents import Netd, Serf, now
from hosts import Underlay, busy_s

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from stamp import stamp  # noqa: E402

REST_S = float(os.environ.get("REST_S", 60))
CUT_S = 60
LOSS_S, LOSS_PERCENT = 60, 20
KILLS, STOPS, STOP_S = 3, 10, 3
CALM_S = 10  # after a step, for what it stirred up

JOIN, FIRST, ALL, BACK = "all join through one host, s", "killed node: first declared dead, s", "killed node: known dead on all hosts, s", "partition ends: all hosts list all others, s"
BYTES, CPU, MEMORY = "idle: bytes sent per second", "idle: CPU, ms per second", "idle: memory (PSS), MiB"
WRONG = "false deaths: "
ROWS = (JOIN, FIRST, ALL, BACK, BYTES, CPU, MEMORY,
        WRONG + "joining", WRONG + "while another node is killed", WRONG + "within one half of the partition", WRONG + "paused for 3 s", WRONG + f"{LOSS_PERCENT} % loss")

class Round:
    def __init__(self, agents, figures):
        self.a, self.figures, self.count = agents, figures, len(agents.hosts)
        self.begin()

    def begin(self):
        self.mark, self.busy = len(self.a.events), busy_s()

    def end(self, figures):
        """Figures of a step, and how busy the machine was in it."""
        busy = [b - a for a, b in zip(self.busy, busy_s())]
        for row, value in figures.items():
            self.figures[row].append((value, 100 * busy[0] / busy[1]))
            print(f"{self.a.name}: {row}: {value:.2f}, CPUs busy {100 * busy[0] / busy[1]:.0f} %", file=sys.stderr, flush=True)

    def wait_for_all(self):
        return self.a.wait(lambda: self.a.all_list(self.count), 300, "all list all")

    def join(self):
        self.a.found()
        self.begin()
        for host in self.a.hosts[1:]:
            self.a.start(host)
        took = self.wait_for_all()
        self.end({JOIN: took, WRONG + "joining": self.a.deaths(self.mark)})

    def rest(self):
        time.sleep(CALM_S)
        self.begin()
        sent, cpu, at = [h.sent() for h in self.a.hosts], self.a.cpu_s(), now()
        time.sleep(REST_S)
        took = now() - at
        self.end({BYTES: statistics.median((h.sent() - before) / took for h, before in zip(self.a.hosts, sent)),
                  CPU: statistics.median(1000 * (s - cpu[h]) / took for h, s in self.a.cpu_s().items()),
                  MEMORY: statistics.median(self.a.memory_mib())})

    def kill_one(self, host):
        self.begin()
        at = now()
        self.a.kill(host)
        self.a.wait(lambda: not any(host.number in self.a.alive[h] for h in self.a.processes), 120, f"all know that {host.name} is dead")
        all_know = now() - at
        first = next(e.time for e in self.a.events[self.mark:] if e.kind == "dead" and e.subject == host.number) - at
        self.end({FIRST: first, ALL: all_know, WRONG + "while another node is killed": self.a.deaths(self.mark, but=(host.number,))})
        self.a.start(host)
        self.wait_for_all()

    def halves(self):
        half = {h.number: self.a.underlay.half_of(h) for h in self.a.hosts}
        self.begin()
        self.a.underlay.cut()
        time.sleep(CUT_S)
        self.a.underlay.heal()
        back = self.wait_for_all()
        time.sleep(CALM_S)
        self.end({BACK: back, WRONG + "within one half of the partition": self.a.deaths(self.mark, seen_by=lambda e: half[e.observer] == half[e.subject])})

    def stops(self):
        self.begin()
        for host in self.a.hosts[1:1 + STOPS]:
            self.a.hold(host, STOP_S)
        time.sleep(CALM_S)
        self.end({WRONG + "paused for 3 s": self.a.deaths(self.mark)})

    def loss(self):
        self.begin()
        for host in self.a.hosts:
            host.lose(LOSS_PERCENT)
        time.sleep(LOSS_S)
        for host in self.a.hosts:
            host.lose_nothing()
        self.end({WRONG + f"{LOSS_PERCENT} % loss": self.a.deaths(self.mark)})

    def run(self):
        self.join()
        self.rest()
        for n in range(KILLS):
            self.kill_one(self.a.hosts[1 + (7 * n + 3) % (self.count - 1)])
        self.halves()
        self.stops()
        self.loss()
        self.a.stop_all()

def cell(figures):
    values, busy = zip(*figures)
    return statistics.median(values), statistics.median(busy)

METHOD = f"""
Each host is a network namespace with its own netd or Serf process. The figures come from the processes' logs, from `/proc` and from the
hosts' interfaces. Each round has these steps, in which all processes take part:

1. All hosts but the first start at the same time and join through the first one.
2. The cluster is idle for {REST_S:.0f} s. The table gives the traffic, CPU time and memory of the median host. Byte counts include the
   Ethernet, IP and UDP headers.
3. One at a time, {KILLS} processes are killed and restarted.
4. The hosts are partitioned into two halves for {CUT_S} s.
5. One at a time, {STOPS} processes are paused for {STOP_S} s each.
6. All hosts lose {LOSS_PERCENT} % of the UDP datagrams that they receive, for {LOSS_S} s.

*Busy* is the share of the machine's CPU time that all its processes used during the step. Figures are medians of the rounds.
"""

def table(count, rounds, seconds, of):
    print("# A cluster of hosts: netd beside Serf\n")
    print(f"Made by `make bench-cluster`, {stamp()}, "
          f"in {seconds / 60:.0f} minutes.\nnetd and Serf ran alternately on {count} hosts, for {rounds} rounds each.\n{METHOD}")
    print("| | netd | Serf | netd ahead | busy, netd | busy, Serf |\n|---|--:|--:|---|--:|--:|")
    for row in ROWS:
        (netd, netd_busy), (serf, serf_busy) = cell(of[Netd][row]), cell(of[Serf][row])
        ahead = "yes" if netd < serf else "equal" if netd == serf else "no"
        print(f"| {row} | {netd:.2f} | {serf:.2f} | {ahead} | {netd_busy:.0f} % | {serf_busy:.0f} % |")

def main(build, count, rounds, minutes="inf"):
    begin, underlay = now(), Underlay(int(count))
    figures = {Netd: collections.defaultdict(list), Serf: collections.defaultdict(list)}
    done = 0
    while done < int(rounds) and (now() - begin) * (done + 1) <= 60 * float(minutes) * max(done, 1):
        for kind in (Netd, Serf) if done % 2 == 0 else (Serf, Netd):
            Round(kind(underlay, os.path.abspath(build)), figures[kind]).run()
        done += 1
    table(int(count), done, now() - begin, figures)

if __name__ == "__main__":
    main(*sys.argv[1:])
