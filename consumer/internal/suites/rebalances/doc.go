// Package rebalances tests groups whose members and topics come and go: the
// callbacks, hand-overs, warm-ups and commits of each rebalance. It has only
// tests, which use the public API and an embedded cluster.
package rebalances
