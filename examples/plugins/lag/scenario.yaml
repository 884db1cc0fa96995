topics:
  orders: {partitions: 8, weights: [9000, 100, 4000, 100, 100, 4000, 800, 100]}
members: 3
events:
  - join: 1
  - leave: member-2
assert:
  - max <= 9000 # the heaviest partition alone
