"""Decides which member of a consumer group reads which partition."""

from collections import Counter

from assignkit_plugin import Answer, Group, Member

# A partition that changes hands more often shows that choose never settles.
MAX_CHANGES = 20


def choose(readers: list[Member], owner: Member | None, counts: Counter[str]) -> Member:
    """Returns the member that should read a partition.

    This policy evens out the partitions by capacity. It is sticky: a partition
    stays with its owner unless another member has a lower load. Replace it with
    your own. counts has each member's other partitions, by member id.
    """

    def load(member: Member) -> float:
        return (counts[member.id] + 1) / member.capacity

    least = min(readers, key=load)
    if owner is not None and load(owner) <= load(least):
        return owner
    return least


class Assignor:
    """Calls choose for each partition, until it changes nothing.

    Any member may be the leader, so the result must depend only on the group.
    Do not use the time, random numbers, the order of a set, or earlier calls.
    """

    # Members must agree on the name, so renaming it in a running group takes
    # two deploys.
    name = "cooperative-standalone"
    version = "0.1.0"  # appears in the lock file; raise it with each release
    cooperative = True  # a rebalance stops only the partitions that move
    # Previews judge this assignor by its partition counts. Remove this line if
    # your policy has another aim.
    balances_partitions = True

    def assign(self, group: Group) -> Answer:
        # A draining member gets only the topics that no other member reads.
        readers = {
            topic: [m for m in members if not m.draining] or members for topic, members in group.subscribers().items()
        }
        owners: dict[tuple[str, int], Member] = {}
        counts: Counter[str] = Counter()
        unowned = []
        owned = []
        for topic, keepers in group.keepers().items():
            by_id = {m.id: m for m in readers[topic]}
            for partition, keeper in enumerate(keepers):
                if keeper is not None and keeper in by_id:
                    owners[topic, partition] = by_id[keeper]
                    counts[keeper] += 1
                    owned.append((counts[keeper], topic, partition))
                elif by_id:
                    unowned.append((topic, partition))

        def settle(partitions: list[tuple[str, int]]) -> bool:
            changes: Counter[tuple[str, int]] = Counter()
            while max(changes.values(), default=0) <= MAX_CHANGES:
                total = changes.total()
                for topic, partition in partitions:
                    before = owners.get((topic, partition))
                    if before is not None:
                        counts[before.id] -= 1
                    owner = choose(readers[topic], before, counts)
                    owners[topic, partition] = owner
                    counts[owner.id] += 1
                    if owner is not before:
                        changes[topic, partition] += 1
                if changes.total() == total:
                    return True
            return False

        # For the fewest moves, place the unowned partitions first, and then let
        # the members with the most partitions give some up.
        settle(unowned)
        settled = settle(unowned + [(topic, partition) for _, topic, partition in sorted(owned, reverse=True)])

        assignment: dict[str, dict[str, list[int]]] = {m.id: {} for m in group.members}
        for topic, partition in sorted(owners):
            assignment[owners[topic, partition].id].setdefault(topic, []).append(partition)
        return Answer(assignment, stopped="" if settled else "stickiness: the function keeps changing its own choices")
