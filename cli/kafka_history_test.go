//go:build kafka

package cli

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

// chronicle is the output of "assignctl history -o json".
type chronicle struct {
	Summary     struct{ Joined, Left, Gone, Excess int }
	Remarks     []string
	Generations []struct {
		Protocol, Reason string
		Members          []struct {
			ID         string
			Assignment map[string][]int32
		}
	}
}

// history reads a group's history from its records and the broker log, and
// checks that it parses fully and can be replayed.
func (s *suite) history(t *testing.T, group string) (*chronicle, string) {
	t.Helper()
	saved := filepath.Join(t.TempDir(), "trace.jsonl")
	text := s.ok(t, "history", "-g", group, "--broker-log", s.Log(0), "--save", saved, "-o", "json")
	h := decoded[chronicle](t, text)
	if len(h.Remarks) > 0 {
		t.Errorf("%s: %q", group, h.Remarks)
	}
	if a := runMain(t.Context(), "", "replay", saved, "--protocol", "eager,cooperative,handover"); a.code != exitOK || !strings.Contains(a.out, "recorded") {
		t.Errorf("replay: %+v\n%s", a, text)
	}
	return h, text
}

// checkHistory checks that a stable group's history ends in its current state.
func (s *suite) checkHistory(t *testing.T, d *described) {
	h, text := s.history(t, d.Group)
	last := h.Generations[len(h.Generations)-1]
	got, want := map[string]map[string][]int32{}, map[string]map[string][]int32{}
	for _, m := range last.Members {
		got[m.ID] = m.Assignment
	}
	for _, m := range d.Members {
		want[m.ID] = m.Assignment
	}
	if last.Protocol != d.Type || !reflect.DeepEqual(got, want) || d.Type == "classic" && last.Reason == "" {
		t.Errorf("the group has %v, its history is %s", want, text)
	}
}

// testHistory adds and removes members. Moves due to capacity or draining must
// not count as avoidable. It also covers a KIP-848 member that never commits.
func (s *suite) testHistory(t *testing.T) {
	var members []*consumer.Consumer
	for capacity := range int32(2) {
		c, err := consumer.New(consumer.Config{
			Brokers: s.Addrs(), Group: "past", Topics: both, Capacity: 1 + 3*capacity, HeartbeatInterval: 200 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error)
		go func() { ended <- c.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }) }()
		t.Cleanup(func() { <-ended })
		members = append(members, c)
		s.settled(t, "past", len(members))
	}
	if err := members[1].Close(); err != nil {
		t.Fatal(err)
	}
	s.settled(t, "past", 1)
	if h, text := s.history(t, "past"); h.Summary.Left != 1 || h.Summary.Gone+h.Summary.Excess != 0 || !strings.Contains(text, "draining") {
		t.Error(text)
	}

	b := s.beater(t, "past-consumer", "only")
	b.topics = []string{"payments"}
	b.until(t, 4)
	b.epoch = -1 // epoch -1 leaves the group
	b.beat(t)
	h, text := s.history(t, "past-consumer")
	if h.Summary.Left != 1 || fmt.Sprint(h.Generations[0].Members) != "[{only map[payments:[0 1 2 3]]}]" {
		t.Error(text)
	}
	if len(h.Generations) != 2 {
		t.Errorf("history has %d generations, want the join and the leave:\n%s", len(h.Generations), text)
	}
}
