# Measured load within a policy: payments stays with gold members.
name: by-load-gold
eligible: member.labels.tier == "gold" || partition.topic != "payments"
balance: load
