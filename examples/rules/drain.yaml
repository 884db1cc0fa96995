# Moves partitions out of zone b. Its members get capacity 0, so they keep only
# the partitions that no member in another zone can take. Replace "b" with the
# rack that you want to empty.
name: drain-zone
capacity: 'member.rack == "b" ? 0 : member.capacity'
