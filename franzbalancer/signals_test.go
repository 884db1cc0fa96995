package franzbalancer_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

func TestLoadIsRefused(t *testing.T) {
	_, err := franzbalancer.New(load.Assignor{}, franzbalancer.Options{})
	if err == nil || !strings.Contains(err.Error(), "needs the signal load_") {
		t.Errorf("New = %v, want an error that names a load signal", err)
	}
}

// firstSignals returns what a new group's assignor gets of lag and of a signal of
// the application. Each partition has five records, and the second a commit at 2.
func firstSignals(t *testing.T, log *hooked, hook bool, options ...kgo.Opt) map[string][]float64 {
	cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2},
		embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
	commitOffset(t, cluster)

	mood := func(context.Context, []strategy.Topic) (map[string][]float64, error) {
		return map[string][]float64{"orders": {1, 2}}, nil
	}
	got := make(chan map[string][]float64, 1)
	assignor := strategy.WithSignals(roundrobin.Assignor{}, strategy.SignalLag, "mood")
	b, err := franzbalancer.New(assignor, franzbalancer.Options{
		Signals:  strategy.Signals{Timeout: time.Minute, Measure: []strategy.Signal{{Name: "mood", Partitions: mood}}},
		Logger:   slog.New(slog.NewTextHandler(log, nil)),
		OnReport: func(r franzbalancer.Report) { got <- r.Group.Topics[0].Signals },
	})
	if err != nil {
		t.Fatal(err)
	}
	if hook {
		options = append(options, kgo.WithHooks(b))
	}

	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(cluster.Addrs()...), kgo.ConsumerGroup("g"),
		kgo.ConsumeTopics("orders"), kgo.Balancers(b))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	return <-got
}

func commitOffset(t *testing.T, cluster *embedded.Cluster) {
	offsets := map[string]map[int32]sarama.OffsetAndMetadata{"orders": {1: {Offset: 2, LeaderEpoch: -1}}}
	if _, err := embeddedtest.Admin(t, cluster).AlterConsumerGroupOffsets("g", offsets, nil); err != nil {
		t.Fatal(err)
	}
}

func TestLagCountsFromTheCommitOrTheStart(t *testing.T) {
	tomorrow := time.Now().Add(24 * time.Hour).UnixMilli()
	for start, want := range map[kgo.Offset]float64{
		kgo.NewOffset().AtStart(): 5, kgo.NewOffset().AtEnd(): 0, kgo.NewOffset().At(4): 1,
		kgo.NewOffset().AfterMilli(1): 5, kgo.NewOffset().AfterMilli(tomorrow): 0,
	} {
		got := firstSignals(t, &hooked{}, true, kgo.ConsumeStartOffset(start))[strategy.SignalLag]
		if !slices.Equal(got, []float64{want, 3}) {
			t.Errorf("from %v: got the lag %v, want [%v 3]", start, got, want)
		}
	}
}

// No partition has a commit. The topic payments is empty, so its lag is 0
// wherever the member starts.
func TestLagIsMissingIfTheStartIsUnknown(t *testing.T) {
	for name, start := range map[string]kgo.Offset{
		"lookback":       kgo.LookbackOffset(time.Hour),
		"before the end": kgo.NewOffset().AtEnd().Relative(-2),
		"only commits":   kgo.NewOffset().AtCommitted(),
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			f := newFleet(t)
			for p := range int32(8) {
				embeddedtest.Produce(t, f.cluster, "orders", p, 5)
			}
			groups := make(chan *strategy.Group, 1)
			options := franzbalancer.Options{OnReport: func(r franzbalancer.Report) { groups <- r.Group }}
			byLag := strategy.WithSignals(firstMember, strategy.SignalLag)

			f.startVirtual(byLag, options, kgo.ConsumeStartOffset(start))

			topics := (<-groups).Topics
			if got := topics[0].Signals[strategy.SignalLag]; got != nil {
				t.Errorf("the lag of orders = %v, want none", got)
			}
			if got := topics[1].Signals[strategy.SignalLag]; !slices.Equal(got, []float64{0, 0, 0, 0}) {
				t.Errorf("the lag of payments = %v, want [0 0 0 0]", got)
			}
		})
	}
}

// TestMain would find a goroutine that goes on measuring.
func TestWithoutTheHookOnlyOwnSignalsArrive(t *testing.T) {
	log := &hooked{}

	got := firstSignals(t, log, false)

	if len(got) != 1 || !slices.Equal(got["mood"], []float64{1, 2}) {
		t.Errorf("got the signals %v, want only mood", got)
	}
	log.wantLog(t, "kgo.WithHooks", true)
}
