// Package fetch prefetches the records of partitions and hands them out in
// batches. It knows leaders, positions, errors and buffers, and nothing of
// groups, handlers or commits.
//
// Each broker has up to four lanes. A lane has one request in flight, on a
// connection that it borrows for that time:
//
//   - The offsets lane finds start offsets and detects truncated logs.
//   - The backlog lane fetches partitions that are new or behind. The broker
//     responds at once.
//   - The poll lane waits for records of partitions that have caught up, in an
//     incremental fetch session.
//   - The bridge lane polls briefly for partitions that caught up while a poll
//     was in flight, until the next poll includes them.
//
// So a partition that is full or failing is in no request, and a new one never
// waits for a long poll. Fetcher.route picks a partition's lane.
//
// One mutex guards the fetcher, its brokers, lanes and partitions. Unexported
// methods expect it to be held, unless they lock it or say otherwise.
package fetch
