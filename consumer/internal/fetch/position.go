package fetch

import (
	"fmt"
	"slices"
)

// p.checked is the leader epoch in which the partition's position was last
// known to match the leader's log.

// An epochStart is the first fetched offset in a leader epoch.
type epochStart struct {
	epoch  int32
	offset int64
}

// maxEpochs limits how many leader epochs a partition remembers. A truncation
// reaches back only a few epochs.
const maxEpochs = 16

// appendEpoch adds e unless it continues the last epoch. It drops the oldest
// entry of a full list.
func appendEpoch(list []epochStart, e epochStart) []epochStart {
	if n := len(list); n > 0 && list[n-1].epoch == e.epoch {
		return list
	}
	return append(list[max(0, len(list)+1-maxEpochs):], e)
}

// advance queues a chunk and moves the position past it. It remembers the
// chunk's leader epochs for truncation checks, and its timestamps for TimeAt.
func (p *Partition) advance(c *chunk, o *outline) {
	for _, e := range o.epochs {
		p.epochs = appendEpoch(p.epochs, e)
	}
	for _, m := range o.times {
		p.timeline = p.timeline.add(m)
	}

	p.next = o.end
	// These records come from the current leader's log, so the position needs
	// no truncation check until the next election.
	p.checked = p.leaderEpoch
	p.confirmed = true
	p.noteSuccess()
	p.push(c)
}

// confirm records that a fetch found the position at the end of the log. A
// position without an epoch gets the current leader epoch, so that a later
// truncation is detected.
func (p *Partition) confirm() {
	p.checked = p.leaderEpoch
	p.noteSuccess()
	// An idle partition gets an empty response to every poll. Only the first
	// one tells the reader something: that its position is valid.
	if p.confirmed {
		return
	}

	p.confirmed = true
	if p.next.Epoch == unknown {
		p.next.Epoch = p.leaderEpoch
	}
	p.queuePosition(&chunk{})
}

// queuePosition queues an empty chunk that reports the current position to the
// reader.
func (p *Partition) queuePosition(empty *chunk) {
	empty.next, empty.highWatermark = p.next, p.highWatermark
	p.push(empty)
}

// needsTruncationCheck reports whether a new leader was elected since the fetch
// position was last checked for log truncation. No election goes unnoticed,
// because brokers reject a fetch with an old leader epoch. A position without
// an epoch cannot be checked.
func (p *Partition) needsTruncationCheck() bool {
	return p.next.Epoch != unknown && p.next.Epoch < p.leaderEpoch && p.checked != p.leaderEpoch
}

// checkTruncation detects log truncation (KIP-320), and moves the position back
// to where the logs diverge, or fails the partition under the [Fail] policy.
// end is the OffsetForLeaderEpoch response: the leader's latest epoch up to the
// position's, and the offset at which that epoch ends.
func (p *Partition) checkTruncation(end Position) {
	f := p.fetcher
	p.checked = p.leaderEpoch
	if end.Offset < 0 || end.Epoch < 0 {
		return // the log has no epochs, as with old message formats
	}

	// If we fetched records from epochs that the leader does not have, the logs
	// diverge at the first such record.
	if i := slices.IndexFunc(p.epochs, func(e epochStart) bool { return e.epoch > end.Epoch }); i >= 0 {
		end.Offset = min(end.Offset, p.epochs[i].offset)
	}
	if end.Offset >= p.next.Offset {
		return // the leader has every record that was fetched
	}

	report := Truncated{Partition: p.at, Wanted: p.next.Offset, Diverged: end.Offset, Next: end.Offset}
	if f.cfg.OutOfRange == Fail {
		report.Next = unknown
		f.report(report)
		p.fail(report.Wanted, fmt.Errorf("%w to offset %d", ErrTruncated, end.Offset))
		return
	}
	f.report(report)

	// The last leader may have rejected the position just before the election.
	// The truncation explains that. With the flag left set, reset would not
	// tell the reader where the logs diverge.
	p.outOfRange = false
	p.reset(end)
}

