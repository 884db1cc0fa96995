// Package fetch prefetches partitions' records and delivers them in batches. It
// handles leaders, positions, errors and buffering, but not groups, handlers or
// commits.
//
// Each broker has up to five request loops. A loop has one request in flight at
// a time, and borrows a connection for it:
//
//   - The offsets loop resolves start offsets and detects log truncation.
//   - The search loop resolves start times, which can take 30 s in tiered
//     storage.
//   - The backlog loop fetches partitions that are new or lagging. Its requests
//     do not wait for new records, so the broker responds immediately.
//   - The poll loop long-polls partitions that have caught up, in an
//     incremental fetch session (KIP-227). No other loop has a session.
//   - The bridge loop briefly polls partitions that caught up during a long
//     poll, until the next long poll includes them.
//
// As a result, a new partition never waits for a long poll. Partitions that are
// failing or have a full buffer are left out of all requests. Fetcher.route
// schedules a partition's next request, and picks the loop for it.
//
// A waiting record's age comes from the first timestamp of its record batch, so
// it can be too high by the time that the batch spans.
//
// One mutex guards the fetcher and its brokers, loops and partitions.
// Unexported methods expect it to be held, unless they lock it or say
// otherwise.
//
// # Terms
//
//   - A partition's position, p.next, is the next offset to fetch.
//   - A partition's reader is the one goroutine that takes its queued batches.
//     The reader therefore trails the position.
//   - A partition is full if it has no room in the buffer. A full partition is
//     in no request. It is also starved if only the limit for all partitions
//     stops it.
//   - A partition's replica, p.replica, is the follower that it reads from. It
//     is noBroker if the partition reads from the leader.
//
// # Buffers and requests
//
// Records are decoded late. Each partition's records are read from the socket
// into their own memory and stay encoded, so the buffer limits can bound them.
// Package records decodes a few hundred at a time, straight into the messages
// that handlers get. Its tests compare it with Sarama's decoder.
//
// Fetch buffers are reused only with [Config.Reuse], as an application may keep
// a message, and with it the buffer. A new buffer costs its first touch, so an
// uncleared one would be no faster. Reusing it and giving the application a copy
// would help only a program with a small heap, which can raise GOGC instead.
//
// A waiting batch stays in the fetch buffer. [Partition.Extend] grows it there,
// so its records count towards lag and memory limits as prefetched ones do.
//
// Truncation is checked by OffsetForLeaderEpoch. Since Kafka 2.8 a fetch can
// carry the last epoch instead. The separate request costs one round trip for
// each election, and works the same on every supported release.
//
// A burst that exceeds one fetch continues on a second connection, so that
// other partitions do not wait behind it. Opening that connection delays the
// rest of the burst by three round trips, or seven with TLS and SCRAM.
//
// A fetch asks for Consumer.Fetch.Default per partition, but for at most half
// of PartitionBuffer. Batches stay compressed until their handler needs them.
// If a response's bytes stop, the fetch is repeated after its timeout or
// StalledAfter, whichever is shorter.
//
// Failed fetches are retried up to a second apart. A partition counts as
// stalled if finding its leader takes longer than StalledAfter, but the request
// goes on.
package fetch
