// Command join joins two topics, orders and payments, by key. The topics are
// co-partitioned, so an order and its payment have the same partition number.
// Assignment rules keep both partitions on the same member, even during a
// rebalance.
//
// The example runs on an in-process cluster. While records arrive, one member
// starts, a second joins and the first leaves. Unmatched records move to the
// new owner with their partitions. Finally, the example compares its output
// with a batch join of all records.
package main

import (
	"context"
	"log"
	"os"
)

func main() {
	if err := show(context.Background(), os.Stdout); err != nil {
		log.Fatal(err)
	}
}
