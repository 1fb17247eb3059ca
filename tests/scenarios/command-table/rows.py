# SPDX-License-Identifier: GPL-2.0-or-later
"""rows - the table's rows: each form of a command, and what the manual promises about it for each kind of container

In a command, {container} is the container's name, short ID or full ID, and {known_as} the name that heddle lists it by.  kinds.py has
the other fields.  A container starts on the network front.  The namespace peer-NETWORK is at address 200 of each network.
"""
import dataclasses
import enum
from collections.abc import Callable

from kinds import Kind


class Status(enum.Enum):
    SUCCEEDS = enum.auto()
    FAILS = enum.auto()
    EITHER = enum.auto()


class Step(enum.Enum):
    """What happens to the container before a row's command, apart from other commands."""
    RESTART = enum.auto()
    REPLACE = enum.auto()  # by a new container of the same name
    RENAME = enum.auto()
    FLUSH_ADDRESS = enum.auto()
    OPEN_CONNECTION = enum.auto()


EVERY_NETWORK = "*"


@dataclasses.dataclass(frozen=True)
class Expected:
    """A command that fails must change nothing, so all but `status` and the patterns apply only to a success."""
    status: Status = Status.SUCCEEDS
    gains: str = ""  # a network on which it then has one more interface
    loses: str = ""  # a network, or EVERY_NETWORK
    says: str = ""  # a regular expression that the output matches
    never_says: str = ""
    is_behind_engine: bool = False  # the engine may still list a network that the container has lost
    new_port: int = 0  # a host port that then leads to the container
    alias: str = ""  # a name that it then has on the gained network
    address: str = ""  # and its address there
    mtu: int = 0  # of its interface on front
    is_drained: bool | None = None
    excused_by: str = ""  # a failure is right if an earlier command of the row has said this
    may_need_restart: bool = False  # it may instead warn that only the engine's restart completes its work


SUCCEEDS, FAILS, EITHER = Expected(), Expected(Status.FAILS), Expected(Status.EITHER)


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    command: str
    expect: Callable[[Kind], Expected]
    before: tuple[str | Step, ...] = ()
    undo: str = ""  # gives the host its former state back
    applies_to: Callable[[Kind], bool] = lambda kind: True
    changes: bool = True  # it may change the container's networks, or the host's
    by_name_only: bool = False
    home: str = "front"
    needs_cluster: bool = False  # front is an overlay


# ---- to which kinds a row applies --------------------------------------------------


def is_attached(kind: Kind) -> bool:
    return kind.is_attached


def has_namespace(kind: Kind) -> bool:
    return kind.has_namespace


def is_run_by_engine(kind: Kind) -> bool:
    return bool(kind.engine) and kind.has_namespace


def is_connected_without_engine(kind: Kind) -> bool:
    """Whether `heddle network connect` lasts only until the engine restarts the container."""
    return is_run_by_engine(kind) and not kind.has_docker_endpoint


def can_engine_connect_back(kind: Kind) -> bool:
    return is_run_by_engine(kind) and kind.has_way_out and "back" not in kind.networks


# ---- expectations -------------------------------------------------------------------

SECOND_ATTACHMENT = r"warning: .* already"
ENGINE_CONNECT_MAY_FAIL = "warning: .*{engine} network connect` may fail"
ENGINE_DISCONNECT = "warning: .*{engine} network disconnect"
NAMES_THE_OWNER = Expected(Status.FAILS, says="{owner}|{known_as}")


def succeeds(_: Kind) -> Expected:
    return SUCCEEDS


def fails(_: Kind) -> Expected:
    return FAILS


def if_attached(expected: Expected, otherwise: Expected = EITHER) -> Callable[[Kind], Expected]:
    return lambda kind: expected if kind.is_attached else otherwise


def lists_it_if(condition: Callable[[Kind], bool]) -> Callable[[Kind], Expected]:
    return lambda kind: Expected(says="{known_as}") if condition(kind) else SUCCEEDS


def why_from(kind: Kind) -> Expected:
    if kind.is_on_host:
        return EITHER
    return SUCCEEDS if kind.is_attached else FAILS


def why_to(kind: Kind) -> Expected:
    """A member has no name of its own in DNS."""
    if kind.is_on_host or kind.is_member or kind.is_paused:
        return EITHER
    return SUCCEEDS if kind.is_attached else FAILS


def why_port(kind: Kind) -> Expected:
    return Expected(says="{known_as}") if kind.has_port else FAILS


