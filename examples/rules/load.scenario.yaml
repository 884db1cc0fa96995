topics:
  orders:
    partitions: 8
    weights: [0.9, 0.05, 0.4, 0.05, 0.05, 0.4, 0.1, 0.05] # the same as load_work, for the assertion
    signals:
      load_work: [0.9, 0.05, 0.4, 0.05, 0.05, 0.4, 0.1, 0.05]
      load_backlog: [0, 0, 0, 0, 0, 0, 0, 0]
members:
  - {id: m1, signals: {load_speed: 1}}
  - {id: m2, signals: {load_speed: 1}}
  - {id: m3, signals: {load_speed: 1}}
events:
  - join: {id: m4, signals: {load_speed: 1}}
  - leave: m2
assert:
  - max <= 0.9 # the heaviest partition has a member to itself
