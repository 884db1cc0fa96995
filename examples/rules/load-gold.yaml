# Balances the load that members measure, but gives the topic payments only to
# members with the label tier=gold. Without such a member, it stays unread.
name: by-load-gold
eligible: member.labels.tier == "gold" || partition.topic != "payments"
balance: load
