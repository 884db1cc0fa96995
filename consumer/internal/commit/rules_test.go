package commit

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// A case lists what is sent for a partition that is processed up to offset 10.
// "seek" goes to offset 3, and the application's commit, "manual", has offset 2.
func TestRules(t *testing.T) {
	for _, c := range []struct{ name, script, want string }{
		{"1: an offset is sent once", "auto auto ok auto", "commit 0@10"},
		{"1: unless that fails", "auto denied auto", "commit 0@10, commit 0@10"},
		{"1: or the partition stops", "auto last", "commit 0@10, commit 0@10"},
		{"2: chosen before the seek", "choose seek manual", "refused"},
		{"2: chosen after it", "seek choose manual", "rewind 0@2"},
		{"3: no seek, no rewind", "auto ok choose manual", "commit 0@10, commit 0@2"},
		{"3: one rewind for a seek", "seek auto ok choose manual", "rewind 0@3, commit 0@2"},
		{"3: also to the same offset", "seek auto ok seek auto", "rewind 0@3, rewind 0@3"},
		{"3: a failed rewind", "seek auto denied auto", "rewind 0@3, rewind 0@3"},
		{"3: after a manual rewind", "seek auto seek choose manual auto", "rewind 0@3, rewind 0@2, commit 0@3"},
		{"4: a renewal beside a commit", "choose manual ok last", "commit 0@2, commit 0@10, commit 0@2"},
		{"4: none beside a rewind", "auto ok seek last", "commit 0@10, rewind 0@3"},
	} {
		withMember(t, func(m member) {
			if got := m.play(c.script); got != c.want {
				m.T.Errorf("rule %s: %q sends %q, want %q", c.name, c.script, got, c.want)
			}
		})
	}
}

func (m member) play(script string) string {
	m.Returned, m.Failed = func(Result) {}, func(*callbacks.CommitError) {}
	worker := m.table.Worker(p0)
	worker.Pause(true)
	offsets := Offsets{p0: {Offset: 2}}
	var epochs partition.Epochs
	for word := range strings.FieldsSeq(script) {
		switch word {
		case "auto", "last":
			m.sendAuto([]*partition.Worker{worker}, word == "last", func(bool) {})
		case "seek":
			m.Is(m.table.Seek(p0, partition.AtOffset(3)), nil)
		case "choose":
			epochs = m.table.Epochs(offsets)
		case "manual":
			m.request(offsets, epochs, func(error) {}, func(err error) {
				if errors.Is(err, partition.ErrSeeked) {
					m.Notef("refused")
				}
			})
		case "ok":
			m.held.Respond(wire.None)
		case "denied":
			m.held.Respond(denied)
		default:
			m.T.Fatalf("the script has %q, want a word of play", word)
		}
		synctest.Wait()
	}
	return strings.Join(m.Take(), ", ")
}
