topics: {audit: 6, clicks: 6, orders: 6, payments: 6}
members:
  - {id: m1, labels: {host: node-1}}
  - {id: m2, labels: {host: node-2}}
  - {id: m3, labels: {host: node-3}}
  - {id: m4, labels: {host: node-4}}
events:
  - join: {id: m5, labels: {host: node-5}}
  - set: {member: m2, capacity: 0}
  - leave: m2
assert:
  - unassigned == 0
  - |
    all(["audit", "clicks", "orders", "payments"], let topic = #;
      count(members, let id = .id; any(partitions, .topic == topic and .owner == id)) <= 2)
