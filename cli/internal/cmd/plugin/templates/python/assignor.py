"""Decides which member of a consumer group reads which partition."""

from assignkit_plugin import Choice, Chooser, Member


class Assignor(Chooser):
    # The protocol name that members offer when they join the group. All members
    # must offer a common name, so renaming the assignor in a running group takes
    # two deploys: one that offers both names, and one that drops the old name.
    name = "cooperative-{{.Name}}"
    version = "0.1.0"  # appears in the lock file; raise it with each release
    # This assignor aims at even partition counts, so previews such as
    # "assignctl simulate" judge its assignments by those counts. Remove the next
    # line if your policy has another aim.
    balances_partitions = True

    def choose(self, c: Choice) -> Member | None:
        """Returns the member that should read c.partition of c.topic.

        The result is one of c.members, or None to leave the partition unread.

        This policy evens out the partitions in proportion to the members'
        capacities. It is sticky: a partition stays with its owner unless
        another member has a lower load. Replace it with your own policy.

        Any member may become the group leader and run this method, and all must
        reach the same result. So the result must depend only on c. Do not use
        the time, random numbers, the order of a set, or earlier calls.
        """

        def load(member: Member) -> float:
            return (c.count(member) + 1) / member.capacity

        least = min(c.members, key=load)
        if c.owner is not None and load(c.owner) <= load(least):
            return c.owner
        return least
