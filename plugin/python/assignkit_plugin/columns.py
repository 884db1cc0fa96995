"""Converts between the plugin protocol's columnar messages and the classes in group.py, and validates requests."""

from __future__ import annotations

from . import assignor_pb2 as pb
from ._cooperative import UnitAnswer, find_withheld
from .group import REASONS, Answer, Assignment, Group, Member, Partitions, Topic

# The largest message in bytes, in either direction.
MAX_MESSAGE = 64 << 20


class Malformed(ValueError):
    """A request is inconsistent, for example because an index is out of range."""


def group(request: pb.AssignRequest) -> Group:
    """Decodes the group in a request."""
    names, sizes = list(request.topics), list(request.partition_counts)
    if len(sizes) > len(names):
        raise Malformed(f"{len(sizes)} partition counts for {len(names)} topics")
    if any(n < 0 for n in sizes) or sum(sizes) > MAX_MESSAGE:
        raise Malformed("a partition count is negative or the total is too large")
    topics = [Topic(name, n) for name, n in zip(names, sizes)]
    racks = list(request.racks)
    for d in request.details:
        topic = _at(topics, d.topic, "topic")
        topic.weights = list(d.weights)
        topic.racks = _runs(d.rack_counts, [_at(racks, r, "rack") for r in d.racks])
        topic.leader_racks = [_at(racks, r - 1, "rack") if r else "" for r in d.leader_racks]
        topic.signals = {s.name: list(s.values) for s in d.signals}
        for column in (topic.weights, topic.racks, topic.leader_racks, *topic.signals.values()):
            if len(column) not in (0, topic.partitions):
                raise Malformed(
                    f"topic {topic.name!r} has {topic.partitions} partitions but details for {len(column)}"
                )
    subscriptions = [[_at(names, t, "topic") for t in s.topics] for s in request.subscriptions]
    owned = _owned(topics, len(request.members), list(request.owners))
    members = [_member(m, names, subscriptions, of) for m, of in zip(request.members, owned)]
    if len({m.id for m in members}) < len(members):
        raise Malformed("duplicate member id")
    return Group(request.group, request.generation, request.leader, topics, members)


def _owned(topics: list[Topic], members: int, owners: list[int]) -> list[Partitions]:
    """Returns each member's undisputed partitions, decoded from AssignRequest.owners."""
    owned: list[Partitions] = [{} for _ in range(members)]
    total = sum(t.partitions for t in topics)
    if owners and len(owners) != total:
        raise Malformed(f"owners has {len(owners)} entries, but the group has {total} partitions")
    if owners and not 0 <= min(owners) <= max(owners) <= members:
        raise Malformed(f"owners range from {min(owners)} to {max(owners)}, but the group has {members} members")
    start = 0
    for t in topics:
        for p, owner in enumerate(owners[start : start + t.partitions]):
            if owner:
                owned[owner - 1].setdefault(t.name, []).append(p)
        start += t.partitions
    return owned


def _member(m: pb.Member, names: list[str], subscriptions: list[list[str]], owned: Partitions) -> Member:
    for topic, numbers in partitions(m.owned, names).items():
        owned.setdefault(topic, []).extend(numbers)
    return Member(
        id=m.id,
        topics=_at(subscriptions, m.subscription, "subscription"),
        owned=owned,
        generation=m.generation,
        instance_id=m.instance_id,
        rack=m.rack,
        releasing=partitions(m.releasing, names),
        expecting=partitions(m.expecting, names),
        capacity=m.capacity or 1,
        draining=m.draining,
        labels=dict(m.labels),
        user_data=m.user_data,
        uptime=m.uptime_ns / 1e9,
        signals=dict(m.signals),
    )


def partitions(columns: pb.Partitions, names: list[str]) -> Partitions:
    """Decodes partitions by topic. names is the topic list that the indexes refer to."""
    if len(columns.topics) != len(columns.counts):
        raise Malformed(f"{len(columns.counts)} partition counts for {len(columns.topics)} topics")
    out: Partitions = {}
    for topic, run in zip(columns.topics, _runs(columns.counts, list(columns.partitions))):
        out.setdefault(_at(names, topic, "topic"), []).extend(run)
    return out


def assignment(request: pb.OnAssignmentRequest) -> Assignment:
    """Decodes a member's assignment."""
    given = partitions(request.partitions, list(request.topics))
    return Assignment(request.group, request.generation, request.member, given, request.user_data)


def _at(values, index: int, what: str):
    if not 0 <= index < len(values):
        raise Malformed(f"{what} index {index} is out of range for {len(values)} entries")
    return values[index]


