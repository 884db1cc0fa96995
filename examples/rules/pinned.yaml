# Pins partitions of the topic ledger to static members, by instance id:
# ledger-a reads 0 and 1, and ledger-b reads 2 and 3. Any subscriber may read
# the other topics.
#
# While one of those members is down, its partitions stay unread. So does any
# partition of ledger that the table omits, so list them all.
name: pinned
eligible: |
  partition.topic != "ledger" ||
  partition.number in ({"ledger-a": [0, 1], "ledger-b": [2, 3]}[member.instance] ?? [])
