"""The two rounds of a cooperative rebalance, as in strategy.Cooperative."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from ._table import Owners
from .group import Answer, Group, Member, Partitions


@dataclass
class UnitAnswer(Answer):
    """An Answer in which some partitions reach their new owner together."""

    # Each partition's unit, or 0 for none, in the order of Owners.
    units: list[int] = field(default_factory=list, repr=False)


def find_withheld(group: Group, owners: Owners, units: list[int]) -> dict[int, int | None]:
    """Returns the indexes of the partitions that wait for the next round.

    The value is None if another member owns the partition. Otherwise it is the
    index of such a partition in the same unit. units may be empty.
    """
    best = group._best_claims()
    claims = [claim for t in group.topics for claim in best[t.name]]
    withheld: dict[int, int | None] = {}
    causes: dict[tuple[str | None, int], int] = {}
    for i, claim in enumerate(claims):
        if owners[i] is not None and claim is not None and claim[1] != owners[i]:
            withheld[i] = None
            if units and units[i]:
                causes.setdefault((owners[i], units[i]), i)
    for i, key in enumerate(zip(owners, units)):
        if claims[i] is None and key in causes:
            withheld[i] = causes[key]
    return withheld


def with_promises(group: Group) -> Group:
    """Returns the group as if members owned what an earlier round promised."""
    promises = _promises(group)
    if not promises:
        return group
    owned: dict[str, Partitions] = {m.id: {} for m in group.members}
    for topic, keepers in group.keepers().items():
        for partition, keeper in enumerate(keepers):
            owner = promises.get((topic, partition), keeper)
            if owner is not None:
                owned[owner].setdefault(topic, []).append(partition)
    members = [replace(m, owned=owned[m.id], releasing={}, expecting={}) for m in group.members]
    return replace(group, members=members)


def _promises(group: Group) -> dict[tuple[str, int], str]:
    """Returns who alone expects each unowned or releasing partition."""
    expecting: dict[tuple[str, int], list[Member]] = {}
    for m in group.members:
        if not m.draining:
            for pair in _pairs(m.expecting):
                expecting.setdefault(pair, []).append(m)
    if not expecting:
        return {}
    releasing = {(m.id, topic, partition) for m in group.members for topic, partition in _pairs(m.releasing)}
    promises = {}
    for topic, claims in group._best_claims().items():
        for partition, claim in enumerate(claims):
            members = expecting.get((topic, partition), [])
            is_free = claim is None or (claim[1], topic, partition) in releasing
            if is_free and len(members) == 1 and topic in members[0].topics:
                promises[topic, partition] = members[0].id
    return promises


def _pairs(partitions: Partitions) -> list[tuple[str, int]]:
    return [(topic, p) for topic, numbers in partitions.items() for p in numbers]
