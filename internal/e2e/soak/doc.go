// Package soak runs a consumer group on three real brokers for an hour, while
// members, brokers and the assignor plugin are restarted and killed, and
// members lose their network. Every process writes a journal, and the checks
// use only these journals. No record may be lost, no partition may have two
// owners at once, and long-lived members must not leak resources. Some members
// use OnPrepare, workers and deferred acknowledgements, so the checks also
// cover key order and the outcome of each OnPrepare. By default each group
// protocol gets half of the time and is checked separately.
// docs/development/run-test-suites.md has the command.
//
// The package contains only tests. The soak run needs Linux and the build tags
// kafka and soak. The unit tests of its checks run anywhere.
//
// # Setup and checks
//
// The run uses three replicas, about 60 records a second, automatic commits
// every 5 s and no sentinel. Each member is a process, one is static, and some
// use Workers and Defer. The checks read only the processes' unbuffered
// journals:
//
//   - Every record in the log is handled, and every acknowledged one with the
//     right value and offset.
//   - A partition has one owner at a time, and one in a generation.
//   - Only a partition's single owner handles its records, in order. With
//     Workers, that is key order.
//   - A record repeats only after a kill or a loss, or after a move from a
//     member with Workers to one without.
//   - No commit lowers an offset, and the last ones are the ends of the log.
//   - Each preparation ends in OnAssign or OnDiscard.
//
// Two members run throughout and sample their resource use every 10 s. Between
// the medians of the second and last quarters, they may grow by 512 KiB of live
// heap, 8 MiB of resident memory, 6 goroutines and 3 file descriptors.
package soak
