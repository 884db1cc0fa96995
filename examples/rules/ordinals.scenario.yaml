topics: {orders: 9}
members:
  - {id: c, labels: {host: app-0}}
  - {id: b, labels: {host: app-1}}
  - {id: a, labels: {host: app-2}}
events:
  - leave: b
  - join: {id: d, labels: {host: app-1}}
  - join: {id: e, labels: {host: laptop}} # has no ordinal, and gets nothing
assert:
  - unassigned == 0
  - all(partitions, .number % 3 != 0 or .owner == "c")
  - all(partitions, .number % 3 != 1 or .owner in ["b", "d"] or len(members) == 2)
  - all(partitions, .number % 3 != 2 or .owner == "a")
