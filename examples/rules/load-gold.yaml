# Measured load within a policy: payments stays with gold members, and a member in
# a replica's rack is preferred where the balance allows it.
name: by-load-gold
eligible: member.labels.tier == "gold" || partition.topic != "payments"
weight: partition.signals.load_work + partition.signals.load_backlog / 20 + 0.0001
capacity: number(member.signals, "load_speed", 1)
prefer: "member.rack in partition.racks ? 1 : 0"
options: {tolerance: 0.1, hysteresis: 0.15}
