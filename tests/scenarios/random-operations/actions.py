# SPDX-License-Identifier: GPL-2.0-or-later
"""actions - what the workers do at random.  An action is one operation, or a few that belong together."""
import concurrent.futures
import itertools
import random
import signal
import time
from collections.abc import Callable

from host import Host
from layout import NETWORKS, VISITORS, Network, Setting, State

WORKERS = 4


def run_together(*jobs: Callable[[], None]) -> None:
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        for future in [pool.submit(job) for job in jobs]:
            future.result()


def choose_changeable(dice: random.Random) -> Network:
    return dice.choice([network for network in NETWORKS if network.exists() and len(network.settings) > 1])


def apply_setting(host: Host, network: Network, setting: Setting, is_by_create: bool, suffix: str = "") -> None:
    if is_by_create:
        host.create(f"create --update{suffix}", network, setting, "--update")
    else:
        host.update(f"update{suffix}", network, setting)


def create_or_remove(host: Host, dice: random.Random) -> None:
    network = dice.choice([network for network in NETWORKS if not network.is_lasting])
    if network.exists():
        host.run("rm", "heddle", "network", "rm", network.name)
    else:
        host.create("create", network, dice.choice(network.settings))


def attach_or_detach(host: Host, dice: random.Random) -> None:
    container = dice.choice([visitor for visitor in VISITORS if visitor.network.exists()])
    with container.lock:
        if container.state is State.DETACHED:
            host.attach("attach", container)
        else:
            host.detach("detach", container)


def update(host: Host, dice: random.Random) -> None:
    network = choose_changeable(dice)
    apply_setting(host, network, dice.choice([each for each in network.settings if each != network.latest]), dice.random() < 0.5)


def update_unchanged(host: Host, dice: random.Random) -> None:
    network = dice.choice([network for network in NETWORKS if network.exists()])
    apply_setting(host, network, network.latest, True, ", unchanged")


def update_twice_at_once(host: Host, dice: random.Random) -> None:
    """One of the two may be the current setting, as from a timer."""
    network = choose_changeable(dice)
    first, second = dice.sample(network.settings, 2)
    is_first_by_create, is_second_by_create = dice.random() < 0.5, dice.random() < 0.5
    run_together(lambda: apply_setting(host, network, first, is_first_by_create, ", two at once"),
                 lambda: apply_setting(host, network, second, is_second_by_create, ", two at once"))


def repair(host: Host, dice: random.Random) -> None:
    targets = [visitor.name for visitor in VISITORS if visitor.state is State.ATTACHED]
    host.run("repair", "heddle", "repair", *dice.sample(targets, min(len(targets), dice.randrange(2))))


def kill_watcher(host: Host, dice: random.Random) -> None:
    host.restart_watcher("kill the watcher", dice.choice([signal.SIGKILL, signal.SIGKILL, signal.SIGTERM]), dice.choice([0, 0, 0.2]))


def flush(host: Host, _: random.Random) -> None:
    host.flush("flush")


def flush_in_burst(host: Host, dice: random.Random) -> None:
    """The later flushes meet the repair of the earlier ones."""
    for _ in range(dice.randint(2, 4)):
        host.flush("flush, in a burst")
        time.sleep(dice.uniform(0, 0.2))


# With their weights.
CHANGES = {create_or_remove: 18, attach_or_detach: 36, update: 14, update_unchanged: 12, update_twice_at_once: 8, repair: 2, kill_watcher: 2}
FLUSHES = {flush: 3, flush_in_burst: 2}


class Workers:
    """The seed fixes the sequence of actions.  Their timing, and so the state that each one finds, varies."""

    def __init__(self, host: Host, seed: int) -> None:
        self.host, self.seed, self.numbers = host, seed, itertools.count()
        self.is_stopping = False

    def run_until(self, operations: int, with_flushes: bool) -> None:
        """Begins no action once the journal has that many operations."""
        weights = CHANGES | FLUSHES if with_flushes else CHANGES
        run_together(*[lambda: self.work(operations, weights)] * WORKERS)

    def work(self, operations: int, weights: dict[Callable[[Host, random.Random], None], int]) -> None:
        try:
            while len(self.host.journal.operations) < operations and not self.is_stopping:
                dice = random.Random(f"{self.seed}/{next(self.numbers)}")
                dice.choices(list(weights), list(weights.values()))[0](self.host, dice)
        except BaseException:
            self.is_stopping = True
            raise
