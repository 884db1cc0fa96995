# A StatefulSet: partition n goes to the pod whose ordinal is n modulo the number
# of pods, so it finds its state on that pod's volume. While that pod is away,
# the others read it. Set the label host to the pod's name, such as app-2.
# The highest ordinal gives the number of pods. Write the number itself there if
# the last pod's absence must not count as scaling down.
name: ordinals
eligible: |
  let numbered = filter(group.hosts, # matches "-[0-9]{1,4}$");
  let pods = (max(map(numbered, int(last(split(#, "-"))))) ?? 0) + 1;
  let suffix = "-" + string(partition.number % pods);
  member.host endsWith suffix || none(group.hosts, # endsWith suffix)
