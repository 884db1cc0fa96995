# Keeps one site active and another on standby. Members with the label
# site=first read all partitions. The others take over while none of those is
# available.
#
# A member of the first site gets partitions only once it has been up for ten
# minutes (600 s), so a crash loop moves nothing. That wait does not apply if
# every member has been up for less than ten minutes, as when the whole group
# has just started.
name: active-standby
eligible: member.labels.site != "first" || member.uptime >= 600 || group.uptime < 600
capacity: 'member.labels.site == "first" ? 1 : 0'
