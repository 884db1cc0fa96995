package deadletter

import (
	"context"
	"testing"
)

func TestUnusedTurnsAreDropped(t *testing.T) {
	table := turnTable{entries: map[destination]*turn{}}
	release, err := table.acquire(t.Context(), destination{}, alone)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := table.acquire(ctx, destination{}, shared); err == nil || len(table.entries) != 1 {
		t.Errorf("got %v with %d entries", err, len(table.entries))
	}
	release()
	if len(table.entries) > 0 {
		t.Error("an entry remains")
	}
}
