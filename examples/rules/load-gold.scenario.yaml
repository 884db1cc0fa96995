topics:
  payments:
    partitions: 2
    weights: [0.6, 0.5] # the same as load_work, for the assertion
    signals: {load_work: [0.6, 0.5], load_backlog: [0, 0]}
  orders:
    partitions: 6
    racks: [[a], [b]]
    weights: [0.4, 0.1, 0.1, 0.1, 0.1, 0.1]
    signals: {load_work: [0.4, 0.1, 0.1, 0.1, 0.1, 0.1], load_backlog: [0, 0, 0, 0, 0, 0]}
members:
  - {id: m1, rack: a, labels: {tier: gold}, signals: {load_speed: 1}}
  - {id: m2, rack: b, labels: {tier: gold}, signals: {load_speed: 1}}
  - {id: m3, rack: a, labels: {tier: silver}, signals: {load_speed: 1}}
events:
  - join: {id: m4, rack: b, labels: {tier: silver}, signals: {load_speed: 1}}
assert:
  - max <= 0.8 # up to 80% utilisation, load prefers a replica's rack
  - all(partitions, .topic != "payments" or .owner in ["m1", "m2"])
