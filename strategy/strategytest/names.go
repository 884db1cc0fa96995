package strategytest

import (
	"fmt"
	"math/rand/v2"
)

// The forms of generated names. Real names have dots, hyphens, underscores,
// capitals and digits in any place, and one may begin with another. That breaks
// code that joins and splits them.
var (
	topicForms = []struct{ name, suffix string }{
		{"billing-events-%d", "-retry"},
		{"orders.v%d", ".DLT"},
		{"%d_audit_log", "2"},
		{"db1.public.table_%d", "-1"},
		{"app-KSTREAM-%010d", "-repartition"},
		{"ClickStream%d", "EU"},
	}
	clientForms = []string{"consumer-billing.eu-%d", "web-7d9f8c-%d", "kafka-python-2.0.%d", "app_%d@10.0.0.1"}
)

// topicName returns a different name for each number. That of an odd number
// begins with the one before.
func topicName(form, number int) string {
	chosen := topicForms[form%len(topicForms)]
	name := fmt.Sprintf(chosen.name, number/2)
	if number%2 == 1 {
		name += chosen.suffix
	}
	return name
}

// rackName returns a different name for each number from 0 to 25.
func rackName(number int) string { return fmt.Sprintf("eu-west-1%c", 'a'+number) }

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
