// Package rules assigns partitions by declarative rules. Expressions define
// which members are eligible for a partition, partition weights, member
// capacities and preferences, and which partitions stay together. See
// docs/assign/write-rules.md for a guide.
package rules
