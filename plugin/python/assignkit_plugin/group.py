"""Data classes for an assignor's input and output."""

from __future__ import annotations

from dataclasses import dataclass, field

# Partitions by topic.
Partitions = dict[str, list[int]]

REASONS = ("withheld", "ineligible", "limit", "draining")


@dataclass
class Topic:
    """A topic of the group. Its partitions are numbered from 0."""

    name: str
    partitions: int
    weights: list[float] = field(default_factory=list)  # weight of each partition; empty if all are 1
    racks: list[list[str]] = field(default_factory=list)  # replica racks of each partition; empty if unknown
    # The rack of each partition's leader, or "" if unknown. Empty if all are unknown.
    leader_racks: list[str] = field(default_factory=list)
    signals: dict[str, list[float]] = field(default_factory=dict)  # per-partition values by name, such as "lag"


@dataclass
class Member:
    """A group member, with the metadata that it sent when it joined.

    Its owned partitions may be stale or also claimed by another member. Group.keepers resolves such conflicts.
    """

    id: str
    topics: list[str]  # subscribed topics; may include topics that are not in Group.topics
    owned: Partitions = field(default_factory=dict)
    generation: int = -1  # generation of its last assignment, or -1 if it had none
    instance_id: str = ""  # set for a static member
    rack: str = ""
    releasing: Partitions = field(default_factory=dict)  # owned partitions that it is already releasing
    expecting: Partitions = field(default_factory=dict)  # partitions promised to it in an earlier round
    capacity: int = 1  # its share of the load relative to other members
    draining: bool = False  # if True, it should keep only partitions that no other member can take
    labels: dict[str, str] = field(default_factory=dict)
    user_data: bytes = b""  # the result of user_data() in the member's process
    uptime: float = 0.0  # in seconds; 0 if not reported
    signals: dict[str, float] = field(default_factory=dict)  # the member's measurements, by name


@dataclass
class Group:
    """A consumer group. Do not modify it.

    Topics are sorted by name. Static members come first, sorted by instance id, followed by the others, sorted by id.
    """

    name: str
    generation: int  # the generation that this rebalance creates
    leader: str
    topics: list[Topic]
    members: list[Member]

    def subscribers(self) -> dict[str, list[Member]]:
        """Returns each topic's subscribers, in member order."""
        found: dict[str, list[Member]] = {t.name: [] for t in self.topics}
        for m in self.members:
            for topic in set(m.topics):
                if topic in found:
                    found[topic].append(m)
        return found

    def keepers(self) -> dict[str, list[str | None]]:
        """Returns, by topic and partition, the id of the current owner if it may keep the partition, or None.

        If several members claim a partition, the highest generation wins. Within a generation, a member that
        subscribes to the topic wins. If there is still a tie, nobody wins.
        """
        claims = self._best_claims()
        return {topic: [c[1] if c and c[0][1] else None for c in row] for topic, row in claims.items()}

    def _best_claims(self) -> dict[str, list]:
        """Returns, by topic and partition, ((generation, subscribed), member id), or None if nobody claims it.

        The member id is None after a tie.
        """
        best: dict[str, list] = {t.name: [None] * t.partitions for t in self.topics}
        for m in self.members:
            subscribed = set(m.topics)
            for topic, partitions in m.owned.items():
                row = best.get(topic, ())
                rank = (m.generation, topic in subscribed)
                for p in partitions:
                    if not 0 <= p < len(row):
                        continue
                    if row[p] is None or rank > row[p][0]:
                        row[p] = (rank, m.id)
                    elif rank == row[p][0] and row[p][1] != m.id:
                        row[p] = (rank, None)
        return best


@dataclass
class Answer:
    """The result of assign: the assignment and optional details."""

    members: dict[str, Partitions]  # by member id; omitted members get no partitions
    unassigned: dict[str, dict[int, str]] = field(default_factory=dict)  # topic -> partition -> one of REASONS
    user_data: dict[str, bytes] = field(default_factory=dict)  # by member id; sent with the member's assignment
    stopped: str = ""  # the objective being optimized when the work budget ran out, or ""
    # The policy means to leave these unread, so the application does not warn of them. They must also be in
    # unassigned.
    intended: Partitions = field(default_factory=dict)


@dataclass
class Assignment:
    """The partitions and user data that one member received."""

    group: str
    generation: int
    member: str
    partitions: Partitions
    user_data: bytes
