// Package resume decides whether a Sarama program resumes in a topic, which
// means that it goes on from its commits after a restart. Other programs want
// only new records after each restart.
//
// A partition's start offset is the offset at which its claim begins to read.
// Under sarama.OffsetNewest, Sarama starts a partition without a commit at the
// log's end in every session. That skips the records that an earlier session
// has not finished. So packages saramawrap and saramagroup store the start
// offset of such a partition, which means that they commit it. They do so only
// for a program that resumes. Any other program would never commit a later
// offset, so every restart would read again from the stored start offset.
//
// A program is known to resume in a topic once one of these holds:
//
//   - The group has a commit in the topic.
//   - The handler marks an offset, and AutoCommit is on. Without AutoCommit,
//     the program may never commit its marks.
//   - ConsumeClaim panics, or returns an error while its claim is open. A later
//     error may only say that the claim has ended.
//
// A library retries a record without returning an error, so the handler's
// failures cannot be seen. If a library runs the handler, the last two
// conditions do not apply. Instead, the program counts as resuming whenever
// AutoCommit is on.
//
// # Added partitions
//
// A partition without a commit starts at its first record if it is added, which
// means that it was created after the group began to read. A partition counts
// as added once one of these holds:
//
//   - The member saw it appear, or saw its topic appear. If the handler has had
//     records of the topic, the program must also resume in it.
//   - A lower partition of its topic has a commit, and the group has committed
//     no record of the topic that is as late as the partition's first. The
//     group may have read on for up to an hour, if that hour is not over yet,
//     or if the group has left records unread. A member that has just started
//     knows no more. In a group's first generation, that lower partition must
//     be the member's own.
//
// The start offset of an added partition is stored by the same rule as any
// other start offset.
package resume

import "sync"

// Evidence holds what a member has seen of its program. Set AutoCommit and
// Library before the first use. It is safe for concurrent use.
type Evidence struct {
	AutoCommit, Library bool

	topics sync.Map // the set of topics in which the program has resumed
}

// Resumes reports whether the topic's start offsets are to be stored.
func (e *Evidence) Resumes(topic string) bool {
	_, seen := e.topics.Load(topic)
	return seen || e.Library && e.AutoCommit
}

// Committed notes a commit of the group.
func (e *Evidence) Committed(topic string) { e.note(topic, true) }

// Marked notes a mark, and reports whether it shows that the program resumes.
func (e *Evidence) Marked(topic string) bool { return e.note(topic, e.AutoCommit) }

// Returned notes how ConsumeClaim has ended, and reports whether that shows
// that the program resumes.
func (e *Evidence) Returned(topic string, err error, open, panicked bool) bool {
	return e.note(topic, !e.Library && (panicked || err != nil && open))
}

func (e *Evidence) note(topic string, counts bool) bool {
	if counts {
		e.topics.Store(topic, true)
	}
	return counts
}
