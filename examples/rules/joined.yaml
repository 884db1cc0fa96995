# Keeps partitions with the same number on one member, so that it can join their
# topics. For example, orders-3 and payments-3 have the same owner, and move at
# the same time.
name: joined
together: partition.number
