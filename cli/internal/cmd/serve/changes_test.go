package serve

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// asksToRebalance polls for 15 s, as the jar does.
func (p *process) asksToRebalance(group string) bool {
	q := memberRequest(pipe.Poll, "auto")
	q.Group = group
	for range 15 {
		if p.askMember(q).Changed {
			return true
		}
		time.Sleep(time.Second)
	}
	return false
}

func TestPollsReportAnEditThatMovesPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		path := write(t, filepath.Join(t.TempDir(), "p.yaml"), "name: p")
		p := start(t, "-s", "rules:"+path)
		for group, rack := range map[string]string{"uneven": "big", "even": "small"} {
			q := request(nil)
			q.Group, q.Members[0].Rack = group, rack
			p.expect(q, "[2 4] [2 4]", "")
		}
		for _, step := range []struct {
			text  string
			moves bool
		}{
			{"name: p # the same", false},
			{"{name: p, eligible: 'false'}", false},
			{`{name: p, capacity: 'member.rack == "big" ? 3 : 1'}`, true},
		} {
			write(t, path, step.text)
			for group, want := range map[string]bool{"uneven": step.moves, "even": false, "led elsewhere": false} {
				if got := p.asksToRebalance(group); got != want {
					t.Errorf("%s: group %s is to rebalance: %t, want %t", step.text, group, got, want)
				}
			}
		}
	})
}
