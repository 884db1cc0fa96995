// Package fetch prefetches partitions' records and delivers them in batches. It
// handles leaders, positions, errors and buffering, but not groups, handlers or
// commits.
//
// Each broker has up to four request loops. A loop has one request in flight at
// a time, and borrows a connection for it:
//
//   - The offsets loop resolves start offsets and detects log truncation.
//   - The backlog loop fetches partitions that are new or lagging. The broker
//     responds immediately.
//   - The poll loop long-polls partitions that have caught up, in an
//     incremental fetch session.
//   - The bridge loop briefly polls partitions that caught up during a long
//     poll, until the next long poll includes them.
//
// As a result, a new partition never waits for a long poll. Partitions that are
// failing or have a full buffer are left out of all requests. Fetcher.route
// picks the loop for a partition.
//
// A waiting record's age comes from the first timestamp of its record batch, so
// it can be too high by the time that the batch spans.
//
// One mutex guards the fetcher and its brokers, loops and partitions.
// Unexported methods expect it to be held, unless they lock it or say
// otherwise.
package fetch
