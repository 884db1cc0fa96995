name: newest
capacity: 'member.labels.revision == "b" ? 1000 : 1'
