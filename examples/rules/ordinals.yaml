# For a StatefulSet: partition n goes to the pod whose ordinal is n modulo the
# number of pods, so its state stays on that pod's volume. While that pod is
# down, the other pods read the partition. Set each member's label "host" to its
# pod's name, such as app-2.
#
# The rule takes the highest ordinal plus 1 as the number of pods. So when the
# last pod is down, partitions move as in a scale-down. To avoid that, write a
# fixed number, as in "let pods = 3;".
name: ordinals
eligible: |
  let numbered = filter(group.hosts, # matches "-[0-9]{1,4}$");
  let pods = (max(map(numbered, int(last(split(#, "-"))))) ?? 0) + 1;
  let suffix = "-" + string(partition.number % pods);
  member.host endsWith suffix || none(group.hosts, # endsWith suffix)
