package simulate

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	_ "github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// answer is the JSON output as a script would decode it.
type answer struct {
	Results []struct {
		Strategy string
		Steps    []struct {
			Event      string
			Assignment map[string]map[string][]int32
			Moved      []struct {
				Topic     string
				Partition int32
				From, To  string
				Kind      string
			}
			Metrics    strategy.Metrics
			Unassigned map[string]map[string][]int32
			Rounds     int
		}
	}
}

// In a large group's JSON, every partition has exactly one owner at every step.
// Applying a step's moves to the previous assignment gives the new one.
func TestLargeJSON(t *testing.T) {
	tune.Slow(t)
	tune.NoRace(t, "it computes much, on one goroutine")
	const events = 6
	o := large(events)
	var out bytes.Buffer
	o.IO = &iostreams.Streams{Out: iostreams.NewWriter(&out)}
	if err := run(context.Background(), o); err != nil {
		t.Fatal(err)
	}
	if err := o.IO.Out.Flush(); err != nil {
		t.Fatal(err)
	}
	var a answer
	if err := json.Unmarshal(out.Bytes(), &a); err != nil {
		t.Fatal(err)
	}
	if len(a.Results) != 1 || len(a.Results[0].Steps) != events+1 {
		t.Fatalf("%d results", len(a.Results))
	}
	before := map[string]string{}
	for i, step := range a.Results[0].Steps {
		owners := map[string]string{}
		for member, topics := range step.Assignment {
			for topic, partitions := range topics {
				for _, p := range partitions {
					owners[fmt.Sprintf("%s:%d", topic, p)] = member
				}
			}
		}
		if len(owners) != 100_000 || len(step.Assignment) != step.Metrics.Members {
			t.Errorf("step %d: %d partitions on %d members", i, len(owners), len(step.Assignment))
		}
		for _, m := range step.Moved {
			id := fmt.Sprintf("%s:%d", m.Topic, m.Partition)
			if before[id] != m.From || owners[id] != m.To {
				t.Errorf("step %d: %s was with %q and is with %q, but moved from %q to %q", i, id, before[id], owners[id], m.From, m.To)
			}
			before[id] = m.To
		}
		for id, owner := range owners {
			if i > 0 && before[id] != owner {
				t.Errorf("step %d: %s went to %q without a move", i, id, owner)
			}
		}
		before = owners
	}
}

// large returns 100 topics of 1,000 partitions, 1,000 members, and events that replace members one by one.
func large(events int) *options {
	o := &options{strategies: []string{"sticky"}, format: output.JSON}
	o.Members = simulation.NewMembers(nil, 1000)
	for i := range 100 {
		o.Topics = append(o.Topics, strategy.Topic{Name: fmt.Sprintf("topic-%02d", i), Partitions: 1000})
	}
	for i := range events {
		if i%2 == 0 {
			o.Events = append(o.Events, simulation.Join{Count: 1})
		} else {
			o.Events = append(o.Events, simulation.Leave{Members: []string{fmt.Sprintf("member-%d", i)}})
		}
	}
	return o
}

// BenchmarkLargeJSON measures a large simulation, including its output. At
// events=100, it prints 10 million partition numbers.
func BenchmarkLargeJSON(b *testing.B) {
	for _, events := range []int{1, 10, 100} {
		b.Run(fmt.Sprintf("events=%d", events), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				o := large(events)
				o.IO = &iostreams.Streams{Out: iostreams.NewWriter(io.Discard)}
				if err := run(context.Background(), o); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
