# Balances lag, so a member whose partitions are far behind gets fewer of them.
# Every partition weighs at least 1, so that quiet ones are spread too.
name: by-lag
weight: partition.lag + 1
options: {tolerance: 0.01, hysteresis: 0}
