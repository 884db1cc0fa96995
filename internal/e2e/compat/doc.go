// Package compat tests the consumer, the wrapper and assignctl, with their
// default settings, against several releases of Apache Kafka. Its tests need
// the build tags kafka and compat. docs/development/run-test-suites.md has the
// command.
//
// The tests cover these features:
//
//   - cooperative rebalances with hand-over, and eager rebalances
//   - a member that is cut off during its hand-over
//   - resuming after automatic and manual commits
//   - static membership: restarts, added partitions and LeaveAlways
//   - pattern subscriptions, and a Reader from a timestamp
//   - storing and reading load reports
//   - gzip, snappy, lz4 and zstd
//   - exactly-once transactions, except on 2.4.0
//   - the README's example on the wrapper, with a join, a Rejoin and a stop
//   - the wrapper's start offsets under OffsetNewest and manual commits
//   - an attachment without Wrap, whose signal comes late
//   - assignctl's group describe, group list, group remove-member, coordinator
//     --records and history --brokers
//
// A check also fails on a missed or repeated record, a lost partition, or a
// partition with two owners.
//
// Each release runs as one plaintext broker. The tests do not cover TLS, SASL,
// ACLs, multi-broker or mixed-version clusters, broker failures, the sentinel
// or history --broker-log.
package compat
