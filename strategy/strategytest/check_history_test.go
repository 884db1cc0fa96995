package strategytest

import (
	"context"
	"hash/crc32"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// recording adds the groups that sticky gets to a list.
func recording(seen *[]*strategy.Group) strategy.Assignor {
	return strategy.Cooperative(assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		*seen = append(*seen, g.Clone())
		return sticky.Assignor{}.Assign(ctx, g)
	}))
}

func TestStoppingMemberDrainsForOneRoundAndIsThenGone(t *testing.T) {
	var seen []*strategy.Group
	stopping := history{start: testGroup{"three members", alike(3, 6)}, events: []event{stop}}

	virtual(t, func(*testing.T) {
		c := newChecker(Options{}, nil)
		c.shared = strategy.Cooperative(sticky.Assignor{})
		leader := &hooks{checker: c, assignor: recording(&seen)}
		leader.play(stopping, 0)
	})

	if len(seen) != 3 {
		t.Fatalf("Assign got %d groups, want 3: the start, the drain and the rest", len(seen))
	}
	at := slices.IndexFunc(seen[1].Members, func(m strategy.Member) bool { return m.Draining })
	if at < 0 || strategy.Count(seen[1].Members[at].Owned) != 2 {
		t.Fatalf("second group = %+v, want a draining member with its 2 partitions", seen[1].Members)
	}
	if rest := seen[2].Members; len(rest) != 2 || slices.ContainsFunc(rest, hasID(seen[1].Members[at].ID)) {
		t.Errorf("third group = %+v, want the two other members", rest)
	}
}

func TestHistoriesAreTheSameEachTime(t *testing.T) {
	t.Parallel()
	var first, second []*strategy.Group

	outcome(t, Options{Like: tiers}, "history", always(recording(&first)))
	outcome(t, Options{Like: tiers}, "history", always(recording(&second)))

	if len(first) == 0 || !reflect.DeepEqual(first, second) {
		t.Errorf("Assign got %d groups, and then %d, want the same groups", len(first), len(second))
	}
}

func TestHashingTopicsIsNotForgettingThem(t *testing.T) {
	t.Parallel()
	for salt := range 4 {
		wholeTopics := dealing(func(t *strategy.Table, i int, readers []int32) int32 {
			hash := crc32.ChecksumIEEE([]byte(t.Name(i).Topic + strconv.Itoa(salt)))
			return readers[hash%uint32(len(readers))]
		})

		faults, notes := outcome(t, Options{}, "history", always(wholeTopics))

		if faults != "" || strings.Contains(notes, fixForgotten) {
			t.Errorf("salt %d: messages = %s%s, want no fault, and no note on names", salt, faults, notes)
		}
	}
}
