package assignment

import (
	"context"
	"errors"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// postponed holds the calls of OnRevoke that wait for a handler.
//
// A callbacks.Funcs without OnLost passes a loss to OnRevoke, which must not run
// in the middle of a record. It cannot wait inside OnLost, as all other callbacks
// would queue behind a handler that may never return.
type postponed struct {
	mu    sync.Mutex
	calls map[strategy.TopicPartition][]guard.LateCall // has a key for each handler that outlasts its partition
}

var errPostponed = errors.New("it waits for the partition's last handler to return, and for OnRevoke")

// postponedKey makes [watched] call the context's function in place of OnLost.
type postponedKey struct{}

// HandlerRuns records that a partition's handler outlasts its ownership. Call
// returned when the handler has, outside any callback. It makes the postponed
// calls, in line with the other callbacks.
func (m *Manager) HandlerRuns(p strategy.TopicPartition) (returned func()) {
	q := &m.postponed
	q.mu.Lock()
	defer q.mu.Unlock()
	q.calls[p] = nil

	return func() {
		defer m.deferrals.turn()()
		q.mu.Lock()
		calls := q.calls[p]
		delete(q.calls, p)
		q.mu.Unlock()

		loss := &callbacks.Loss{Current: m.opts.Table.Owned(), Removed: strategy.ByTopic([]strategy.TopicPartition{p})}
		for _, call := range calls {
			ctx := context.WithValue(context.Background(), postponedKey{}, call)
			ctx, cancel := context.WithTimeout(ctx, m.opts.RebalanceTimeout)
			err := m.opts.Callbacks.Lost(ctx, loss)
			cancel()
			if err != nil {
				m.opts.Log.Error("a postponed OnRevoke failed", "partition", partition.Name(p), "error", err)
			}
		}
	}
}

// add is the manager's guard.Postponer.
func (q *postponed) add(p strategy.TopicPartition, call guard.LateCall) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	calls, running := q.calls[p]
	if running {
		q.calls[p] = append(calls, call)
	}
	return running
}

// holdBack defers the OnAssign of partitions that still get an OnRevoke, which
// would otherwise stop what that OnAssign has begun.
func (q *postponed) holdBack(parts []strategy.TopicPartition, offsets *partition.Offsets) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range parts {
		if len(q.calls[p]) > 0 {
			offsets.Postpone(p, errPostponed)
		}
	}
}
