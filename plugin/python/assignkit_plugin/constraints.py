"""The constraints that an assignor may state."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from typing import Any

from .group import Group, Member, Topic

_NO_LIMIT = 2**31 - 1


@dataclass
class Constraints:
    """Conditions on every assignment of one group. None sets no condition.

    assign must obey them. If assign fails, the application's fallback obeys
    them too.
    """

    # Whether a subscriber may own a partition.
    eligible: Callable[[Member, Topic, int], bool] | None = None
    # A partition's unit, or None or "" for none. A unit has one owner.
    together: Callable[[Topic, int], Hashable] | None = None
    # The most partitions that a member may own, or None for no limit.
    limit: Callable[[Member], int | None] | None = None


def encode(group: Group, stated: Constraints) -> dict[str, Any]:
    """Returns the fields of a ConstraintsResponse."""
    if not isinstance(stated, Constraints):
        raise TypeError(f"constraints must return a Constraints; got {stated!r}")
    fields: dict[str, Any] = {}
    if stated.eligible is not None:
        fields.update(_eligible(group, stated.eligible))
    if stated.together is not None:
        numbers: dict[Hashable, int] = {None: 0, "": 0}
        units = [stated.together(t, p) for t in group.topics for p in range(t.partitions)]
        fields["units"] = [numbers.setdefault(unit, len(numbers)) for unit in units]
    if stated.limit is not None:
        limits = [stated.limit(m) for m in group.members]
        fields["limits"] = [_NO_LIMIT if n is None else min(max(n, 0), _NO_LIMIT) for n in limits]
    return fields


def _eligible(group: Group, allows: Callable[[Member, Topic, int], bool]) -> dict[str, Any]:
    indexes = {m.id: i for i, m in enumerate(group.members)}
    subscribers = group.subscribers()
    sets: dict[tuple[int, ...], int] = {}
    column = []
    for topic in group.topics:
        numbered = [(indexes[m.id], m) for m in subscribers[topic.name]]
        for p in range(topic.partitions):
            members = tuple([i for i, m in numbered if allows(m, topic, p)])
            column.append(sets.setdefault(members, len(sets)))
    return {"member_sets": [{"members": members} for members in sets], "eligible": column}
