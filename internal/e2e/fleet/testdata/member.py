"""A librdkafka consumer that reports its partitions, with the arguments and output of Member.java."""

import os
import sys
from collections.abc import Callable

from confluent_kafka import Consumer, KafkaError, TopicPartition


def reporter(change: str) -> Callable[[Consumer, list[TopicPartition]], None]:
    def report(_: Consumer, partitions: list[TopicPartition]) -> None:
        for p in partitions:
            print(change, p.topic, p.partition, flush=True)
            if not sys.stdin.read(1):
                sys.exit(1)

    return report


def main() -> None:
    parent = os.getppid()
    consumer = Consumer(dict(arg.split("=", 1) for arg in sys.argv[2:]))
    consumer.subscribe(
        sys.argv[1].split(","), on_assign=reporter("assigned"), on_revoke=reporter("revoked"), on_lost=reporter("lost")
    )
    while os.getppid() == parent:
        message = consumer.poll(1)
        error = message.error() if message is not None else None
        if error is not None and error.code() != KafkaError.UNKNOWN_TOPIC_OR_PART:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
