package sticky_test

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// With Locality, sticky places at least as many partitions in their rack as any
// equally balanced assignment from another client. ASSIGNKIT_PEER_CASES may
// name an additional file of groups, each with another client's assignment in
// the field "peer".
func TestLocalityAgainstPeers(t *testing.T) {
	files := []string{"../../testdata/cases/java-assign.jsonl"}
	if file := os.Getenv("ASSIGNKIT_PEER_CASES"); file != "" {
		files = append(files, file)
	}

	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		var groups, compared, better, worseByDefault int
		for line := range bytes.Lines(text) {
			groups++
			var c struct{ Peer, Range, RoundRobin map[string]map[string][]int32 }
			if err := json.Unmarshal(line, &c); err != nil {
				t.Fatal(err)
			}
			g, err := groupjson.Decode(line)
			if err != nil {
				t.Fatalf("%s:%d: Decode = %v, want no error", file, groups, err)
			}

			ours := assign(t, sticky.Assignor{Locality: true}, g)
			plain := assign(t, sticky.Assignor{}, g)

			for _, lists := range []map[string]map[string][]int32{c.Peer, c.Range, c.RoundRobin} {
				peer := assignmentOf(lists)
				if lists == nil || !slices.Equal(loads(g, peer), loads(g, &ours)) {
					continue
				}

				compared++
				switch got, want := offRack(g, &ours), offRack(g, peer); {
				case got > want:
					t.Errorf("%s:%d: %d partitions off their rack, want at most %d", file, groups, got, want)
				case got < want:
					better++
				}
				if offRack(g, &plain) > offRack(g, peer) {
					worseByDefault++
				}
			}
		}

		t.Logf("%s: %d groups, %d comparisons, better in %d; without locality worse in %d",
			file, groups, compared, better, worseByDefault)
		if compared == 0 {
			t.Errorf("%s has no equally balanced assignment, want at least one", file)
		}
	}
}

func assignmentOf(lists map[string]map[string][]int32) *strategy.Assignment {
	a := &strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for id, topics := range lists {
		for topic, partitions := range topics {
			a.Members[id] = append(a.Members[id], strategy.TopicPartitions{Topic: topic, Partitions: partitions})
		}
	}
	return a
}

// offRack counts the partitions that have no replica in their owner's rack.
func offRack(g *strategy.Group, a *strategy.Assignment) (count int) {
	racks := map[string][][]string{}
	for _, topic := range g.Topics {
		racks[topic.Name] = topic.Racks
	}

	for _, m := range g.Members {
		for _, tp := range a.Members[m.ID] {
			for _, p := range tp.Partitions {
				if r := racks[tp.Topic]; m.Rack != "" && len(r) > 0 && len(r[p]) > 0 && !slices.Contains(r[p], m.Rack) {
					count++
				}
			}
		}
	}
	return count
}
