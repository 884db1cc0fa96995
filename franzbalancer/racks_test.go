package franzbalancer_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A metadata request for one topic evicts the others from franz-go's cache.
func TestRacksAfterEviction(t *testing.T) {
	t.Parallel()
	embeddedtest.Virtual(t, testRacksAfterEviction)
}

func testRacksAfterEviction(t *testing.T) {
	f := newFleet(t)
	var log strings.Builder // written and read on the group's goroutine
	evicted := make(chan strategy.Topic, 1)
	b, err := franzbalancer.New(sticky.Assignor{}, franzbalancer.Options{
		Logger: slog.New(slog.NewTextHandler(&log, nil)),
		OnReport: func(r franzbalancer.Report) {
			if strings.Contains(log.String(), "evicted") && len(evicted) == 0 {
				evicted <- r.Group.Topics[0]
			}
		},
	})
	f.must(err)
	client, err := kgo.NewClient(
		kgo.SeedBrokers(f.addrs...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.Balancers(b),
		kgo.Rack(rack), kgo.HeartbeatInterval(heartbeat), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.Dialer(embeddedtest.Dialer{}.DialContext),
	)
	f.must(err)
	defer client.Close()
	time.Sleep(10 * time.Second) // the group forms, and its metadata outlives MetadataMinAge
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("payments")}}
	_, err = req.RequestWith(t.Context(), client)
	f.must(err)
	client.ForceRebalance()
	embeddedtest.Eventually(t, "a rebalance follows an eviction", func() bool { return len(evicted) > 0 })
	if got := <-evicted; len(got.Racks) != 8 || !slices.Equal(got.Racks[7], []string{rack}) {
		t.Errorf("the assignor saw %+v", got)
	}
}
