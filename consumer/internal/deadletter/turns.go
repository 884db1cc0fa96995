package deadletter

import (
	"context"
	"math"
	"sync"

	"golang.org/x/sync/semaphore"
)

// The weights of a send that may share its record batch, and of one that may
// not.
const shared, alone = 1, math.MaxInt32

// A destination identifies the sends that can end up in one record batch.
type destination struct {
	producer any // the Sender, if its producer is not comparable
	topic    string
}

// turns is global, as several senders may have the same destination.
var turns = turnTable{entries: map[destination]*turn{}}

// A turnTable has a semaphore for each destination that is in use.
type turnTable struct {
	mu      sync.Mutex
	entries map[destination]*turn
}

type turn struct {
	*semaphore.Weighted
	users int
}

func (t *turnTable) acquire(ctx context.Context, to destination, weight int64) (release func(), err error) {
	entry := t.addUsers(to, 1)
	if err := entry.Acquire(ctx, weight); err != nil {
		t.addUsers(to, -1)
		return nil, err
	}

	return func() {
		entry.Release(weight)
		t.addUsers(to, -1)
	}, nil
}

func (t *turnTable) addUsers(to destination, n int) *turn {
	t.mu.Lock()
	defer t.mu.Unlock()
	entry := t.entries[to]
	if entry == nil {
		entry = &turn{Weighted: semaphore.NewWeighted(alone)}
		t.entries[to] = entry
	}

	entry.users += n
	if entry.users == 0 {
		delete(t.entries, to)
	}
	return entry
}
