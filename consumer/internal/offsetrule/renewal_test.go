package offsetrule

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

func TestRenewal(t *testing.T) {
	// The application has committed offset 10, and the partition has stopped.
	manual := func(delivered Position, sought int64) Renewal {
		return Renewal{
			Offset: 10, Covered: Position{0, 10}, Delivered: delivered, Sought: sought, Manual: true, Stopped: true,
		}
	}
	for _, c := range []struct {
		name    string
		renewal Renewal
		want    bool
	}{
		{"1: offset 0 is known", Renewal{Offset: 0, Trusted: true}, true},
		{"1: an unknown offset", Renewal{Offset: NoOffset, Trusted: true, Stopped: true}, false},
		{"1: a transaction", Renewal{Offset: 10, Transacts: true, Trusted: true, Stopped: true}, false},
		{"2: handlers run", Renewal{Offset: 10}, false},
		{"2: but commit through the member", Renewal{Offset: 10, Trusted: true}, true},
		{"2: or have stopped", Renewal{Offset: 10, Stopped: true}, true},
		{"3: all is committed", manual(Position{0, 10}, 0), true},
		{"3: a later record is delivered", manual(Position{0, 11}, 0), false},
		{"3: a seek back", manual(Position{1, 10}, 4), false},
		{"3: a seek forward", manual(Position{1, 10}, 14), false},
		{"3: a seek that has led nowhere yet", manual(Position{1, 10}, NoOffset), false},
		{"3: a seek to the committed offset", manual(Position{1, 10}, 10), true},
		{"3: and a record after it", manual(Position{1, 11}, 10), false},
		{"3: the member chooses the offsets", Renewal{Offset: 10, Delivered: Position{1, 11}, Trusted: true}, true},
	} {
		if got := c.renewal.IsSafe(); got != c.want {
			t.Errorf("rule %s: IsSafe() = %v, want %v", c.name, got, c.want)
		}
	}
}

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
