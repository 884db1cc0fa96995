# Reserves members for urgent records. Your producers send those to the first
# 70% of a topic's partitions, which members with the label bucket=high read.
# Members with bucket=low read the rest. If a bucket has no members, any member
# may read its partitions.
name: priority
eligible: |
  let bucket = partition.number * 10 < partition.count * 7 ? "high" : "low";
  member.labels.bucket == bucket || len(group.members_with["bucket=" + bucket]) == 0
