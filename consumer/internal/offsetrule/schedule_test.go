package offsetrule

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A case lists what each "commit" and "last" renews: all, the start, or nothing.
func TestSchedule(t *testing.T) {
	for _, c := range []struct{ name, script, want string }{
		{"1: every hour", "59m59s commit 1s commit 59m59s commit 1s commit", "- all - all"},
		{"1: unless that is off", "only-repairs 2h commit last", "- -"},
		{"2: a repair is frequent", "1m unanswered commit 4s commit 1s commit", "all - all"},
		{"2: it ends", "1m unanswered commit 115s commit 5s commit", "all all -"},
		{"2: another failure extends it", "1m unanswered commit 1m unanswered commit 119s commit", "all all all"},
		{"2: it is never off", "only-repairs 1m unanswered commit last", "all all"},
		{"3: a start is renewed once", "start 119s commit 1s commit 5m commit", "- start -"},
		{"3: it is never off", "only-repairs start 2m commit", "start"},
		{"4: the last commit does not wait", "last", "all"},
		{"4: it leaves the hour as it is", "30m last 30m commit", "all all"},
		{"4: it leaves a start due", "only-repairs start last 2m commit", "start start"},
	} {
		if got := playSchedule(t, c.script); got != c.want {
			t.Errorf("rule %s: %q renews %q, want %q", c.name, c.script, got, c.want)
		}
	}
}

func playSchedule(t *testing.T, script string) string {
	started, other := strategy.TopicPartition{Topic: "new"}, strategy.TopicPartition{Topic: "old"}
	now := time.Unix(1e9, 0)
	s := NewSchedule(now)
	var c Commit
	var renewed []string
	for word := range strings.FieldsSeq(script) {
		switch word {
		case "only-repairs":
			c.OnlyRepairs = true
		case "unanswered":
			c.Unanswered++
		case "start":
			s.NoteStart(now, started)
		case "commit", "last":
			c.Last = word == "last"
			switch due := s.Step(now, c); {
			case due.IsEmpty():
				renewed = append(renewed, "-")
			case due.Has(other):
				renewed = append(renewed, "all")
			case due.Has(started):
				renewed = append(renewed, "start")
			}
		default:
			d, err := time.ParseDuration(word)
			if err != nil {
				t.Fatal(err)
			}
			now = now.Add(d)
		}
	}
	return strings.Join(renewed, " ")
}
