# Priority buckets. Producers send urgent records to the first 70% of a topic's
# partitions. Members read the bucket that their label names, and any bucket
# that has no members.
name: priority
eligible: |
  let bucket = partition.number * 10 < partition.count * 7 ? "high" : "low";
  member.labels.bucket == bucket || len(group.members_with["bucket=" + bucket]) == 0
