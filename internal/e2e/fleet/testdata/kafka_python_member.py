"""A kafka-python consumer. Arguments: TOPIC,... BROKER GROUP, and more keyword arguments as Python source."""

import os
import sys

from kafka import KafkaConsumer
from kafka.coordinator.assignors.range import RangePartitionAssignor
from kafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from kafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor


def main() -> None:
    parent = os.getppid()
    topics, broker, group, source = sys.argv[1:]
    classes = (RangePartitionAssignor, RoundRobinPartitionAssignor, StickyPartitionAssignor)
    settings = eval(f"dict({source})", {c.__name__: c for c in classes})
    consumer = KafkaConsumer(
        *topics.split(","), bootstrap_servers=broker, group_id=group, heartbeat_interval_ms=200, **settings
    )
    # With short polls, kafka-python sometimes stalls in a rebalance, under any assignor.
    while os.getppid() == parent:
        consumer.poll(timeout_ms=60_000)


if __name__ == "__main__":
    main()
