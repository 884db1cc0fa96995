# Gives each partition to a member whose rack has a replica of it. If there is
# no such member, the partition stays unread. Any member may read a partition
# whose racks are unknown, or whose topic starts with "global.".
name: zone-first
eligible: member.rack in partition.racks || len(partition.racks) == 0 || partition.topic startsWith "global."
