# Balances only the active partitions, for a topic in which most are idle. An
# inactive partition weighs nothing and stays with its owner.
#
# When a partition becomes active or inactive, at most one partition moves. That
# is why tolerance and hysteresis are 0: higher values would postpone moves, and
# then make several at once.
name: active-set
weight: 'partition.active ? 1 : 0'
options: {tolerance: 0, hysteresis: 0}
