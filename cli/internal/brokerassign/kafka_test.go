//go:build kafka

package brokerassign

import (
	_ "embed"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategy"
)

//go:embed testdata/Oracle.java
var oracleSource []byte

// oracle returns, for each group, the owners that Kafka's own class computes.
func oracle(t *testing.T, classPath string, a strategy.Assignor, groups []*strategy.Table) [][]string {
	t.Helper()
	var in strings.Builder
	for _, table := range groups {
		g := table.Group
		fmt.Fprint(&in, a.Name(), " ", len(g.Topics), " ", table.Sizes())
		for _, m := range g.Members {
			fmt.Fprint(&in, " ", m.ID)
			for _, topic := range g.Topics {
				i := slices.IndexFunc(m.Owned, func(o strategy.TopicPartitions) bool { return o.Topic == topic.Name })
				switch {
				case i >= 0:
					fmt.Fprint(&in, " ", len(m.Owned[i].Partitions), " ", m.Owned[i].Partitions)
				case slices.Contains(m.Topics, topic.Name):
					in.WriteString(" 0")
				default:
					in.WriteString(" -1")
				}
			}
		}
		in.WriteByte('\n')
	}
	cmd := exec.CommandContext(t.Context(), "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-cp", classPath, "Oracle")
	cmd.Stdin = strings.NewReader(strings.NewReplacer("[", "", "]", "").Replace(in.String()))
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var owners [][]string
	for line := range strings.Lines(string(out)) {
		owners = append(owners, strings.Fields(line))
	}
	if len(owners) != len(groups) {
		t.Fatalf("%d results for %d groups", len(owners), len(groups))
	}
	return owners
}

// outcome counts each member's partitions and the partitions that change owner.
func outcome(table *strategy.Table, owners []string) (loads map[string]int, moves int) {
	loads = map[string]int{}
	for p, id := range owners {
		loads[id]++
		if m := table.Keeper(p); m >= 0 && table.Group.Members[m].ID != id {
			moves++
		}
	}
	return loads, moves
}

func TestKafkaAssignors(t *testing.T) {
	folder, classPath, err := kafkatest.Compile(t.Context(), "Oracle.java", oracleSource)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	if err != nil {
		t.Fatal(err)
	}
	const groups = 1000
	for _, c := range []struct {
		name     string
		assignor strategy.Assignor
		mixed    bool
		agree    int // minimum number of groups whose sorted loads and move count must match Kafka's
	}{
		{"range", Range{}, false, groups},
		{"range, mixed subscriptions", Range{}, true, groups},
		{"uniform", Uniform{}, false, groups},
		{"uniform, mixed subscriptions", Uniform{}, true, groups * 99 / 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 2))
			tables := make([]*strategy.Table, groups)
			for i := range tables {
				tables[i] = changedGroup(t, rng, c.assignor, c.mixed)
			}
			agree, perMember := 0, 0
			for i, want := range oracle(t, classPath, c.assignor, tables) {
				table := tables[i]
				a, err := c.assignor.Assign(t.Context(), table.Group)
				if err != nil {
					t.Fatal(err)
				}
				got := slices.Repeat([]string{"-"}, table.Len())
				for p, m := range table.Owners(&a) {
					if m >= 0 {
						got[p] = table.Group.Members[m].ID
					}
				}
				gotLoads, gotMoves := outcome(table, got)
				wantLoads, wantMoves := outcome(table, want)
				if gotMoves == wantMoves &&
					slices.Equal(slices.Sorted(maps.Values(gotLoads)), slices.Sorted(maps.Values(wantLoads))) {
					agree++
				}
				if maps.Equal(gotLoads, wantLoads) {
					perMember++
				}
			}
			t.Logf("of %d groups, %d agree; in %d each member has the same load", groups, agree, perMember)
			if agree < c.agree {
				t.Errorf("%d groups agree with Kafka, want at least %d", agree, c.agree)
			}
		})
	}
}
