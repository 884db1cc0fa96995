topics: {audit: 2, signals.logs.noisy: 4, signals.traces.noisy: 4, signals.logs.quiet: 4, signals.traces.quiet: 4}
members:
  - m1
  - m2
  - {id: m3, labels: {tenant: quiet}}
  - m4
assert:
  - all(members, let id = .id; count(partitions, .owner == id and .topic endsWith ".noisy") == 2)
  - unassigned == 2 # audit belongs to no tenant
