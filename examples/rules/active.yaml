# Spreads the active partitions of each topic evenly, and the idle ones too. The
# application supplies the signal active. While that signal is missing, a new
# member takes partitions from only one other member.
name: active-set
spread: partition.active
