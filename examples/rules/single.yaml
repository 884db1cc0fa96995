# Gives each member at most one partition. If there are more partitions than
# members, the rest stay unread until more members join.
name: single
limit: 1
