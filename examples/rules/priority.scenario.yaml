topics: {orders: 10}
members:
  - {id: high-1, labels: {bucket: high}}
  - {id: high-2, labels: {bucket: high}}
  - {id: low-1, labels: {bucket: low}}
events:
  - grow: {orders: 20}
  - leave: low-1
  - join: {id: low-2, labels: {bucket: low}}
assert:
  - unassigned == 0
  - all(members, .labels.bucket == "high" or .partitions * 10 == len(partitions) * 3)
  - all(partitions, .number * 10 >= len(partitions) * 7 or .owner startsWith "high")
