"""Decides in which order, and how often, choose is asked.

The owners must equal those from strategy.Choose in Go.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from ._choices import Choices
from ._cooperative import find_withheld
from ._table import Owners, Table, Unit
from .choice import Choice
from .group import Member

# A partition that changes hands more often shows that choose never settles.
_MAX_CHANGES = 20


def _max_rehearsals(partitions: int) -> int:
    """Limits the second rounds, of which a large group can need a thousand."""
    return max(4, 8000 // max(partitions, 1))


class Planner:
    """Runs choose on one group until it changes nothing."""

    def __init__(self, table: Table, choose: Callable[[Choice], Member | None]) -> None:
        self._table = table
        self.choices = Choices(table, choose)
        # The units that choose has left in place since the last change. It
        # depends only on its argument, so asking again would only take time.
        self._confirmed: set[Unit] = set()

    def plan(self) -> tuple[Owners, bool]:
        """Returns each partition's owner, and whether choose has settled.

        It rehearses the second cooperative round, in which choose may place the
        revoked partitions differently and then move others. The result takes in
        those moves, so no third round follows, unless the rehearsals run out.
        """
        keepers = self._table.group.keepers()
        owners, settled = self._round([keepers[t.name][p] for t, p in self._table.partitions])
        changes: Counter[int] = Counter()
        for _ in range(_max_rehearsals(len(owners))):
            if not settled:
                break
            withheld = find_withheld(self._table.group, owners, self._table.moves_with)
            if not withheld:
                break
            kept = [None if i in withheld else owner for i, owner in enumerate(owners)]
            second, settled = self._round(kept, stable=owners)
            moved = [i for i, owner in enumerate(kept) if owner is not None and owner != second[i]]
            changes.update(moved)
            if settled and (not moved or max(changes.values()) > _MAX_CHANGES):
                break
            owners = second
        return owners, settled

    def _round(self, keepers: Owners, stable: Owners | None = None) -> tuple[Owners, bool]:
        """Settles from keepers. choose is known to change nothing in stable."""
        self._confirmed.clear()
        for unit in self._table.units:
            self.choices.give(unit, _keeper(unit, keepers))
        homeless, others = self._order()
        self._settle(homeless)
        if self.choices.owners() == stable:
            return stable, True
        settled = self._settle(homeless + others)
        return self.choices.owners(), settled

    def _order(self) -> tuple[list[Unit], list[Unit]]:
        """Returns the units that need a new owner, and the others.

        Among the others, the fullest members take turns, so that no member
        gives up a partition while another has more to spare.
        """
        homeless = []
        rank: dict[Unit, int] = {}
        seen: Counter[str] = Counter()
        for unit, owner in self.choices.owner.items():
            if owner is None or (self._table.members[owner].draining and unit.candidates.staying):
                homeless.append(unit)
            else:
                seen[owner] += len(unit.partitions)
                rank[unit] = seen[owner]
        return homeless, sorted(rank, key=lambda unit: -rank[unit])

    def _settle(self, units: list[Unit]) -> bool:
        """Asks in passes. Returns False if a unit keeps changing hands."""
        changes: Counter[Unit] = Counter()
        while max(changes.values(), default=0) <= _MAX_CHANGES:
            changed = False
            for unit in units:
                if unit in self._confirmed:
                    continue
                if self.choices.decide(unit):
                    self._confirmed.clear()
                    changes[unit] += 1
                    changed = True
                else:
                    self._confirmed.add(unit)
            if not changed:
                return True
        return False


def _keeper(unit: Unit, keepers: Owners) -> str | None:
    """Returns the first of the eligible members that own most of a unit."""
    counts: dict[str | None, int] = {}
    for i in unit.partitions:
        if keepers[i] in unit.candidates.ids:
            counts[keepers[i]] = counts.get(keepers[i], 0) + 1
    return max(counts, key=lambda member: counts[member], default=None)
