"""A group with numbered partitions and evaluated constraints."""

from __future__ import annotations

from dataclasses import dataclass

from .constraints import Constraints, encode
from .group import Group, Member

# The id of each partition's owner, ordered by topic and then by partition.
Owners = list[str | None]


@dataclass
class Candidates:
    """The members that are eligible for a unit."""

    ids: frozenset[str]
    staying: list[Member]
    draining: list[Member]


@dataclass(eq=False)
class Unit:
    """What one choice decides: a partition, or those that stay together."""

    partitions: list[int]  # ascending indexes into Table.partitions
    candidates: Candidates


class Table:
    """Numbers a group's partitions, and gathers them into units."""

    def __init__(self, group: Group, stated: Constraints) -> None:
        self.group = group
        self.members = {m.id: m for m in group.members}
        self.subscribers = group.subscribers()
        self.partitions = [(t, p) for t in group.topics for p in range(t.partitions)]

        # The application checks the assignment against this same encoding.
        fields = encode(group, stated)
        self.limits: dict[str, int] = dict(zip(self.members, fields.get("limits", [])))
        if "eligible" in fields:
            ids = list(self.members)
            sets = [frozenset(ids[m] for m in s["members"]) for s in fields["member_sets"]]
            self.eligible: list[frozenset[str]] = [sets[k] for k in fields["eligible"]]
        else:
            by_topic = {topic: frozenset(m.id for m in members) for topic, members in self.subscribers.items()}
            self.eligible = [by_topic[t.name] for t, _ in self.partitions]
        self._candidates: dict[frozenset[str], Candidates] = {}
        self.units = self._gather(fields.get("units", [0] * len(self.partitions)))
        # A policy that states no units may still join topics by number.
        self.moves_with: list[int] = fields.get("units", [p + 1 for _, p in self.partitions])

    def _gather(self, keys: list[int]) -> list[Unit]:
        """Returns the units with an eligible member, in partition order."""
        units = []
        together: dict[int, list[int]] = {}
        for i, key in enumerate(keys):
            if not self.eligible[i]:
                continue
            if key:
                together.setdefault(key, []).append(i)
            else:
                units.append(self._unit([i], self.eligible[i]))
        for partitions in together.values():
            common = frozenset.intersection(*{self.eligible[i] for i in partitions})
            if common:
                units.append(self._unit(partitions, common))
            else:  # nobody may own them all, so they are assigned separately
                units.extend(self._unit([i], self.eligible[i]) for i in partitions)
        return sorted(units, key=lambda unit: unit.partitions[0])

    def _unit(self, partitions: list[int], ids: frozenset[str]) -> Unit:
        candidates = self._candidates.get(ids)
        if candidates is None:
            members = [m for m in self.group.members if m.id in ids]
            # As in Go, what a member with the limit 0 owns counts as unowned.
            members = [m for m in members if self.limits.get(m.id) != 0] or members
            candidates = Candidates(
                ids=frozenset(m.id for m in members),
                staying=[m for m in members if not m.draining],
                draining=[m for m in members if m.draining],
            )
            self._candidates[ids] = candidates
        return Unit(partitions, candidates)
