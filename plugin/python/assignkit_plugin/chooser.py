"""An assignor that is one function of a choice, like strategy.Choose in Go."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter

from ._cooperative import UnitAnswer, with_promises
from ._planner import Planner
from ._table import Owners, Table, Unit
from .choice import Choice
from .constraints import Constraints
from .group import Answer, Group, Member

# The attribute of an exception from Chooser.assign that has the choices that succeeded.
DECIDED = "_assignkit_decided"


class Chooser(ABC):
    """A cooperative assignor that asks choose for the owner of each partition.

    A subclass sets name and defines choose. It may have any other attribute
    that the package docstring lists.

    If it defines constraints(group), Choice.members holds only members that are
    eligible and have room within their limits. For partitions that stay
    together, choose is asked about the first, by topic and number. Unlike in
    Go, no partition moves to make room for another whose eligible members are
    full.
    """

    cooperative = True

    @abstractmethod
    def choose(self, c: Choice, /) -> Member | None:
        """Returns one of c.members, or None to leave the partition unread.

        It gets partitions without an owner first. It is then asked again, with
        its own choices as the owners, until it changes nothing. If it keeps
        changing them, the last ones apply and Answer.stopped says so.

        If it raises an exception, it is still asked about the other partitions.
        The application's fallback then assigns only the partitions for which
        choose has failed.

        It must depend only on c, and must not modify the members or the group.
        """

    def assign(self, group: Group) -> Answer:
        """Returns the final owners. serve withholds the moving partitions."""
        # A default method would make every plugin declare constraints.
        constraints = getattr(self, "constraints", lambda _: Constraints())
        if not callable(constraints):
            raise TypeError(f"constraints must be a method that takes the group; got {constraints!r}")
        group = with_promises(group)
        table = Table(group, constraints(group))
        planner = Planner(table, self.choose)
        owners, settled = planner.plan()
        answer = _answer(table, owners)
        failure = planner.choices.failure
        if failure is not None:
            # An attribute keeps the type and the traceback of the exception.
            vars(failure)[DECIDED] = _without(planner.choices.failed, table, answer)
            raise failure
        if not settled:
            answer.stopped = "stickiness: the function keeps changing its own choices"
        return answer


def _answer(table: Table, owners: Owners) -> Answer:
    """Lists each subscribed partition with its owner, or why it has none."""
    answer = UnitAnswer({m.id: {} for m in table.group.members}, units=table.moves_with)
    declined = _declined(table, owners)
    busy = set(owners)
    # The application rejects the reason "limit" while a subscriber is idle.
    may_be_full = {
        topic: bool(table.limits) and all(m.draining or m.id in busy for m in subscribers)
        for topic, subscribers in table.subscribers.items()
    }
    for i, (topic, partition) in enumerate(table.partitions):
        owner = owners[i]
        if owner is not None:
            answer.members[owner].setdefault(topic.name, []).append(partition)
        elif table.subscribers[topic.name]:
            reason = "limit" if table.eligible[i] and i not in declined and may_be_full[topic.name] else "ineligible"
            answer.unassigned.setdefault(topic.name, {})[partition] = reason
    return answer


def _without(failed: set[Unit], table: Table, answer: Answer) -> Answer:
    """Omits the failed units, and those that only a limit has left unread."""
    omitted = {(table.partitions[i][0].name, table.partitions[i][1]) for unit in failed for i in unit.partitions}
    members = {
        member: {topic: [p for p in numbers if (topic, p) not in omitted] for topic, numbers in owned.items()}
        for member, owned in answer.members.items()
    }
    unread = {
        topic: {p: reason for p, reason in reasons.items() if reason == "ineligible" and (topic, p) not in omitted}
        for topic, reasons in answer.unassigned.items()
    }
    return Answer(members, unassigned=unread)


def _declined(table: Table, owners: Owners) -> set[int]:
    """Returns the partitions without an owner for which a limit has room."""
    counts = Counter(owners)
    room = {member: limit - counts[member] for member, limit in table.limits.items()}
    declined: set[int] = set()
    for unit in table.units:
        size = len(unit.partitions)
        if owners[unit.partitions[0]] is None and any(room.get(m, size) >= size for m in unit.candidates.ids):
            declined.update(unit.partitions)
    return declined
