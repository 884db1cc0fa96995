package history_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/strategy"
)

var midnight = time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)

// script builds one snapshot per string, starting at generation 1. In "a1=01
// b1!=", member a1 has client id "a" and owns partitions 0 and 1. The "!" marks
// member b1 as draining.
func script(apart time.Duration, generations ...string) (list []*history.Snapshot) {
	for i, text := range generations {
		s := &history.Snapshot{Generation: int32(i + 1), Time: midnight.Add(time.Duration(i) * apart), Protocol: history.Classic}
		for word := range strings.FieldsSeq(text) {
			id, digits, _ := strings.Cut(word, "=")
			m := &history.Member{ClientID: id[:1], Topics: []string{"t"}}
			m.ID, m.Draining = strings.CutSuffix(id, "!")
			var has []strategy.TopicPartition
			for _, digit := range digits {
				has = append(has, strategy.TopicPartition{Topic: "t", Partition: digit - '0'})
			}
			m.Assigned = strategy.ByTopic(has)
			s.Members = append(s.Members, m)
		}
		list = append(list, s)
	}
	return list
}

func flagsOf(h *history.History) string {
	var words []string
	for _, f := range h.Flags() {
		words = append(words, fmt.Sprintf("%s(%s) %d in %d-%d", f.Kind, f.Member, f.Times, f.From.Generation, f.To.Generation))
	}
	return strings.Join(words, ", ")
}

func TestFlags(t *testing.T) {
	crashes := []string{"a1=0 b1=1", "a1=0 b2=1", "a1=0 b3=1", "a1=0 b4=1"}
	for _, test := range []struct {
		name string
		list []*history.Snapshot
		want string
	}{
		{"gone and back in one generation", script(time.Minute, crashes...), "flapping(b) 3 in 2-4"},
		{"twice is not flapping", script(time.Minute, crashes[:3]...), ""},
		{"nor is seldom", script(31*time.Minute, crashes...), ""},
		{"nor a deploy of three with one client id", script(time.Minute, "a1=0 a2=1 a3=2", "a2=1 a3=2 a4=0", "a3=2 a4=0 a5=1", "a4=0 a5=1 a6=2"), ""},
		{"storm", script(time.Second, slices.Repeat([]string{"a1=0"}, 12)...), "storm() 12 in 1-12"},
		{"nine are no storm", script(time.Second, slices.Repeat([]string{"a1=0"}, 9)...), ""},
		{"nor are slow ones", script(34*time.Second, slices.Repeat([]string{"a1=0"}, 12)...), ""},
		{"idle", script(time.Minute, "a1=0", "a1=0 b1=", "a1=0 b1="), "idle(b1) 2 in 2-3"},
		{"swapped", script(time.Minute, "a1=0 b1=1", "a1=1 b1=0"), "avoidable() 2 in 2-2"},
		{"a drain is neither idle nor avoidable", script(time.Minute, "a1=0 b1=1", "a1=0 b1!=", "a1=01 b1!="), ""},
	} {
		if got := flagsOf(build(t, test.list)); got != test.want {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

// Broker logs contain only member ids, so a rejoining member is recognised by
// the prefix of its id.
func TestFlappingByNotes(t *testing.T) {
	id := func(n int) string { return fmt.Sprintf("app-%08d-0000-4000-8000-000000000000", n) }
	var notes []*history.Note
	for n := 1; n <= 3; n++ {
		notes = append(notes, &history.Note{
			Generation: int32(n), Time: midnight, Count: 1, Joined: []string{id(n)}, Exits: map[string]history.Exit{id(n - 1): {How: history.Lost}},
		})
	}
	if got, want := flagsOf(build(t, nil, notes...)), "flapping(app) 3 in 1-3"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A departure is reported once, even if its generation has no snapshot. A
// generation is reported once, even if both a broker and a member describe it.
func TestNotesAreToldOnce(t *testing.T) {
	list := script(time.Minute, "a1=0 b1=1", "", "a1=01")
	h := build(t, slices.Delete(list, 1, 2),
		&history.Note{Generation: 2, Time: midnight.Add(time.Minute), Logged: true, Exits: map[string]history.Exit{"b1": {How: history.Lost}}},
		&history.Note{Generation: 3, Time: midnight.Add(2 * time.Minute), Logged: true, Reason: "the broker's"},
		&history.Note{Generation: 3, Time: midnight.Add(2 * time.Minute), Reason: "a member's"},
	)
	if s := h.Summarise(); s.Generations != 2 || s.Lost != 1 || s.Gone != 0 || h.Generations[1].Reason != "the broker's" {
		t.Errorf("%+v\n%s", s, render(t, h))
	}
}

// A slow leader may write its trace line after the next generation's leader.
// The reversed order must not be mistaken for a recreated group.
func TestLinesInAnyOrder(t *testing.T) {
	var text strings.Builder
	saved := build(t, script(time.Second, "a1=01", "a1=0 b1=1", "a1=0 c1=1"))
	if err := saved.TraceLines(trace.NewWriter(&text).Write); err != nil {
		t.Fatal(err)
	}
	lines := slices.Collect(strings.Lines(text.String()))
	snapshots, notes, err := history.ReadTrace("t", strings.NewReader(lines[0]+lines[2]+lines[1]), "g")
	if err != nil {
		t.Fatal(err)
	}
	if s := build(t, snapshots, notes...).Summarise(); s.Generations != 3 ||
		s.Recreated+s.Backwards+s.Returned != 0 || s.Joined != 2 {
		t.Errorf("%+v", s)
	}
}

func TestMovesOfAnUnknownStrategyAreNotAvoidable(t *testing.T) {
	for assignor, want := range map[string]bool{"range": true, "gold": false, "cooperative-load": false} {
		list := script(time.Hour, "a1=0 b1=1", "a1=1 b1=0")
		for _, s := range list {
			s.Assignor = assignor
		}
		flags := flagsOf(build(t, list))
		if strings.Contains(flags, "avoidable") != want {
			t.Errorf("%s: flags %q", assignor, flags)
		}
	}
}
