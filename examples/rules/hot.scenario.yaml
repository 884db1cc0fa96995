topics:
  clicks: {partitions: 12, signals: {rate: [9000, 8000, 7000, 6000, 40, 50, 60, 40, 50, 60, 40, 50]}}
members: 4
events:
  - measure: {clicks: {signals: {rate: {0: 30, 5: 9000}}}}
  - join: 1
  - leave: member-2
assert:
  # Partitions 1 to 3 are hot in every step.
  - 'all(members, let id = .id; count(partitions, .owner == id and .number in 1..3) <= 1)'
  - 'policy.regret == 0'
