# Balances lag, so a member whose partitions are far behind gets fewer of them.
# Every partition weighs at least 1, so that quiet ones are spread too.
name: by-lag
weight: partition.lag + 1
# These options balance to within 1%. Leave them out if moves cost you more than
# uneven lag does.
options: {tolerance: 0.01, hysteresis: 0}