def _runs(counts, values: list) -> list[list]:
    """Splits a list into lists of the given lengths."""
    if any(n < 0 for n in counts) or sum(counts) != len(values):
        raise Malformed(f"counts are negative or do not match the values: total {sum(counts)}, {len(values)} values")
    out, start = [], 0
    for n in counts:
        out.append(values[start : start + n])
        start += n
    return out


def response(g: Group, answer: Answer | dict[str, Partitions], cooperative: bool = False) -> pb.AssignResponse:
    """Encodes an assignment. Raises ValueError if it cannot be encoded; the application checks the rest.

    If cooperative is true, partitions that another member still owns are withheld for a round.
    """
    if not isinstance(answer, Answer):
        answer = Answer(answer)
    writer = _Writer(g)
    out = pb.AssignResponse(stopped=answer.stopped)
    owners = writer.owners(answer.members)
    units = answer.units if isinstance(answer, UnitAnswer) else []
    withheld = _withhold(g, owners, units) if cooperative else {}
    has_causes = any(cause for _, cause in withheld.values())
    intended = writer.intended(answer)
    out.owners.extend(owners)
    for number, reason in sorted(writer.unassigned(answer.unassigned) + [(i, "withheld") for i in withheld]):
        out.unassigned.partitions.append(number)
        out.unassigned.reasons.append(1 + REASONS.index(reason))
        owner, cause = withheld.get(number, (0, 0))
        if withheld:
            out.unassigned.for_members.append(owner)
        if has_causes:
            out.unassigned.with_partitions.append(cause)
        if intended:
            out.unassigned.intended.append(number in intended)
    for member, data in answer.user_data.items():
        out.user_data[writer.member(member)] = data
    return out


def _withhold(g: Group, owners: list[int], units: list[int]) -> dict[int, tuple[int, int]]:
    """Clears the entries of owners whose partitions wait for the next round.

    Returns their entries of for_members and with_partitions, by index.
    """
    ids = [g.members[owner - 1].id if owner else None for owner in owners]
    withheld = {}
    for i, cause in find_withheld(g, ids, units).items():
        withheld[i] = (owners[i], 0 if cause is None else cause + 1)
        owners[i] = 0
    return withheld


def _invalid(rule: str, detail: str) -> ValueError:
    """Returns an error that names the broken rule, from which "plugin test" chooses its advice."""
    return ValueError(f"the assignment is invalid: {rule}: {detail}")


class _Writer:
    """Maps members and partitions to their indexes in the protocol."""

    def __init__(self, g: Group):
        self.members = {m.id: i for i, m in enumerate(g.members)}
        self.topics: dict[str, tuple[int, int]] = {}  # index of the first partition, partition count
        self.total = 0
        for t in g.topics:
            self.topics[t.name] = (self.total, t.partitions)
            self.total += t.partitions

    def member(self, member: str) -> int:
        if member not in self.members:
            raise _invalid("member", f"it contains unknown member {member!r}")
        return self.members[member]

    def numbers(self, topic: str, numbers) -> list[int]:
        if topic not in self.topics:
            raise _invalid("topic", f"it contains unknown topic {topic!r}")
        base, size = self.topics[topic]
        for p in numbers:
            if not 0 <= p < size:
                detail = f"it contains partition {p} of topic {topic!r}, which has {size} partitions"
                raise _invalid("partition", detail)
        return [base + p for p in numbers]

    def owners(self, plan: dict[str, Partitions]) -> list[int]:
        owners = [0] * self.total
        for member, lists in plan.items():
            owner = self.member(member) + 1
            for topic, numbers in lists.items():
                for i in self.numbers(topic, numbers):
                    if owners[i]:
                        number = i - self.topics[topic][0]
                        raise _invalid("once", f"partition {number} of topic {topic!r} is assigned twice")
                    owners[i] = owner
        return owners

    def unassigned(self, reasons: dict[str, dict[int, str]]) -> list[tuple[int, str]]:
        found = []
        for topic, of in sorted(reasons.items()):
            for p, reason in sorted(of.items()):
                if reason not in REASONS:
                    raise _invalid("reason", f"unknown reason {reason!r}; valid reasons are {REASONS}")
                found.append((self.numbers(topic, [p])[0], reason))
        return found

    def intended(self, answer: Answer) -> set[int]:
        found: set[int] = set()
        for topic, reasons in answer.unassigned.items():
            if unread := reasons.keys() & answer.intended.get(topic, []):
                found.update(self.numbers(topic, unread))
        return found
