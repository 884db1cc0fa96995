// Package soak runs a consumer group on three real brokers for an hour while members, brokers and the assignor plugin are restarted and
// killed. Every process writes a journal, and the verdict is computed from the journals alone: no record is lost, no partition has two
// owners at once, and the members that live through the whole run do not grow.
// Some members use OnPrepare, workers and deferred acknowledgements. So the
// verdict also covers key order, and how each preparation ends.
// By default each group protocol gets half of the time, and its own verdict.
// docs/compatibility.md has the command and the results.
//
// The package consists of tests. The run needs Linux and the build tags kafka and soak; the tests of the checks need neither.
package soak
