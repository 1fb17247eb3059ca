# SPDX-License-Identifier: GPL-2.0-or-later
"""sequences - a seed's random steps.  twin.py takes them; c1 to c4 are containers, whatever their names, and n1 to n4 networks."""
import random

NAMES = ["web", "db", "app", "job", "old"]
WEIGHTS = {"run": 4, "connect": 14, "disconnect": 12, "rename": 1, "pause": 1, "unpause": 3, "stop": 1, "kill": 1, "start": 6,
           "restart": 2, "crash": 2, "remove": 1, "create": 3, "rm": 2, "engine": 4, "driver": 1}
POLICIES = {"always": 4, "unless-stopped": 2, "on-failure": 1, "no": 3}


def state_after_boot(state: str, policy: str) -> str:
    """A container's state after dockerd has ended it and has started again."""
    return "running" if policy == "always" or (policy != "no" and state != "exited") else "exited"


def generate(seed: int, length: int) -> list[str]:
    """Steps that mostly apply.  One that does not fails on both twins, so every part of a sequence is a sequence, too."""
    rng = random.Random(seed)
    networks: set[str] = set()
    joined: dict[str, set[str]] = {}
    state: dict[str, str] = {}
    names: dict[str, str] = {}
    policies: dict[str, str] = {}
    live_restore = True
    steps: list[str] = []
    # Docker 28.5 ignores the priority of an IPv4-only network beside a dual-stack one (heddle-docker(8)).
    has_ipv6 = rng.random() < 0.7
    dual_stack: set[str] = set()

    def some(**odds: float) -> list[str]:
        return [word.replace("_", "-") for word, p in odds.items() if rng.random() < p]

    while len(steps) < length:
        verb = "create" if len(networks) < 2 else "run" if len(state) < 2 else rng.choices(list(WEIGHTS), list(WEIGHTS.values()))[0]
        c, n, name = f"c{rng.randint(1, 4)}", f"n{rng.randint(1, 4)}", rng.choice(sorted(set(NAMES) - set(names.values())))
        if verb == "create" and n not in networks:
            networks.add(n)
            words = [n, *some(internal=0.2, ipv6=0.5 * has_ipv6, no_icc=0.15, ipam=0.25)]
            dual_stack = dual_stack | {n} if "ipv6" in words else dual_stack - {n}
        elif verb == "rm" and n in networks and not any(n in joined[s] for s in state if state[s] != "exited"):
            networks.remove(n)
            words = [n]
        elif verb == "run" and c not in state:
            if state and rng.random() < 0.15:
                # Without a policy: dockerd would restart it before or after the owner of its network, by chance.
                joined[c], policies[c], words = set(), "no", [c, name, rng.choice(sorted(state))]
            else:
                first = rng.sample(sorted(networks), rng.choice((1, 1, 2)))
                joined[c], words = set(first), [c, name, ",".join(first), *some(publish=0.6, any_port=0.15, local=0.1, alias=0.4, fixed=0.2)]
                policies[c] = rng.choices(list(POLICIES), list(POLICIES.values()))[0]
                words += [policies[c]] if policies[c] != "no" else []
            state[c], names[c] = "running", name
        elif verb in ("connect", "disconnect") and c in state and n in networks and (n in joined[c]) == (verb == "disconnect"):
            joined[c] ^= {n}
            priority = 0.15 * (n in dual_stack or not has_ipv6)
            words = [c, n, *(some(alias=0.3, fixed=0.2, priority=priority) if verb == "connect" else [])]
        elif verb == "rename" and c in state:
            names[c], words = name, [c, name]
        elif verb == "remove" and c in state:
            del state[c], names[c]
            words = [c]
        elif verb in ("pause", "stop", "kill", "restart", "unpause", "start") \
                and state.get(c) == {"unpause": "paused", "start": "exited"}.get(verb, "running"):
            state[c], words = {"pause": "paused", "stop": "exited", "kill": "exited"}.get(verb, "running"), [c]
        elif verb == "crash" and state.get(c) == "running":
            state[c], words = "exited" if policies[c] == "no" else "running", [c]
        elif verb == "engine" and rng.random() < 0.4:
            words = some(killed=0.6, cold=0.6)
            if "cold" in words or not (live_restore or "killed" in words):
                state = {slot: state_after_boot(old, policies[slot]) for slot, old in state.items()}
            live_restore = "cold" not in words
        elif verb == "driver" and rng.random() < 0.4:
            words = []
        else:
            continue
        steps.append(" ".join([verb, *words]))
    return steps
