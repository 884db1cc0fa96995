// Package assignors tests how a group runs its assignors: their hooks, user
// data and signals, their failures, and edits of a policy. It has only tests,
// which use the public API and an embedded cluster.
package assignors
