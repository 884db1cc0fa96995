package dropin

import (
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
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
