name: gold
eligible: member.labels.tier == "gold" || partition.topic != "payments" && partition.topic != "payments-eu"
