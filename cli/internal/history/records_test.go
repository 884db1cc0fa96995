package history_test

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/cli/internal/source/replay"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// recorded reads records that a broker of Kafka 4.3.1 stored.
func recorded(t *testing.T, file, group string) []*history.Snapshot {
	t.Helper()
	f, err := os.Open("../../../testdata/cases/" + file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	r := history.NewRecords(group, 0)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		var line struct {
			Offset, Timestamp int64
			Key, Value        string
		}
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			t.Fatal(err)
		}
		key, _ := hex.DecodeString(line.Key)
		value, _ := hex.DecodeString(line.Value)
		if line.Value == "" {
			value = nil // a tombstone
		}
		rec, err := grouplog.Decode(key, value)
		r.Add(&rec, time.UnixMilli(line.Timestamp), line.Offset, err)
	}
	list, dropped := r.Snapshots()
	if dropped != 0 || r.Skipped != 0 {
		t.Errorf("%d dropped, %d skipped", dropped, r.Skipped)
	}
	return list
}

func build(t *testing.T, snapshots []*history.Snapshot, notes ...*history.Note) *history.History {
	t.Helper()
	h, err := history.New(t.Context(), "g", snapshots, notes)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// render formats a history as text. It shows client ids, because member ids are
// random.
func render(t *testing.T, h *history.History) string {
	t.Helper()
	client := map[string]string{}
	var b strings.Builder
	err := h.Walk(func(g *history.Generation, moves []history.Move) error {
		fmt.Fprintf(&b, "%d %s", g.Generation, g.Cause)
		for _, m := range g.Members {
			client[m.ID] = m.ClientID
		}
		for _, a := range g.Joined {
			fmt.Fprintf(&b, " +%s", client[a.ID])
			if a.Returned {
				b.WriteString(" again")
			}
		}
		for _, d := range g.Gone {
			fmt.Fprintf(&b, " -%s%s", client[d.ID], d.How)
		}
		for _, c := range g.Changed {
			fmt.Fprintf(&b, " ~%s %s", client[c.ID], c.What)
		}
		for _, m := range g.Members {
			fmt.Fprintf(&b, " %s%v", m.ClientID, m.Assigned)
		}
		for _, m := range moves {
			fmt.Fprintf(&b, " %d:%s>%s", m.Partition, client[m.From], client[m.To])
			if m.Forced {
				b.WriteString("!")
			}
		}
		if g.Withheld > 0 {
			fmt.Fprintf(&b, " withheld %d", g.Withheld)
		}
		if g.Measured {
			fmt.Fprintf(&b, " | skew %v, voluntary %d of %d", g.Metrics.Skew, g.Metrics.Voluntary, g.Metrics.VoluntaryMinimum)
		}
		b.WriteString("\n")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestRecorded(t *testing.T) {
	for group, want := range map[string]string{
		"hist-range": `
0 made
1 members +app-a app-a[{h [0 1 2 3 4 5]}] | skew 0, voluntary 0 of 0
2 members +app-b app-a[{h [0 1 2]}] app-b[{h [3 4 5]}] 3:app-a>app-b 4:app-a>app-b 5:app-a>app-b | skew 0, voluntary 3 of 3
3 members +app-c app-a[{h [0 1]}] app-b[{h [2 3]}] app-c[{h [4 5]}] 2:app-a>app-b 4:app-b>app-c 5:app-b>app-c | skew 0, voluntary 3 of 2
4 members -app-b app-a[{h [0 1 2]}] app-c[{h [3 4 5]}] 2:app-b>app-a! 3:app-b>app-c! | skew 0, voluntary 0 of 0
5 emptied -app-a -app-c
`,
		"hist-coop": `
0 made
1 members +app-a app-a[{h [0 1 2 3 4 5]}] | skew 0, voluntary 0 of 0
2 members +app-b app-a[{h [0 1 2]}] app-b[] withheld 3 | skew 3, voluntary 3 of 3
3 round app-a[{h [0 1 2]}] app-b[{h [3 4 5]}] 3:app-a>app-b 4:app-a>app-b 5:app-a>app-b | skew 0, voluntary 0 of 0
4 members +app-c app-a[{h [0 1]}] app-b[{h [3 4]}] app-c[] withheld 2 | skew 2, voluntary 2 of 2
5 round app-a[{h [0 1]}] app-b[{h [3 4]}] app-c[{h [2 5]}] 2:app-a>app-c 5:app-b>app-c | skew 0, voluntary 0 of 0
6 members -app-b app-a[{h [0 1 3]}] app-c[{h [2 4 5]}] 3:app-b>app-a! 4:app-b>app-c! | skew 0, voluntary 0 of 0
7 emptied -app-a -app-c
`,
	} {
		t.Run(group, func(t *testing.T) {
			if got := "\n" + render(t, build(t, recorded(t, "offsets-log.jsonl", group))); got != want {
				t.Errorf("got:%swant:%s", got, want)
			}
		})
	}
}

// A history saved as a trace can be replayed.
func TestSaved(t *testing.T) {
	var out bytes.Buffer
	err := build(t, recorded(t, "offsets-log.jsonl", "hist-coop")).TraceLines(trace.NewWriter(&out).Write)
	if lines := strings.Count(out.String(), "\n"); err != nil || lines != 6 {
		t.Fatalf("TraceLines() wrote %d lines and returned %v, want 6 and no error", lines, err)
	}
	p, err := replay.Read("saved.jsonl", &out, "g")
	if err != nil {
		t.Fatal(err)
	}
	if p.First != 1 || p.Last != 6 || p.Missing != 0 || len(p.Answers) == 0 || !slices.Equal(p.Assignors, []string{"cooperative-sticky"}) || len(p.Scenario.Events) != 3 {
		t.Errorf("%+v", p)
	}
}

// A history saved as a trace can be read back.
func TestReadBack(t *testing.T) {
	var out bytes.Buffer
	h := build(t, recorded(t, "offsets-log.jsonl", "hist-range"))
	if err := h.TraceLines(trace.NewWriter(&out).Write); err != nil {
		t.Fatal(err)
	}
	snapshots, notes, err := history.ReadTrace("saved.jsonl", &out, "g")
	if err != nil {
		t.Fatal(err)
	}
	again := build(t, snapshots, notes...)
	if n := len(again.Generations); n != 4 || again.Generations[2].Voluntary != 3 || again.Generations[2].Metrics.Excess != 1 {
		t.Errorf("%d generations: %+v", n, again.Generations[2])
	}
}

func TestTraceIsCut(t *testing.T) {
	const line = `{"kind":"rebalance","time":"2026-12-01T10:00:00Z","group":"g","generation":1,"member":"m"}` + "\n"
	if _, notes, err := history.ReadTrace("t.jsonl", strings.NewReader(line+line[:40]), "g"); len(notes) != 1 || !errors.Is(err, trace.ErrCut) {
		t.Errorf("%d notes, %v", len(notes), err)
	}
}

func TestTraceOfOthers(t *testing.T) {
	for text, meta := range map[string]string{"": "it is empty",
		`{"v":1,"kind":"rebalance","time":"2026-12-01T10:00:00Z","group":"b","generation":1,"member":"m"}` +
			"\n": "available groups: b"} {
		_, _, err := history.ReadTrace("t.jsonl", strings.NewReader(text), "a")
		if !errors.Is(err, history.ErrNotTraced) || !strings.HasSuffix(err.Error(), meta) {
			t.Errorf("%v", err)
		}
	}
	if _, _, err := history.ReadTrace("t.jsonl", strings.NewReader(`{"v":2,"kind":"rebalance"}`+"\n"), "a"); !errors.Is(err, trace.ErrVersion) {
		t.Errorf("%v", err)
	}
}

// A KIP-848 history shows each epoch's target assignment, and takes topic names
// from offset commit records.
func TestRecordedConsumer(t *testing.T) {
	snapshots := recorded(t, "consumer-group-records.jsonl", "g1795999039022278323")
	letters := map[string]string{}
	for _, s := range snapshots {
		for _, m := range s.Members {
			if letters[m.ID] == "" {
				letters[m.ID] = string(rune('a' + len(letters)))
			}
			m.ClientID = letters[m.ID] // the recorded client ids are all equal
		}
	}
	want := `
2 first +a a[{t [0 1 2 3 4 5 6 7 8 9 10 11]}] | skew 0, voluntary 0 of 0
3 members +b a[{t [0 1 2 3 4 5]}] b[{t [6 7 8 9 10 11]}] 6:a>b 7:a>b 8:a>b 9:a>b 10:a>b 11:a>b | skew 0, voluntary 6 of 6
4 members +c a[{t [0 1 2 3]}] b[{t [6 7 8 9]}] c[{t [4 5 10 11]}] 4:a>c 5:a>c 10:b>c 11:b>c | skew 0, voluntary 4 of 4
5 members -c a[{t [0 1 2 3 4 5]}] b[{t [6 7 8 9 10 11]}] 4:c>a! 5:c>a! 10:c>b! 11:c>b! | skew 0, voluntary 0 of 0
7 emptied -a -b
`
	if got := "\n" + render(t, build(t, snapshots)); got != want {
		t.Errorf("got:%swant:%s", got, want)
	}
	var took []time.Duration // time to reach each target; epoch 4 superseded epoch 3
	for _, s := range snapshots {
		took = append(took, max(0, s.Settled.Sub(s.Time)))
	}
	if want := []time.Duration{0, 0, 5081 * time.Millisecond, 2167 * time.Millisecond, 0}; !slices.Equal(took, want) {
		t.Errorf("settled after %v, want %v", took, want)
	}
}

// From Kafka 4.4, a target epoch follows the epoch of a group that has emptied.
func TestEmptiedConsumerGroupHasOneGeneration(t *testing.T) {
	joined := &grouplog.ConsumerValue{Member: &grouplog.ConsumerMetadata{}}
	records := []grouplog.Record{
		{Kind: grouplog.ConsumerMember, Member: "a", Consumer: joined},
		{Kind: grouplog.ConsumerGroup, Consumer: &grouplog.ConsumerValue{Epoch: 2}},
		{Kind: grouplog.ConsumerTarget, Consumer: &grouplog.ConsumerValue{Epoch: 2}},
		{Kind: grouplog.ConsumerMember, Member: "a", Deleted: true},
		{Kind: grouplog.ConsumerGroup, Consumer: &grouplog.ConsumerValue{Epoch: 3}},
		{Kind: grouplog.ConsumerTarget, Consumer: &grouplog.ConsumerValue{Epoch: 3}},
	}
	log := history.NewRecords("", 0)
	for i := range records {
		log.Add(&records[i], time.Unix(int64(i), 0), int64(i), nil)
	}

	snapshots, _ := log.Snapshots()

	var got []int32
	for _, s := range snapshots {
		got = append(got, s.Generation)
	}
	if want := []int32{2, 3}; !slices.Equal(got, want) {
		t.Errorf("Snapshots() has the generations %v, want %v", got, want)
	}
}
