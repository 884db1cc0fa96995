// Package judge decides what the commands may say about an assignment's
// balance. A strategy is judged by what it balances, within its constraints.
// Where its optimum is not known, there is no verdict.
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
