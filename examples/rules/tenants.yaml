# Spreads a busy tenant's partitions over the members. Topics must be named
# signals.KIND.TENANT, such as signals.logs.noisy. Other topics stay unread,
# without a warning.
#
# A partition of the tenant "noisy" weighs five times as much as any other. List
# your own busy tenants in weight. A partition that needs a new owner prefers a
# member whose label "tenant" names its tenant, if balance allows.
name: tenants
eligible: partition.topic matches "^signals[.][a-z]+[.][a-z]+$"
allow_unread: not (partition.topic matches "^signals[.][a-z]+[.][a-z]+$")
weight: '{"noisy": 5}[split(partition.topic, ".")[2]] ?? 1'
prefer: 'member.labels.tenant == split(partition.topic, ".")[2] ? 1 : 0'
