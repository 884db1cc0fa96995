"""The functions and constraints of choosepolicies_test.go, in Python.

A group's name selects them: first the function, then any constraints.
"""

import zlib
from collections.abc import Callable

from assignkit_plugin import Choice, Chooser, Constraints, Group, Member, serve


def least(c: Choice, load: Callable[[Member], float]) -> Member:
    best = min(c.members, key=load)
    if c.owner is not None and c.owner in c.members and load(c.owner) <= load(best):
        return c.owner
    return best


def in_rack(c: Choice) -> Member:
    c.members[:] = [m for m in c.members if m.rack in c.racks] or c.members
    return least(c, c.count)


def at_most_four(c: Choice) -> Member | None:
    best = least(c, c.count)
    return best if c.count(best) < 4 else None


def restless(c: Choice) -> Member:
    return next((m for m in c.members if m is not c.owner), c.members[0])


def checksum(member: Member, topic: str, partition: int) -> int:
    return zlib.crc32(f"{member.id} {topic} {partition}".encode())


FUNCTIONS: dict[str, Callable[[Choice], Member | None]] = {
    "capacity": lambda c: least(c, lambda m: (c.count(m) + 1) / m.capacity),
    "per-topic": lambda c: least(c, lambda m: 1000 * c.count_in_topic(m) + c.count(m)),
    "modulo": lambda c: c.members[c.partition % len(c.members)],
    "rendezvous": lambda c: least(c, lambda m: checksum(m, c.topic, c.partition)),
    "in-rack": in_rack,
    "at-most-four": at_most_four,
    "restless": restless,
}


class Assignor(Chooser):
    name = "cooperative-test"

    def choose(self, c: Choice) -> Member | None:
        return FUNCTIONS[c.group.name.split()[0]](c)

    def constraints(self, group: Group) -> Constraints:
        words = group.name.split()
        stated = Constraints()
        if "eligible" in words:
            stated.eligible = lambda m, topic, p: m.id == "spare" or checksum(m, topic.name, p) % 3 > 0
        if "together" in words:
            stated.together = lambda topic, p: p // 2 if p < 6 else None
        if "limit" in words:
            stated.limit = lambda m: int(m.labels["limit"]) if "limit" in m.labels else None
        return stated


serve(Assignor)  # type: ignore[no-untyped-call]
