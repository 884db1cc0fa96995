// Package soak runs a consumer group on three real brokers for an hour, while
// members, brokers and the assignor plugin are restarted and killed. Every
// process writes a journal, and the checks use only these journals. No record
// may be lost, no partition may have two owners at once, and long-lived members
// must not leak resources. Some members use OnPrepare, workers and deferred
// acknowledgements, so the checks also cover key order and the outcome of each
// OnPrepare. By default each group protocol gets half of the time and is
// checked separately. docs/development/run-test-suites.md has the command.
//
// The package contains only tests. The soak run needs Linux and the build tags
// kafka and soak. The unit tests of its checks run anywhere.
package soak
