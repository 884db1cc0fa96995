name: standby
capacity: 'member.labels.site == "second" ? 0 : 1'
