"""Decides which member of a consumer group reads which partition."""

from assignkit_plugin import Choice, Chooser, Member


class Assignor(Chooser):
    # Members must agree on the name, so renaming it in a running group takes
    # two deploys.
    name = "cooperative-{{.Name}}"
    version = "0.1.0"  # appears in the lock file; raise it with each release
    # Previews judge this assignor by its partition counts. Remove this line if
    # your policy has another aim.
    balances_partitions = True

    def choose(self, c: Choice) -> Member | None:
        """Returns the one of c.members that reads c.partition of c.topic.

        This policy evens out the partitions by capacity. It is sticky: a
        partition stays with its owner unless another member has a lower load.
        Replace it with your own.

        Any member may be the leader, so the result must depend only on c. Do
        not use the time, random numbers, the order of a set, or earlier calls.
        """

        def load(member: Member) -> float:
            return (c.count(member) + 1) / member.capacity

        least = min(c.members, key=load)
        if c.owner is not None and load(c.owner) <= load(least):
            return c.owner
        return least
