package fetch

import (
	"testing"
	"time"
)

// Record n was written after n tenths of a second, and has a batch of its own.
func TestTimeAtFollowsABacklogAndAStuckRecord(t *testing.T) {
	const records, stuck = 100_000, 1234
	p := &Partition{fetcher: &Fetcher{}, next: Position{Offset: records}}
	for n := range int64(records) {
		p.timeline = p.timeline.add(mark{n, n * 100})
	}
	expect := func(offset int64) {
		t.Helper()
		early := time.UnixMilli(offset * 100).Sub(p.TimeAt(offset))
		if early < 0 || early >= time.Second {
			t.Fatalf("offset %d is %v early, want less than 1 s", offset, early)
		}
	}
	for taken := int64(0); taken < records; taken += 7 {
		p.timeline = p.timeline.thin(taken)
		expect(min(taken, stuck))
	}
	if n := len(p.timeline); n > mostPastMarks+1 {
		t.Errorf("%d marks, want at most %d", n, mostPastMarks+1)
	}
	expect(records - 1)
	if got := p.TimeAt(records); !got.IsZero() {
		t.Errorf("at the end: %v, want no time", got)
	}
}
