// Package brokerlog reads what the logs of brokers say of one group: why its
// generations came about, and how members left. It knows the messages of group
// coordinators from Kafka 0.10 to 4.3, of both protocols, in any log layout
// that gives each message a date and a time.
//
// What belongs here: lines. What does not: what they mean for a group's history, which is for package history.
package brokerlog
