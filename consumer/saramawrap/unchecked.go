package saramawrap

import (
	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// An uncheckedStart is a start from OnAssign that may be before the log, as its
// leader has not responded. Sarama commits it all the same, and another client
// could then fail or skip the backlog. So if its claim never opens, it is taken
// back when the session ends, and applied in the member's next session.
type uncheckedStart struct {
	start  int64
	commit callbacks.Offset // that it has replaced; its Offset is -1 if there was none
}

// commitOf returns a partition's commit, or the offset -1 if it has none.
func commitOf(committed map[strategy.TopicPartition]callbacks.Offset, p strategy.TopicPartition) callbacks.Offset {
	if found, ok := committed[p]; ok {
		return found
	}
	return callbacks.Offset{Offset: -1}
}

// resumeDeferred adds the last session's deferred starts to given, unless
// OnAssign or another commit has replaced them.
func (o *ownership) resumeDeferred(
	starts map[strategy.TopicPartition]callbacks.Start, committed map[strategy.TopicPartition]callbacks.Offset,
	given map[strategy.TopicPartition]int64,
) {
	for p, u := range o.deferred {
		owned := o.marks.markOf(p.Topic, p.Partition) != nil
		found := commitOf(committed, p).Offset
		unchanged := found == u.commit.Offset || found == u.start // taking it back may have failed
		if owned && unchanged && starts[p].From == callbacks.FromCommitted {
			given[p] = u.start
		}
	}
	o.deferred = nil
}

// noteUnchecked remembers the partitions' starts, and the commits that they
// replace, for deferUnchecked.
func (o *ownership) noteUnchecked(
	partitions []strategy.TopicPartition, given map[strategy.TopicPartition]int64,
	committed map[strategy.TopicPartition]callbacks.Offset,
) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unchecked = map[strategy.TopicPartition]uncheckedStart{}
	for _, p := range partitions {
		o.unchecked[p] = uncheckedStart{given[p], commitOf(committed, p)}
	}
}

func (o *ownership) noteChecked(p strategy.TopicPartition) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.unchecked, p)
}

// deferUnchecked takes back the unchecked starts whose claims have never
// opened, and keeps them for the next session. Sarama's last commit then
// restores the earlier offsets.
func (o *ownership) deferUnchecked() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for p, u := range o.unchecked {
		if !o.isAtStart(p) { // the handler has chosen another offset, which wins
			continue
		}

		if o.deferred == nil {
			o.deferred = map[strategy.TopicPartition]uncheckedStart{}
		}
		o.deferred[p] = u

		if u.start != u.commit.Offset {
			o.log.Warn("applying a start failed; it waits for this member's next session",
				"topic", p.Topic, "partition", p.Partition, "start", u.start)
			o.marks.moveTo(p, u.commit)
		}
	}
}
