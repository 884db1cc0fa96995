package dropin

import (
	"context"
	"errors"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A program that neither marks nor fails wants only new records after each
// restart. A mark or a failure shows that it resumes in the topic. The starts
// of the topic's partitions are then stored, or a restart would skip the records
// that the handler has not finished.

// storeTime limits how long a handler waits for its starts. The member goes on
// trying afterwards, and reports the starts that it gives up.
const storeTime = 2 * time.Second

// noteResumes records that the program resumes in a topic.
func (s *Sessions) noteResumes(topic string) {
	s.mu.Lock()
	s.committing[topic] = true
	s.mu.Unlock()
	s.member.Starts.Resumes(topic)
}

// beforeFirstMark precedes the first mark of a partition.
func (s *groupSession) beforeFirstMark(f *feed) {
	member := &s.parent.member
	if member.AutoCommit {
		member.Table.TrustCommits() // the mark's commit is about to follow
	}
	s.parent.noteResumes(f.at.Topic)

	if !member.AutoCommit { // the handler's own first commit may be far off
		s.storeStarts(s.Context(), func(other *feed) bool { return other == f })
	}
}

// storeAfterFailure stores the starts before the failure is reported, on which
// the program may exit.
func (c *claim) storeAfterFailure() {
	sessions := c.session.parent
	sessions.noteResumes(c.feed.at.Topic)

	// Without automatic commits, other claims may be committing transactions.
	c.session.storeStarts(c.ctx, func(f *feed) bool { return f == c.feed || sessions.member.AutoCommit })
}

// echoesEnd reports whether an error only says that ctx has ended.
func echoesEnd(ctx context.Context, err error) bool {
	return ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)))
}

// storeStarts stores the starts that are due. The function idle selects the
// partitions for which the handler surely commits no transaction meanwhile.
// Those that are being revoked are left to their revocation.
func (s *groupSession) storeStarts(ctx context.Context, idle func(*feed) bool) {
	var parts, idleParts []strategy.TopicPartition
	s.parent.mu.Lock()
	for _, f := range s.claimed() {
		if f.leaving {
			continue
		}
		parts = append(parts, f.at)
		if idle(f) {
			idleParts = append(idleParts, f.at)
		}
	}
	s.parent.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	s.parent.member.Starts.FlushDue(ctx, parts, idleParts)
}
