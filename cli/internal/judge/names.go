package judge

import "strings"

// ByCounts reports whether the assignor with a protocol name is known to
// balance partition counts. An empty name stands for the broker's default.
func ByCounts(protocol string) bool {
	switch strings.TrimPrefix(protocol, "cooperative-") {
	case "", "range", "roundrobin", "sticky", "uniform":
		return true
	case "RoundRobinAssigner", "rack-affinity": // KafkaJS and kafka-go
		return true
	}
	return false
}

// NotByCounts says why a group for which [ByCounts] is false gets no verdict.
func NotByCounts(protocol string) string {
	return "not judged, because " + protocol + " is not known to balance partition counts"
}