def repairs_address(kind: Kind) -> Expected:
    """The default route has gone with the address, and a Docker container's is dockerd's."""
    return Expected(may_need_restart=kind.engine == "docker")


def joins_extra(**effects) -> Callable[[Kind], Expected]:
    return lambda kind: Expected(gains="extra", **effects) if kind.has_namespace else FAILS


def connects_bridge(kind: Kind) -> Expected:
    """dockerd takes the name for that of its own bridge."""
    return Expected(says="Docker") if kind.has_docker_endpoint else Expected(gains="bridge")


def connects_again(kind: Kind) -> Expected:
    return Expected(gains="front", says=SECOND_ATTACHMENT) if kind.is_member else FAILS


def attaches_again(kind: Kind) -> Expected:
    if kind.is_member or kind.has_docker_endpoint:
        return Expected(gains="front", says=SECOND_ATTACHMENT)
    return FAILS


def detaches_attached(kind: Kind) -> Expected:
    return Expected(loses=EVERY_NETWORK if kind.is_plain_namespace else "extra")


def detaches_connected(kind: Kind) -> Expected:
    """dockerd has made the connection."""
    if kind.has_docker_endpoint:
        return Expected(Status.FAILS, says="network disconnect")
    return detaches_attached(kind)


def leaves_front(kind: Kind) -> Expected:
    """dockerd is asked to do it.  Podman is not."""
    if kind.is_member:
        return NAMES_THE_OWNER
    if not kind.is_running:
        return Expected(Status.EITHER, loses="front")
    if not kind.is_attached:
        return FAILS
    if kind.engine == "podman":
        return Expected(loses="front", says=ENGINE_DISCONNECT, is_behind_engine=True)
    return Expected(loses="front")


def detaches(kind: Kind) -> Expected:
    if kind.is_plain_namespace:
        return Expected(loses=EVERY_NETWORK)
    return NAMES_THE_OWNER if kind.is_member else FAILS


def detaches_all(kind: Kind) -> Expected:
    if kind.is_member:
        return NAMES_THE_OWNER
    if not kind.is_attached:
        return FAILS
    if kind.engine:
        return Expected(loses=EVERY_NETWORK, says=ENGINE_DISCONNECT, is_behind_engine=True)
    return Expected(loses=EVERY_NETWORK)


def engine_connects_back(_: Kind) -> Expected:
    """The engine may want the interface name that heddle has taken."""
    return Expected(gains="back", excused_by=ENGINE_CONNECT_MAY_FAIL)


def engine_connects_beside_own_name(kind: Kind) -> Expected:
    """dockerd may also want the routes that heddle has added."""
    return engine_connects_back(kind) if kind.engine == "docker" else Expected(gains="back")


# ---- the rows -----------------------------------------------------------------------

ATTACH, CONNECT = "heddle attach --network extra {container}", "heddle network connect extra {container}"
ATTACH_WITH_PORT = "heddle attach --network extra --publish 8090:80 {container}"
NEW_SERVICE, REMOVE_SERVICE = "heddle service create --network front {known_as}", "heddle service rm {known_as}"


def query(name: str, command: str, expect: Callable[[Kind], Expected], **more) -> Row:
    return Row(name, command, expect, changes=False, **more)


def service_row(name: str, command: str, expect: Callable[[Kind], Expected], before: tuple[str, ...] = (), **more) -> Row:
    return Row(name, command, expect, before=(NEW_SERVICE, *before), undo=REMOVE_SERVICE, needs_cluster=True, **more)


