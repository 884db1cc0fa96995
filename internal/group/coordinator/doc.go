// Package coordinator implements the coordinator side of Kafka's classic group
// protocol as a pure state machine. It uses no goroutines, clock, I/O, locks or
// randomness. One [Machine] coordinates the groups of one partition of the
// group log (__consumer_offsets in Kafka).
//
// The caller's event loop must:
//
//  1. Call [Machine.Step] with each input and the time, never concurrently.
//  2. Durably append [Output.Append] to the log.
//  3. Only then send [Output.Replies].
//  4. Call Step with a [Tick] input at the time given in [Output.Wake].
//
// A newly elected machine must read the whole log before it serves requests.
// Pass [Elected] to Step, read the log, and then pass [Replayed]. As in Kafka,
// a failover loses all state that is not in the log: pending joins, unused
// member IDs and a generation that has no assignment yet.
package coordinator
