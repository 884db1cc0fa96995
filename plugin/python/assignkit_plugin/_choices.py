"""Asks choose about one unit at a time, and checks what it returns."""

from __future__ import annotations

import os
import reprlib
import traceback
from collections.abc import Callable

from ._table import Owners, Table, Unit
from .choice import Choice
from .group import Member

_FIX = "return one of Choice.members, or None"
_MEMBERS_SHOWN = 5


class Choices:
    """Holds the owners that choose has chosen so far."""

    def __init__(self, table: Table, choose: Callable[[Choice], Member | None]) -> None:
        self.owner: dict[Unit, str | None] = dict.fromkeys(table.units)
        self.failure: Exception | None = None  # the first one of choose
        self.failed: set[Unit] = set()
        self._table = table
        self._choose = choose
        self._counts = dict.fromkeys(table.members, 0)
        self._in_topic: dict[str, dict[str, int]] = {t.name: {} for t in table.group.topics}
        # Checking every limit for every choice is slow, so that starts only
        # when a member has no room for the largest unit.
        self._largest_unit = max((len(unit.partitions) for unit in table.units), default=0)
        self._nearly_full = {member for member, limit in table.limits.items() if limit < self._largest_unit}

    def owners(self) -> Owners:
        owners: Owners = [None] * len(self._table.partitions)
        for unit, owner in self.owner.items():
            for i in unit.partitions:
                owners[i] = owner
        return owners

    def give(self, unit: Unit, member: str | None) -> None:
        self._count(unit, -1)
        self.owner[unit] = member
        self._count(unit, 1)

    def decide(self, unit: Unit) -> bool:
        """Has choose pick a unit's owner, and returns whether that changed.

        If choose fails, the unit stays where it is, and is never asked about again.
        """
        if unit in self.failed:
            return False
        before = self.owner[unit]
        self.give(unit, None)  # the counts leave this unit out
        try:
            chosen = self._ask(unit, before, draining=False)
            if chosen is None:
                chosen = self._ask(unit, before, draining=True)
        except (RuntimeError, TypeError, ValueError) as error:
            self.failure = self.failure or error
            self.failed.add(unit)
            chosen = before
        self.give(unit, chosen)
        return chosen != before

    def _count(self, unit: Unit, change: int) -> None:
        owner = self.owner[unit]
        if owner is None:
            return
        for i in unit.partitions:
            topic, _ = self._table.partitions[i]
            in_topic = self._in_topic[topic.name]
            in_topic[owner] = in_topic.get(owner, 0) + change
            self._counts[owner] += change
        if self._table.limits and self._counts[owner] + self._largest_unit > self._table.limits[owner]:
            self._nearly_full.add(owner)
        else:
            self._nearly_full.discard(owner)

    def _with_room(self, members: list[Member], unit: Unit) -> list[Member]:
        if not self._nearly_full:
            return members
        limits = self._table.limits
        size = len(unit.partitions)
        return [m for m in members if self._counts[m.id] + size <= limits[m.id]]

    def _ask(self, unit: Unit, before: str | None, draining: bool) -> str | None:
        offered = self._with_room(unit.candidates.draining if draining else unit.candidates.staying, unit)
        if not offered:
            return None
        topic, partition = self._table.partitions[unit.partitions[0]]
        if before is not None and self._why_not(before, unit, draining):
            before = None
        choice = Choice(
            topic=topic.name,
            partition=partition,
            racks=topic.racks[partition] if topic.racks else [],
            members=offered.copy(),
            owner=None if before is None else self._table.members[before],
            group=self._table.group,
            _counts=self._counts,
            _in_topic=self._in_topic[topic.name],
        )
        name = f"{topic.name}:{partition}"
        try:
            chosen = self._choose(choice)
        except Exception as error:
            raise RuntimeError(
                f"choose failed{_authors_line(error)}, for {name} with members [{_list_ids(offered)}] "
                f"and owner {before}: {type(error).__name__}: {error}"
            ) from error
        if chosen is None:
            return None
        if not isinstance(chosen, Member):
            raise TypeError(f"for {name}, choose returned {reprlib.repr(chosen)}, which is not a Member; {_FIX}")
        reason = self._why_not(chosen.id, unit, draining)
        if reason:
            raise ValueError(f"for {name}, choose returned member {chosen.id!r}, which {reason}; {_FIX}")
        return chosen.id

    def _why_not(self, member_id: str, unit: Unit, draining: bool) -> str:
        """Says why a member is not offered, or returns "" if it is."""
        member = self._table.members.get(member_id)
        if member is None:
            return "is not in the group"
        if not self._with_room([member], unit):
            return "is at its limit"
        if member_id not in unit.candidates.ids:
            topic, _ = self._table.partitions[unit.partitions[0]]
            return "is not eligible" if topic.name in member.topics else "does not subscribe to that topic"
        if member.draining != draining:
            return "is draining" if member.draining else "is not among the members to choose from"
        return ""


def _list_ids(members: list[Member]) -> str:
    ids = [m.id for m in members[:_MEMBERS_SHOWN]]
    if len(members) > _MEMBERS_SHOWN:
        ids.append(f"and {len(members) - _MEMBERS_SHOWN} more")
    return ", ".join(ids)


def _authors_line(error: Exception) -> str:
    """Names the innermost line of a traceback that is in choose's folder."""
    frames = traceback.extract_tb(error.__traceback__)[1:]
    if not frames:  # choose has the wrong parameters, and never ran
        return ""
    folder = os.path.dirname(frames[0].filename)
    own = [frame for frame in frames if os.path.dirname(frame.filename) == folder]
    return f" at {os.path.basename(own[-1].filename)}:{own[-1].lineno}"
