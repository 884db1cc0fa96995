// Package lifecycle tests how a consumer starts, runs and closes, and how it
// reports its state: readiness, events, logs and warnings. It has only tests,
// which use the public API and an embedded cluster.
package lifecycle
