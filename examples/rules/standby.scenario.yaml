topics: {orders: 4}
members: # they have all just been started
  - {id: a1, labels: {site: first}, uptime: 2}
  - {id: a2, labels: {site: first}, uptime: 1}
  - {id: b1, labels: {site: second}, uptime: 1}
events:
  - set: {member: "*", uptime: 24h}
  - leave: [a1, a2]
  - join: {id: a3, labels: {site: first}, uptime: 1} # must wait ten minutes
  - set: {member: a3, uptime: 9m}
  - set: {member: a3, uptime: 10m}
  - leave: b1
  - join: {id: b2, labels: {site: second}, uptime: 1}
assert:
  - 'any(members, .labels.site == "first" and .uptime >= 600) ? all(members, .labels.site == "first" or .partitions == 0) : true'
  - 'any(members, .uptime >= 600) ? all(members, .labels.site == "second" or .uptime >= 600 or .partitions == 0) : true'
  - unassigned == 0
