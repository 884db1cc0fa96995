# The rules solver on the load signals, which the benchmarks compare with load.
name: by-load
weight: partition.signals.load_work + partition.signals.load_backlog / 20 + 0.0001
capacity: number(member.signals, "load_speed", 1)
options: {tolerance: 0.1, hysteresis: 0.15}
