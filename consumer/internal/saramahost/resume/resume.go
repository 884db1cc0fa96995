// Package resume decides whether a Sarama program resumes in a topic, or wants
// only new records after each restart.
//
// Under sarama.OffsetNewest, Sarama starts a partition without a commit at the
// log's end in every session. That skips the records that an earlier session has
// not finished. So each host commits where such a partition has started, but
// only for a program that resumes. Any other would read everything since that
// start again, in every process.
//
// A program resumes in a topic once one of these holds:
//
//   - The group has a commit in it.
//   - The handler marks an offset, and AutoCommit is on. Without it, the program
//     may never commit its marks.
//   - ConsumeClaim panics, or returns an error while its claim is open. A later
//     error may only say that the claim has ended.
//
// A library retries a record without returning an error, so its failures do not
// show. If one runs the handler, AutoCommit takes the place of the last two signs.
//
// # Added partitions
//
// A partition without a commit starts at its first record if it is added. It is
// added once one of these holds:
//
//   - The member saw it appear, or saw its topic appear. If the handler has had
//     records of the topic, the program must also resume in it.
//   - A lower partition of its topic has a commit, and its first record is less
//     than an hour old. A member that has just started knows no more. In a
//     group's first generation, that lower partition must be the member's own.
//
// The start of an added partition is stored by the same rule as any other.
package resume

import "sync"

// Evidence holds what a member has seen of its program. Set AutoCommit and
// Library before the first use. It is safe for concurrent use.
type Evidence struct {
	AutoCommit, Library bool

	topics sync.Map // the set of topics in which the program has resumed
}

// Resumes reports whether the topic's starts are to be stored.
func (e *Evidence) Resumes(topic string) bool {
	_, seen := e.topics.Load(topic)
	return seen || e.Library && e.AutoCommit
}

// Committed notes a commit of the group.
func (e *Evidence) Committed(topic string) { e.note(topic, true) }

// Marked notes a mark, and reports whether that counts.
func (e *Evidence) Marked(topic string) bool { return e.note(topic, e.AutoCommit) }

// Returned notes how ConsumeClaim has ended, and reports whether that counts.
func (e *Evidence) Returned(topic string, err error, open, panicked bool) bool {
	return e.note(topic, !e.Library && (panicked || err != nil && open))
}

func (e *Evidence) note(topic string, counts bool) bool {
	if counts {
		e.topics.Store(topic, true)
	}
	return counts
}
