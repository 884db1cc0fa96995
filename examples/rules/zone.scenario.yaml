topics:
  orders: {partitions: 6, racks: [[a, b], [b, c], [c, a]]}
  global.rates: {partitions: 3, racks: [[a, b, c]]}
members:
  - {id: m1, rack: a}
  - {id: m2, rack: b}
  - {id: m3, rack: c}
events:
  - join: {id: m4, rack: a}
  - leave: [m1, m4]
assert:
  - rack_misses == 0
  - unassigned == 0
