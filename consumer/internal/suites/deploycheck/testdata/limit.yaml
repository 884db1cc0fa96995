name: limited
limit: 8
eligible: member.labels.tier != "trial"
