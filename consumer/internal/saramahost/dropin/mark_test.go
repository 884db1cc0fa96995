package dropin

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/strategy"
)

func TestMark(t *testing.T) {
	before := markedOffset{Offset: 5, Metadata: "old"}
	moved := func(offset int64, metadata string) markedOffset {
		return markedOffset{Offset: offset, Metadata: metadata, Moved: true, Dirty: true}
	}
	for name, test := range map[string]struct {
		change func(*markedOffset) bool
		want   markedOffset
	}{
		"raise":                {func(m *markedOffset) bool { return m.Raise(6, "new") }, moved(6, "new")},
		"raise to the same":    {func(m *markedOffset) bool { return m.Raise(5, "new") }, before},
		"lower":                {func(m *markedOffset) bool { return m.Lower(4, "new") }, moved(4, "new")},
		"lower to the same":    {func(m *markedOffset) bool { return m.Lower(5, "new") }, moved(5, "new")},
		"lower to a later one": {func(m *markedOffset) bool { return m.Lower(6, "new") }, before},
		"truncate":             {func(m *markedOffset) bool { return m.Truncate(4) }, moved(4, "old")},
		"truncate at the mark": {func(m *markedOffset) bool { return m.Truncate(5) }, before},
	} {
		got := before
		changed := test.change(&got)
		if got != test.want || changed != (got != before) {
			t.Errorf("%s: got %+v and %v, want %+v", name, got, changed, test.want)
		}
	}
}

func TestMarkAt(t *testing.T) {
	for start, want := range map[callbacks.Start]int64{
		partition.AtOffset(7): 7, {From: callbacks.FromLatest}: -1, {From: callbacks.FromEarliest}: -1,
	} {
		got := markAt(start)
		if got != (markedOffset{Offset: want}) {
			t.Errorf("%+v: got %+v, want offset %d", start, got, want)
		}
	}
}

// In a script, "r" receives the next record, "m" marks the next unmarked one,
// and "M" marks the last one received. With "l", the count of received records
// lags by one from then on, as during a send. The handler then panics.
func TestUndoMarks(t *testing.T) {
	parttest.Run(t, func(r *parttest.Rig) {
		member := &newTestMember(r, nil).Member
		for script, want := range map[string]int64{
			"r":          none,
			"rm":         0,
			"rmrmr":      2,
			"rmrmrm":     2,
			"rrrMrrr":    3,
			"rrrMrrrM":   3,
			"rrrmmmrrr":  3,
			"rrrmmmrrrm": 3,
			"rrrMrrrmm":  3,
			"rrrMrrrmmm": 3,
			"rrrmm":      0,
			"rmrrlmm":    1,
			"rmlrmrmrm":  3,
		} {
			s := &groupSession{}
			f := &feed{at: parttest.At(0), mark: markedOffset{Offset: none}, member: member, marker: s}
			c := &claim{feed: f, buffer: newBuffer(10)}
			f.reader.Store(c)
			for offset := range int64(10) {
				c.buffer.offerAt(offset)
			}
			for _, step := range script {
				switch step {
				case 'r':
					<-c.buffer.messages
				case 'l':
					c.buffer.sent.Add(-1)
				case 'm':
					f.raise(s, max(0, f.mark.Offset)+1, "")
				case 'M':
					f.raise(s, c.buffer.received(), "")
				}
			}
			c.buffer.sent.Store(10)
			c.undoMarks()
			f.raise(s, 10, "") // later marks are ignored
			if f.mark.Offset != want {
				r.T.Errorf("%s: the mark is %d, want %d", script, f.mark.Offset, want)
			}
		}
	})
}

// The log was truncated to 10. Each session fetches one of the committed
// offsets, which the application stores by itself.
func TestATruncationReplacesOnlyTheOldCommit(t *testing.T) {
	for _, test := range []struct{ committed, want []int64 }{
		{[]int64{50, 50, 30, 50}, []int64{10, 10, 30, 50}},
		{[]int64{10, 30}, []int64{10, 30}},
	} {
		p := parttest.At(0)
		f := New(Options{}).newFeed(p, callbacks.Start{})
		f.truncatedAt = 10
		var starts []int64
		for _, offset := range test.committed {
			var o groupclient.Offset
			o.Offset = offset
			f.adopt(partition.Offsets{Committed: map[strategy.TopicPartition]groupclient.Offset{p: o}})
			starts = append(starts, f.mark.Offset)
		}
		if !slices.Equal(starts, test.want) {
			t.Errorf("with the commits %v, sessions start at %v, want %v", test.committed, starts, test.want)
		}
	}
}
