# Gives the members with the label version=canary 5% of the partitions in total,
# and at least one. To change the share, edit 0.05.
#
# Each canary's capacity is a whole number of partitions, so that rounding
# cannot raise the total. If there are more canaries than partitions in the
# share, some get none.
name: canary
capacity: |
  let canaries = group.members_with["version=canary"];
  let others = group.members - group.draining - len(canaries);
  let share = max(round(0.05 * group.partitions), 1);
  others == 0 ? 1 :
  member.id in canaries ? floor((share + count(canaries, # > member.id)) / len(canaries)) :
  max(group.partitions - share, 1) / others
