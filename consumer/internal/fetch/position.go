package fetch

import (
	"fmt"
	"slices"
)

// An epochStart is the first fetched offset in a leader epoch.
type epochStart struct {
	epoch  int32
	offset int64
}

// maxEpochs limits how many leader epochs a partition remembers. A truncation
// reaches back only a few epochs.
const maxEpochs = 16

func appendEpoch(list []epochStart, e epochStart) []epochStart {
	if n := len(list); n > 0 && list[n-1].epoch == e.epoch {
		return list
	}
	return append(list[max(0, len(list)+1-maxEpochs):], e)
}

// advance queues a chunk and moves the position past it.
func (p *Partition) advance(c *chunk, o *outline) {
	for _, e := range o.epochs {
		p.epochs = appendEpoch(p.epochs, e)
	}
	for _, m := range o.times {
		p.timeline = p.timeline.add(m)
	}

	p.next = o.end
	p.checked = p.leaderEpoch
	p.confirmed = true
	p.recovered()
	p.push(c)
}

// confirm records that a fetch found the position at the end of the log. A
// position without an epoch gets the current leader epoch, so that a later
// truncation is detected.
func (p *Partition) confirm() {
	p.checked = p.leaderEpoch
	p.recovered()
	if p.confirmed {
		return
	}

	p.confirmed = true
	if p.next.Epoch == unknown {
		p.next.Epoch = p.leaderEpoch
	}
	p.announce(&chunk{})
}

// announce queues an empty chunk that reports the current position to the
// reader.
func (p *Partition) announce(empty *chunk) {
	empty.next, empty.highWatermark = p.next, p.highWatermark
	p.push(empty)
}

// unchecked reports whether a new leader was elected since the fetch position
// was last checked for log truncation. No election goes unnoticed, because
// brokers reject a fetch with an old leader epoch.
func (p *Partition) unchecked() bool {
	return p.next.Epoch != unknown && p.next.Epoch < p.leaderEpoch && p.checked != p.leaderEpoch
}

// check detects log truncation (KIP-320). The parameter end is the
// OffsetForLeaderEpoch response for the position's epoch.
func (p *Partition) check(end Position) {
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
		return
	}

	report := Truncated{Partition: p.at, Wanted: p.next.Offset, Diverged: end.Offset, Next: end.Offset}
	if f.cfg.OutOfRange == Fail {
		report.Next = unknown
		f.report(report)
		p.fail(report.Wanted, fmt.Errorf("%w to offset %d", ErrTruncated, end.Offset))
		return
	}
	f.report(report)
	p.reset(end)
}

// resume handles an offset that the leader rejected as out of range, given the
// log's start and end offsets.
func (p *Partition) resume(start, end, latest Position) {
	f := p.fetcher
	report := OutOfRangeReport{Partition: p.at, Wanted: p.next.Offset, Start: start.Offset, End: end.Offset}
	to := start
	switch {
	case p.recreated:
	// The offset is in the log now. A new leader may have rejected it while
	// catching up.
	case start.Offset <= report.Wanted && report.Wanted <= end.Offset:
		p.outOfRange = false
		if p.failures >= maxMissed {
			p.troubled(fmt.Errorf("broker %d rejected offset %d, although it is within the log", p.leader,
				report.Wanted))
		}
		f.retry(p)
		return
	case p.gapless && report.Wanted < start.Offset:
		report.Next = unknown
		f.report(report)
		p.fail(report.Wanted, &DeletedError{From: report.Wanted, LogStart: start.Offset})
		return
	case f.cfg.OutOfRange == Latest, f.cfg.OutOfRange == Nearest && report.Wanted > end.Offset:
		to = latest
	case f.cfg.OutOfRange == Fail:
		report.Next = unknown
		f.report(report)
		p.fail(report.Wanted, fmt.Errorf("%w: the valid range is %d to %d", ErrOutOfRange, start.Offset, end.Offset))
		return
	}

	report.Next = to.Offset
	p.rejected = report.Wanted
	f.report(report)
	p.reset(to)
	f.route(p)
}

// reset moves the position after a truncation or an out-of-range error.
func (p *Partition) reset(to Position) {
	news := &chunk{rewind: to.Offset < p.next.Offset || p.recreated, diverged: !p.outOfRange}
	p.epochs = slices.DeleteFunc(p.epochs, func(e epochStart) bool { return e.offset >= to.Offset || p.outOfRange })
	p.timeline = p.timeline[:p.timeline.before(to.Offset)]
	p.thinned = 0

	p.next = to
	p.checked = p.leaderEpoch
	p.wasReset = true
	p.confirmed = false
	p.outOfRange = false
	p.recreated = false
	p.announce(news)
}

// Covers reports whether p's prefetched records can be reused when reading
// moves forward to the given position. The position must already have been
// fetched, from the same log, without a reset.
func (p *Partition) Covers(at Position) bool {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	if p.wasReset || p.first.Offset == unknown || at.Offset < p.first.Offset || at.Offset > p.next.Offset {
		return false
	}

	epoch := p.first.Epoch
	for _, e := range p.epochs {
		if e.offset < at.Offset {
			epoch = e.epoch
		}
	}
	return at.Epoch == unknown || at.Epoch == epoch
}
