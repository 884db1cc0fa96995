# Confines each topic to two hosts, so that a bad topic cannot slow down the
# other hosts. Give each member the label "host".
#
# A topic goes to the two hosts with the highest hash of topic and host name. So
# when a host joins or leaves, a topic's pair changes only if that host is one
# of the two.
name: subset
eligible: |
  let topic = partition.topic + "/";
  let own = hash(topic + member.host);
  len(group.hosts) == 0 || member.host in group.hosts && count(group.hosts, hash(topic + #) > own) < 2
