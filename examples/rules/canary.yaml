# A canary: members of the new version have five percent of the partitions together, however many they are.
# Each gets a whole number of partitions, so that rounding does not add up. Some get none if there are too few.
name: canary
capacity: |
  let canaries = group.members_with["version=canary"];
  let others = group.members - group.draining - len(canaries);
  let share = max(round(0.05 * group.partitions), 1);
  others == 0 ? 1 :
  member.id in canaries ? floor((share + count(canaries, # > member.id)) / len(canaries)) :
  max(group.partitions - share, 1) / others
