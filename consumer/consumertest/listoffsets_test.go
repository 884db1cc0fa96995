package consumertest_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/consumertest"
)

func TestHostListsTheHandledRecords(t *testing.T) {
	var grown atomic.Bool
	err := consumertest.CheckCallbacks(func(*host) subject {
		var mu sync.Mutex
		want := map[partition]int64{}
		handle := func(p partition, offset int64) error {
			mu.Lock()
			defer mu.Unlock()
			want[p] = max(want[p], offset+1)
			return nil
		}
		list := func(ctx context.Context, a *assignment) error {
			first, firstErr := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromEarliest})
			ends, endErr := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
			mu.Lock()
			defer mu.Unlock()
			for p, end := range ends {
				if first[p] != 0 || end != want[p] {
					t.Errorf("the log of %v is from %d to %d, want 0 to %d", p, first[p], end, want[p])
				}
				grown.CompareAndSwap(false, end > 0)
			}
			return errors.Join(firstErr, endErr)
		}
		return subject{Callbacks: callbacks.Funcs{OnAssign: list}, Handle: handle}
	})
	if err != nil || !grown.Load() {
		t.Errorf("CheckCallbacks = %v, and a log has grown: %t; want nil and true", err, grown.Load())
	}
}
