topics:
  jobs: {partitions: 1000, signals: {active: [0]}}
members: 3
events:
  - measure: {jobs: {signals: {active: {7: 1, 107: 1, 207: 1, 307: 1, 407: 1, 507: 1, 607: 1, 707: 1, 807: 1, 907: 1}}}}
  - measure: {jobs: {signals: {active: {42: 1}}}}
  - measure: {jobs: {signals: {active: {43: 1}}}}
  - measure: {jobs: {signals: {active: {107: 0}}}}
  - measure: {jobs: {signals: {active: {207: 0}}}}
  - measure: {jobs: {signals: {active: {307: 0}}}}
  - join: 1
  - leave: member-1
  - measure: {jobs: {signals: {active: {407: 0}}}}
  - measure: {jobs: {signals: {active: {999: 1}}}}
assert:
  # One move may even out the active partitions, and another the idle ones.
  - 'step.event startsWith "measure" ? moved.total <= 2 : true'
  - 'skew <= 1'
  - 'all(members, let id = .id; count(partitions, .active and .owner == id) <= 5)'
