package stored_test

import (
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

func TestRecent(t *testing.T) {
	c, client := start(t)
	for group, generations := range map[string][]int32{"billing": {7, 8, 8, 9}, "audit": {1}} {
		for _, n := range generations {
			key, value := generation(group, n)
			write(t, c, grouplog.Partition(group, 50), key, value)
		}
	}
	groups, now := []string{"billing", "audit", "quiet"}, time.Now()
	got, err := stored.Recent(t.Context(), client, groups, now.Add(-time.Hour), 5)
	if err != nil || got["billing"].Rebalances != 3 || got["audit"].Rebalances != 1 || got["quiet"].Rebalances != 0 {
		t.Errorf("%+v, %+v, %v", got["billing"], got["audit"], err)
	}
	if got, err := stored.Recent(t.Context(), client, groups, now.Add(time.Hour), 5); err != nil ||
		got["billing"].Rebalances != 0 {
		t.Errorf("older records count: %+v, %v", got["billing"], err)
	}
	got, err = stored.Recent(t.Context(), client, groups[:1], now.Add(-time.Hour), 2)
	if !errors.Is(err, stored.ErrTooMany) || got["billing"].Rebalances != 2 {
		t.Errorf("beyond the limit: %+v, %v", got["billing"], err)
	}
}
