package live_test

import (
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/strategy"
)

func TestLookUpSharesRequests(t *testing.T) {
	const partitions = 12
	c, client := start(t, embedded.Topic{Name: "orders", Partitions: partitions, Records: []int{5}})
	var requests atomic.Int32
	c.Fake().ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		requests.Add(1)
		return nil, nil, false
	})
	future := time.Now().Add(time.Hour).UnixMilli()
	want := map[live.Lookup]int64{}
	for n := range int32(partitions) {
		p := strategy.TopicPartition{Topic: "orders", Partition: n}
		want[live.Lookup{Partition: p, At: live.StableEnd}] = 5
		want[live.Lookup{Partition: p, At: live.LogStart}] = 0
		want[live.Lookup{Partition: p, At: int64(n)}] = 0
		want[live.Lookup{Partition: p, At: future + int64(n)}] = live.Unknown
	}
	twice := slices.Repeat(slices.Collect(maps.Keys(want)), 2)
	got, err := live.LookUp(t.Context(), client, twice)
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("LookUp = %v, %v; want %v", got, err, want)
	}
	if got, most := int(requests.Load()), 4*len(c.Addrs()); got > most {
		t.Errorf("%d ListOffsets requests, want at most %d", got, most)
	}
}
