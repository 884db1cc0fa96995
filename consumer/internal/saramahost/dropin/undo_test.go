package dropin

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/parttest"
)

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
