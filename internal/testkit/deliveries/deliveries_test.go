package deliveries

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func checkAll(h History) error {
	return errors.Join(h.CheckLosses(), h.CheckRepeats(), h.CheckOrder(), h.CheckOwners())
}

// drawHistory returns a right history of up to three partitions, whose events
// are interleaved.
func drawHistory(t *rapid.T) History {
	var parts []History
	for p := range rapid.IntRange(1, 3).Draw(t, "partitions") {
		parts = append(parts, drawPartition(t, fmt.Sprint("orders-", p)))
	}

	var h History
	for len(parts) > 0 {
		i := rapid.IntRange(0, len(parts)-1).Draw(t, "next")
		h = append(h, parts[i][0])
		parts[i] = parts[i][1:]
		parts = slices.DeleteFunc(parts, func(part History) bool { return len(part) == 0 })
	}
	return h
}

// drawPartition passes a partition from owner to owner. Each starts at the
// committed offset. One that is killed or loses it may have committed less than
// it handled. The last one reads to the end.
func drawPartition(t *rapid.T, partition string) History {
	var h History
	end := rapid.Int64Range(1, 8).Draw(t, "end")
	for offset := range end {
		h = append(h, Event{Kind: Produced, Partition: partition, Offset: offset, Value: strconv.FormatInt(offset, 10)})
	}

	var committed int64
	owners := rapid.Int32Range(1, 5).Draw(t, "owners")
	for generation := int32(1); generation <= owners; generation++ {
		add := func(kind Kind, offset int64) {
			h = append(h, Event{
				Kind: kind, Member: fmt.Sprint(partition, "/", generation), Partition: partition,
				Offset: offset, Value: strconv.FormatInt(offset, 10), Generation: generation,
			})
		}
		reached := end
		if generation < owners {
			reached = rapid.Int64Range(committed, end).Draw(t, "reached")
		}
		ending := rapid.SampledFrom([]Kind{Revoked, Lost, Killed}).Draw(t, "ending")

		add(Assigned, 0)
		for offset := committed; offset < reached; offset++ {
			add(Handled, offset)
		}
		add(ending, 0)

		if ending != Revoked {
			reached = rapid.Int64Range(committed, reached).Draw(t, "committed")
		}
		committed = reached
	}
	return h
}

// drawIndex returns the index of an event of one of the kinds.
func drawIndex(t *rapid.T, h History, kinds ...Kind) int {
	var indexes []int
	for i, e := range h {
		if slices.Contains(kinds, e.Kind) {
			indexes = append(indexes, i)
		}
	}
	return rapid.SampledFrom(indexes).Draw(t, "event")
}

// visit returns the events of another member that owns e's partition briefly.
func visit(e Event, generation int32, kinds ...Kind) (h History) {
	for _, kind := range kinds {
		h = append(h, Event{
			Kind: kind, Member: "intruder", Partition: e.Partition, Offset: e.Offset, Generation: generation,
		})
	}
	return h
}

func TestRightHistoriesPass(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if err := checkAll(drawHistory(t)); err != nil {
			t.Fatalf("the checks = %v, want nil", err)
		}
	})
}

func TestPlantedFaultsAreFound(t *testing.T) {
	repeats := func(h History) error { return h.CheckRepeats() }
	tests := map[string]struct {
		plant func(*rapid.T, History) History
		check func(History) error
		want  string
	}{
		"a loss": {
			plant: func(t *rapid.T, h History) History {
				lost := h[drawIndex(t, h, Handled)].record()
				return slices.DeleteFunc(h, func(e Event) bool { return e.Kind == Handled && e.record() == lost })
			},
			check: History.CheckLosses, want: "never handled",
		},
		"another value": {
			plant: func(t *rapid.T, h History) History {
				h[drawIndex(t, h, Produced)].Value = "other"
				return h
			},
			check: History.CheckLosses, want: "never handled",
		},
		"a repeat by the owner": {
			plant: func(t *rapid.T, h History) History {
				i := drawIndex(t, h, Handled)
				return slices.Insert(h, i, h[i])
			},
			check: repeats, want: "is repeated",
		},
		"a repeat after a revocation": {
			plant: func(t *rapid.T, h History) History {
				e := h[drawIndex(t, h, Handled)]
				for range 2 {
					h = append(h, visit(e, 0, Assigned, Handled, Revoked)...)
				}
				return h
			},
			check: repeats, want: `is repeated, though "intruder"`,
		},
		"a second owner at one time": {
			plant: func(t *rapid.T, h History) History {
				i := drawIndex(t, h, Assigned, Handled)
				return slices.Insert(h, i+1, visit(h[i], 0, Assigned, Revoked)...)
			},
			check: History.CheckOwners, want: "is assigned while",
		},
		"a second owner in one generation": {
			plant: func(t *rapid.T, h History) History {
				i := drawIndex(t, h, Revoked, Lost, Killed)
				return slices.Insert(h, i+1, visit(h[i], h[i].Generation, Assigned, Revoked)...)
			},
			check: History.CheckOwners, want: "is assigned in generation",
		},
		"a handler of another member": {
			plant: func(t *rapid.T, h History) History {
				h[drawIndex(t, h, Handled)].Member = "intruder"
				return h
			},
			check: History.CheckOwners, want: "without owning",
		},
	}
	for name, test := range tests {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			h := test.plant(t, drawHistory(t))

			if err := test.check(h); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Fatalf("the check = %v, want %q", err, test.want)
			}
		}))
	}
}

