# Spreads the active partitions of each topic evenly, and the idle ones too. The
# application supplies the signal active. While that signal is missing, the
# partitions stay with their owners.
name: active-set
spread: partition.active
