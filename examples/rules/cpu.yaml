# Assigns partitions in proportion to each member's label "cpu". A member counts
# as 2 CPUs if that label is missing or is not a number.
name: by-cpu
capacity: number(member.labels, "cpu", 2)
