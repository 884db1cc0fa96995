"""Runs a project's assignor on 10,000 partitions and 200 members.

It prints CPU times, but limits only the calls of choose, as those do not depend
on the machine. Run it in the project: python3 - < large.py
"""

import time
from unittest import mock

from assignkit_plugin import Choice, Group, Member, Topic
from assignor import Assignor

TOPICS = [Topic(f"topic{i:03}", 100) for i in range(100)]
NAMES = [topic.name for topic in TOPICS]


def rebalance(event: str, members: list[Member], most_calls: int) -> list[Member]:
    """Returns the members with their new partitions."""
    assignor = Assignor()
    choose = assignor.choose
    calls = 0

    def count_and_choose(c: Choice) -> Member | None:
        nonlocal calls
        calls += 1
        return choose(c)

    start = time.process_time()
    with mock.patch.object(assignor, "choose", count_and_choose):
        owned = assignor.assign(Group("large", 2, members[0].id, TOPICS, members)).members
    print(f"{event}: {calls} calls, {time.process_time() - start:.2f} s of CPU time")
    assert calls <= most_calls, f"{event}: {calls} calls, want at most {most_calls}"
    counts = [sum(map(len, partitions.values())) for partitions in owned.values()]
    assert sum(counts) == 10_000 and max(counts) - min(counts) <= 1, f"{event}: {counts}, want 10,000 spread evenly"
    return [Member(m.id, NAMES, owned[m.id], generation=1) for m in members]


stable = rebalance("fresh", [Member(f"m{i:03}", NAMES) for i in range(200)], 20_000)
rebalance("join", [*stable, Member("new", NAMES)], 11_000)
rebalance("leave", stable[1:], 11_000)
