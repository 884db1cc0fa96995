package finished

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Successive owners read a log with offset gaps and leader changes. Each owner
// reads part of the log, finishes records in random order, and passes the
// finished ranges to the next owner as commit metadata.
func TestOwnersFinishEachRecordOnce(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		var unfinished []int64
		for offset := int64(0); len(unfinished) < 200; offset += 1 + random.Int64N(2)*random.Int64N(1<<20) {
			unfinished = append(unfinished, offset)
		}
		log := slices.Clone(unfinished)
		var committed int64
		metadata := ""
		for len(unfinished) > 0 {
			inherited, err := Decode(metadata, [16]byte{}, committed)
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			l := NewLedger(func(next int64) { committed = next })
			l.Reset(inherited)
			var offsets []int64
			var tickets []Ticket
			start, _ := slices.BinarySearch(log, committed)
			for i, end := start, start+1+random.IntN(len(log)-start); i < end; i++ {
				ticket, needed := l.Add(log[i], int32(i/70-1))
				if needed != slices.Contains(unfinished, log[i]) {
					t.Fatalf("seed %d: Add(%d) returned %t", seed, log[i], needed)
				}
				if needed {
					offsets, tickets = append(offsets, log[i]), append(tickets, ticket)
				}
			}
			for _, i := range random.Perm(len(tickets))[:random.IntN(len(tickets)+1)] {
				l.Finish(tickets[i])
				unfinished = slices.DeleteFunc(unfinished, func(offset int64) bool { return offset == offsets[i] })
			}
			first, ranges := l.Snapshot()
			if first != committed || len(unfinished) > 0 && first > unfinished[0] {
				t.Fatalf("seed %d: offsets %d and %d may be committed before %v", seed, first, committed, unfinished)
			}
			metadata, _ = Set{Offset: first, Ranges: ranges}.Encode("", MaxMetadata)
		}
	}
}

func TestFinishedRecordsAfterAStuckOneTakeNoMemory(t *testing.T) {
	l := NewLedger(func(int64) {})
	l.Add(0, 0)

	for offset := int64(1); offset < 1000; offset++ {
		ticket, _ := l.Add(offset, 0)
		l.Finish(ticket)
	}

	first, ranges := l.Snapshot()
	if want := []Range{{From: 1, To: 1000}}; first != 0 || !slices.Equal(ranges, want) {
		t.Errorf("Snapshot() = %d, %v, want 0, %v", first, ranges, want)
	}
	if len(l.entries) > 4 {
		t.Errorf("the ledger has %d entries, want at most 4", len(l.entries))
	}
}