// handleOutOfRange applies Config.OutOfRange to an offset that the leader has
// rejected. start is the log's start and end its high watermark. latest is
// where [Latest] resumes: with ReadCommitted, the last stable offset. It also
// handles p.recreated, which means that the offset belongs to a deleted topic
// of the same name.
func (p *Partition) handleOutOfRange(start, end, latest Position) {
	f := p.fetcher
	report := OutOfRangeReport{Partition: p.at, Wanted: p.next.Offset, Start: start.Offset, End: end.Offset}
	to := start
	var failure error
	switch {
	case p.recreated:
		// Every record of the new topic is unread, whatever the policy.
	case start.Offset <= report.Wanted && report.Wanted <= end.Offset:
		// The offset may have been beyond the log's end at the fetch, and
		// producers have reached it since. Tiered storage also rejects an
		// offset within the log if it finds no remote segment for it. Either
		// way, a reset would skip or repeat records, so fetch again.
		p.outOfRange = false
		// Nothing else would report a partition that is stuck in this way.
		if p.failures >= maxMissed {
			p.noteError(fmt.Errorf("broker %d rejected offset %d, although it is within the log", p.leader,
				report.Wanted))
		}
		f.retry(p)
		return
	case p.gapless && report.Wanted < start.Offset:
		// A caller of OpenGapless must learn of deleted records under any
		// policy.
		failure = &DeletedError{From: report.Wanted, LogStart: start.Offset}
	case f.cfg.OutOfRange == Latest, f.cfg.OutOfRange == Nearest && report.Wanted > end.Offset:
		to = latest
	case f.cfg.OutOfRange == Fail:
		failure = fmt.Errorf("%w: the valid range is %d to %d", ErrOutOfRange, start.Offset, end.Offset)
	}
	if failure != nil {
		report.Next = unknown
		f.report(report)
		p.fail(report.Wanted, failure)
		return
	}

	report.Next = to.Offset
	p.rejected = report.Wanted
	f.report(report)
	p.reset(to)
	f.route(p)
}

// reset moves the position after a truncation, or after an out-of-range error
// or a topic's recreation, which both set p.outOfRange. The current leader must
// have supplied the new position.
//
// Queued records stay. The reader learns of the move from an empty batch that
// follows them, so it sees the move in order.
func (p *Partition) reset(to Position) {
	// rewind tells the reader that offsets will repeat, so that it lowers its
	// commits. A recreated topic's offsets are unrelated to the old ones, so it
	// rewinds even to a higher one. diverged tells it that the records before
	// the new position are still valid, which only a truncation check shows.
	notice := &chunk{rewind: to.Offset < p.next.Offset || p.recreated, diverged: !p.outOfRange}

	// Epochs of lost records would make the next check find a truncation again.
	// After an out-of-range error, none is known to match the leader's log.
	p.epochs = slices.DeleteFunc(p.epochs, func(e epochStart) bool { return e.offset >= to.Offset || p.outOfRange })

	// The timeline maps fetched offsets to timestamps, in ascending order, so
	// drop the offsets that will be fetched again. thinned is the offset at
	// which its old entries were last merged. Left as it is, it would stop the
	// merging until the reader passes that offset again.
	p.timeline = p.timeline[:p.timeline.before(to.Offset)]
	p.thinned = 0

	p.next = to
	p.checked = p.leaderEpoch // this leader named the position, so it needs no check
	p.wasReset = true         // the queue is no longer one run of the log; see Covers
	p.confirmed = false       // no fetch has tried the position yet

	// Left set, these would make Fetcher.route look up the log's range and
	// reset the position again, instead of fetching.
	p.outOfRange = false
	p.recreated = false
	p.queuePosition(notice)
}

// Covers reports whether p's prefetched records can be reused when reading
// moves forward to the given position. The position must already have been
// fetched, from the same log, without a reset.
func (p *Partition) Covers(at Position) bool {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	// After a reset, the queue need not hold every record from p.first, where
	// reading began, up to p.next.
	if p.wasReset || p.first.Offset == unknown || at.Offset < p.first.Offset || at.Offset > p.next.Offset {
		return false
	}

	// Find the epoch of the fetched record before the position. If the caller
	// knows another, one of the two logs was truncated, and only a new fetch
	// can check which.
	epoch := p.first.Epoch
	for _, e := range p.epochs {
		if e.offset < at.Offset {
			epoch = e.epoch
		}
	}
	return at.Epoch == unknown || at.Epoch == epoch
}
