members:
  - {instance: ours, capacity: 2}
  - {instance: "jav*", labels: {tier: gold}, capacity: 5}
  - {rack: vault, labels: {tier: gold}}
  - {instance: newcomer, capacity: 4}
