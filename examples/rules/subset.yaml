# Each topic is confined to two hosts, so a bad topic cannot slow down the rest.
# They are those with the highest hash for the topic. A host that comes or goes
# thus changes only the subsets that it is in. Members need the label host.
name: subset
eligible: |
  let topic = partition.topic + "/";
  let own = hash(topic + member.host);
  len(group.hosts) == 0 || member.host in group.hosts && count(group.hosts, hash(topic + #) > own) < 2