ROWS = (
    query("check", "heddle check {container}", if_attached(Expected(says="front"))),
    query("repair", "heddle repair {container}", if_attached(SUCCEEDS)),
    query("why-from", "heddle why {container} 10.71.0.200:80", why_from),
    query("why-to", "heddle why peer-front {container}:80", why_to, by_name_only=True),
    query("why-port", "heddle why :8080", why_port),
    query("log", "heddle network log --container {container} back", if_attached(Expected(never_says="warning"), SUCCEEDS)),
    query("ps", "heddle ps --all", lists_it_if(lambda kind: kind.has_way_out)),
    query("names", "heddle names", lists_it_if(is_attached)),
    query("links", "heddle links --all", lists_it_if(lambda kind: kind.has_way_out), before=(Step.OPEN_CONNECTION,)),
    query("graph", "heddle graph --all", lists_it_if(lambda kind: kind.has_way_out)),
    query("inspect", "heddle network inspect front", lists_it_if(is_attached)),

    Row("gc", "heddle gc", succeeds),
    Row("repair-table", "heddle repair", succeeds, before=("nft delete table inet heddle",)),
    Row("repair-address", "heddle repair {container}", repairs_address, before=(Step.FLUSH_ADDRESS,), applies_to=is_attached),
    Row("update", "heddle network update -o mtu=1400 front", if_attached(Expected(mtu=1400), SUCCEEDS),
        undo="heddle network update --opt-rm mtu front"),

    # A name's first characters are no name of the container.
    Row("connect-prefix", "heddle network connect extra {prefix}", fails),
    Row("detach-prefix", "heddle detach --all {prefix}", fails),

    Row("connect-again", "heddle network connect front {container}", connects_again, applies_to=is_attached),
    Row("attach-again", "heddle attach --network front {container}", attaches_again, applies_to=is_attached),
    Row("attach-again-ifname", "heddle attach --network front:ifname=second0 {container}",
        lambda _: Expected(gains="front", never_says=SECOND_ATTACHMENT), applies_to=is_attached),
    Row("attach-detach", "heddle detach {container}", detaches_attached, before=(ATTACH,), applies_to=has_namespace),
    Row("connect-disconnect", "heddle network disconnect extra {container}", lambda _: Expected(loses="extra"), before=(CONNECT,),
        applies_to=has_namespace),
    Row("connect-detach", "heddle detach {container}", detaches_connected, before=(CONNECT,), applies_to=has_namespace),
    Row("connect", CONNECT, joins_extra()),
    Row("connect-flags", "heddle network connect --ip 10.73.0.77 --alias nick extra {container}",
        joins_extra(address="10.73.0.77", alias="nick")),
    Row("connect-bridge", "heddle network connect bridge {container}", connects_bridge, applies_to=has_namespace),
    Row("attach", ATTACH, joins_extra()),
    Row("attach-port", ATTACH_WITH_PORT, joins_extra(new_port=8090)),

    Row("connect-restarted", "heddle network connect --ip 10.73.0.77 extra {container}", joins_extra(address="10.73.0.77"),
        before=(CONNECT, Step.RESTART), applies_to=is_connected_without_engine),
    Row("attach-restarted", ATTACH_WITH_PORT, joins_extra(new_port=8090), before=(ATTACH_WITH_PORT, Step.RESTART),
        applies_to=is_run_by_engine),
    Row("connect-replaced", CONNECT, joins_extra(), before=(CONNECT, Step.REPLACE), applies_to=is_connected_without_engine,
        by_name_only=True),
    Row("attach-replaced", ATTACH_WITH_PORT, joins_extra(new_port=8090), before=(ATTACH_WITH_PORT, Step.REPLACE),
        applies_to=is_run_by_engine, by_name_only=True),
    Row("check-renamed", "heddle check {container}", if_attached(SUCCEEDS), before=(Step.RENAME,), applies_to=is_run_by_engine,
        by_name_only=True),

    Row("engine-connect", "{engine} network connect back {owner}", engine_connects_back, before=(ATTACH,),
        applies_to=can_engine_connect_back),
    Row("engine-connect-ifname", "{engine} network connect back {owner}", engine_connects_beside_own_name,
        before=("heddle attach --network extra:ifname=extra0 {container}",), applies_to=can_engine_connect_back),

    Row("detach", "heddle detach {container}", detaches),
    Row("disconnect", "heddle network disconnect front {container}", leaves_front),
    Row("disconnect-force", "heddle network disconnect --force front {container}", leaves_front),
    Row("detach-network", "heddle detach --network front {container}", leaves_front),
    Row("detach-all", "heddle detach --all {container}", detaches_all),

    # The container is alone on the network solo.
    Row("prune", "heddle network prune --force", succeeds, home="solo"),
    Row("rm", "heddle network rm solo", if_attached(FAILS), home="solo"),

    service_row("service-ps", "heddle service ps {known_as}", if_attached(Expected(says="{address}"), SUCCEEDS), changes=False),
    service_row("drain-off", "heddle service drain --off {container}", lambda _: Expected(is_drained=False),
                before=("heddle service drain --timeout 5 {container}",), applies_to=is_attached),
    service_row("drain", "heddle service drain --timeout 5 {container}", if_attached(Expected(is_drained=True), FAILS)),
)
