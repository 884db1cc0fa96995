package strategytest

import (
	"fmt"
	"math/rand/v2"
)

// The forms of generated names. Real names have dots, hyphens, underscores and
// digits in any place, which breaks code that joins and splits them.
var (
	topicForms = []string{
		"orders.v%d", "billing-events-%d", "%d-audit_log", "db1.public.table_%d", "app-KSTREAM-%010d-repartition",
	}
	clientForms = []string{"consumer-billing.eu-%d", "web-7d9f8c-%d", "kafka-python-2.0.%d", "app_%d@10.0.0.1"}
)

// topicName returns a different name for each number.
func topicName(number int) string {
	return fmt.Sprintf(topicForms[number%len(topicForms)], number)
}

// clientID returns a different client id for each number.
func clientID(number int) string {
	return fmt.Sprintf(clientForms[number%len(clientForms)], number)
}

// memberID returns an id as Kafka makes it: the client id, or a static member's
// instance id, and a UUID.
func memberID(prefix string, number int) string {
	random := rand.New(rand.NewPCG(uint64(number), 2029))
	return fmt.Sprintf("%s-%08x-%04x-%04x-%04x-%012x", prefix,
		random.Uint32(), random.IntN(1<<16), random.IntN(1<<16), random.IntN(1<<16), random.Int64N(1<<48))
}
