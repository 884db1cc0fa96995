"""The argument of Chooser.choose."""

from __future__ import annotations

from dataclasses import dataclass, field

from .group import Group, Member


@dataclass
class Choice:
    """Asks for the owner of one partition. It is valid only during the call."""

    topic: str
    partition: int
    # The racks of the partition's replicas. Empty if unknown.
    racks: list[str]
    # The members that may read the partition, in the group's order. It is never
    # empty, and choose may sort or filter it in place. Draining members come in
    # a call of their own, and only if no other member takes the partition.
    members: list[Member]
    # The present owner, or None if the partition has none among members.
    owner: Member | None
    group: Group = field(repr=False)

    _counts: dict[str, int] = field(default_factory=dict, repr=False)
    _in_topic: dict[str, int] = field(default_factory=dict, repr=False)

    def count(self, member: Member | None) -> int:
        """Returns how many other partitions a member has so far, in all topics.

        That is those it was chosen for, and those it owns that are still to be
        decided. The count of None is 0.
        """
        return 0 if member is None else self._counts.get(member.id, 0)

    def count_in_topic(self, member: Member | None) -> int:
        """Is like count, but counts only in this partition's topic."""
        return 0 if member is None else self._in_topic.get(member.id, 0)
