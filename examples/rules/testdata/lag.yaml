# By lag: who is behind with much has few partitions. Every partition weighs at least 1, so that quiet ones are spread, too.
# As even as it gets within one percent. Where moves cost more than some lag too much, leave the options out.
name: by-lag
weight: partition.lag + 1
options: {tolerance: 0.01, hysteresis: 0}
