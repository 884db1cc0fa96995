# By measured load. A partition weighs the handler time that arrives per second,
# plus what clears its backlog in 20 s. A member's capacity is its measured speed.
name: by-load
weight: partition.signals.load_work + partition.signals.load_backlog / 20 + 0.0001
capacity: number(member.signals, "load_speed", 1)
options: {tolerance: 0.1, hysteresis: 0.15}
