package replay_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/source/replay"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// writeLong writes a trace in which a member leaves, joins or restarts as a
// static member in each generation. Every member writes lines.
func writeLong(tb testing.TB, out io.Writer, generations, members int, partitions int32) {
	tb.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	w := trace.NewWriter(out)
	topics := []strategy.Topic{{Name: "orders", Partitions: partitions / 2}, {Name: "payments", Partitions: partitions - partitions/2}}
	read := []string{"orders", "payments"}
	var group []strategy.Member
	began, came := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC), 0
	for n := range generations {
		if len(group) == members {
			gone := 1 + random.IntN(members-1)
			group = slices.Delete(group, gone, gone+1)
		}
		for len(group) < members {
			came++
			group = append(group, strategy.Member{ID: fmt.Sprintf("billing-%06d-5f3d2c1b", came), Topics: read, Generation: strategy.NoGeneration})
		}
		g := &strategy.Group{Name: "billing", Generation: int32(n + 1), Leader: group[0].ID, Topics: topics, Members: slices.Clone(group)}
		a, err := (&sticky.Assignor{}).Assign(context.Background(), g)
		if err != nil {
			tb.Fatal(err)
		}
		for i := range group {
			m := &group[i]
			line := &trace.Rebalance{
				Time: began.Add(time.Duration(n) * time.Minute), Group: g.Name, Generation: g.Generation, Assignor: "sticky", Mode: "eager", Reason: "somebody else",
				Member: m.ID, Leader: i == 0, LeaderID: g.Leader, JoinedMS: 12.5, TookMS: 20, Assigned: a.Members[m.ID],
			}
			if i == 0 {
				line.SetPlan(g, &a, time.Millisecond)
			}
			if err := w.Write(line); err != nil {
				tb.Fatal(err)
			}
			m.Owned, m.Generation = a.Members[m.ID], g.Generation
		}
	}
}

// BenchmarkRead reads the trace of a group with 20 members and 200 partitions that has been through 10,000 generations.
func BenchmarkRead(b *testing.B) {
	var text bytes.Buffer
	writeLong(b, &text, 10_000, 20, 200)
	b.SetBytes(int64(text.Len()))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := replay.Read("t", bytes.NewReader(text.Bytes()), ""); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(text.Len()), "bytes")
}
