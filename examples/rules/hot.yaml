# Keeps a topic's hot partitions apart, so that no member gets more than its
# share of them. The leader measures the rate, in records per second.
#
# Choose a threshold far from the partitions' usual rates. A partition whose rate
# keeps crossing the threshold changes its class each time, which can cause moves.
name: hot-apart
spread: partition.rate > 1000