// parse reads events of the form "kind member name", separated by commas. A
// member whose name begins with w has workers, and one with s is static.
func parse(text string) (h History) {
	for step := range strings.SplitSeq(text, ",") {
		words := strings.Fields(step)
		h.Add(Kind(words[0]), words[1], words[2])
		e := &h[len(h)-1]
		e.Workers = e.Member[0] == 'w'
		if e.Member[0] == 's' {
			e.Instance = "static"
		}
	}
	return h
}

func TestRules(t *testing.T) {
	repeats := func(h History) error { return h.CheckRepeats("java") }
	inOneGeneration := func(h History) error {
		for i := range h {
			h[i].Generation = 1
		}
		return h.CheckOwners()
	}
	const afterGap = "assigned w p, handled w p@1, revoked w p, "
	tests := map[string]struct {
		check   func(History) error
		history string
		want    string // part of the error, or "" for none
	}{
		"a cancelled record is lost": {
			check: History.CheckLosses, history: "produced - p@0, cancelled a p@0", want: "never handled",
		},
		"records without offsets": {
			check: History.CheckLosses, history: "produced - x, produced - y, handled a x", want: "partition y",
		},

		"a repeat without callbacks": {check: repeats, history: "handled a p@0, handled b p@0", want: "is repeated"},
		"an excused member repeats":  {check: repeats, history: "handled a p@0, handled java p@0"},
		"an excuse covers only that member's records": {
			check: repeats, history: "handled java p@0, handled a p@1, handled a p@1", want: "is repeated",
		},
		"a kill after the revocation": {
			check: repeats, history: "assigned a p, handled a p@0, revoked a p, killed a -, handled b p@0",
			want: "is repeated",
		},
		"another member is killed": {
			check: repeats, history: "assigned a p, handled a p@0, killed b -, handled a p@0", want: "is repeated",
		},
		"another partition is lost": {
			check: repeats, history: "assigned a p, handled a p@0, lost a q, handled a p@0", want: "is repeated",
		},
		"no workers, after a gap": {check: repeats, history: afterGap + "assigned a p, handled a p@1"},
		"workers, after a gap": {
			check: repeats, history: afterGap + "assigned w2 p, handled w2 p@1", want: "is repeated",
		},
		"no workers, no gap": {
			check: repeats, history: "handled w p@1, handled w p@0, revoked w p, assigned a p, handled a p@1",
			want: "is repeated",
		},

		"a gap":                  {check: History.CheckOrder, history: "handled a p@3, handled a p@5", want: "want 4"},
		"a step back":            {check: History.CheckOrder, history: "handled a p@3, handled a p@3", want: "want 4"},
		"a cancelled record":     {check: History.CheckOrder, history: "handled a p@3, cancelled a p@4, handled a p@4"},
		"workers have any order": {check: History.CheckOrder, history: "handled w p@3, handled w p@1"},

		"no end of ownership": {check: History.CheckOwners, history: "assigned a p", want: "never given up"},
		"a stray revocation":  {check: History.CheckOwners, history: "revoked a p", want: "was not owned"},
		"a static successor":  {check: inOneGeneration, history: "assigned s p, killed s -, assigned s2 p, lost s2 p"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			err := test.check(parse(test.history))

			if (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) {
				t.Errorf("the check = %v, want %q", err, test.want)
			}
		})
	}
}
