// Package brokerlog extracts one group's events from broker logs: why each
// rebalance started, and how members left. It understands the coordinator
// messages of Kafka 0.10 to 4.4, for both group protocols. Any log layout works
// if each message has a date and a time.
//
// This package only parses log lines; package history interprets them.
package brokerlog
