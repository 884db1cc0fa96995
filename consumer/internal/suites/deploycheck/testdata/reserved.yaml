name: reserved
eligible: (partition.number < 4) == (member.labels.revision == "b")
