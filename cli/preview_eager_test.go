package cli

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A generationWatcher is an assignor that notes the latest generation.
type generationWatcher struct {
	sticky.Assignor
	latest *atomic.Int32
}

func (w generationWatcher) OnAssignment(r strategy.Received) { w.latest.Store(r.Generation) }

// A waitingHandler reads until its claim ends.
type waitingHandler struct{}

func (waitingHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (waitingHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (waitingHandler) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for range claim.Messages() {
	}
	return nil
}

// startWrapped starts a member under the wrapper. The strategy in Sarama's
// configuration decides whether it is eager.
func startWrapped(t *testing.T, brokers []string, configured sarama.BalanceStrategy, a strategy.Assignor) {
	t.Helper()
	config := sarama.NewConfig()
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Consumer.Group.Heartbeat.Interval = 50 * time.Millisecond
	config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{configured}
	options := saramawrap.Options{Assignors: []strategy.Assignor{a}, Logger: slog.New(slog.DiscardHandler)}
	group, err := options.NewConsumerGroup(brokers, "g", config)
	if err != nil {
		t.Fatal(err)
	}

	var loop sync.WaitGroup
	loop.Go(func() {
		for ctx := t.Context(); ctx.Err() == nil; {
			_ = group.Consume(context.WithoutCancel(ctx), []string{"orders"}, waitingHandler{})
		}
	})
	t.Cleanup(func() {
		_ = group.Close()
		loop.Wait()
	})
}

func TestLivePreviewCountsTheWrappersRebalances(t *testing.T) {
	for _, test := range []struct {
		name       string
		configured func() sarama.BalanceStrategy
		want       int32
	}{
		{name: "eager", configured: sarama.NewBalanceStrategyRange, want: 1},
		{name: "cooperative", configured: sarama.NewBalanceStrategyCooperativeSticky, want: 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 6})
			live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
			var generation atomic.Int32
			join := func(each int) {
				a := strategy.Cooperative(generationWatcher{latest: &generation})
				startWrapped(t, cluster.Addrs(), test.configured(), a)
				awaitOutput(t, "simulate"+live, fmt.Sprintf("now: balanced, with %d partitions", each))
			}
			join(6)
			checkPreview(t, "simulate --join 1"+live, "do not run a cooperative strategy eagerly")
			join(3)

			rounds := fmt.Sprintf(" --assert step.number==0||rounds==%d&&skew==0&&moved.total==2", test.want)
			checkPreview(t, "simulate --join 1 -s cooperative-sticky"+live+rounds, "")
			checkPreview(t, "simulate --join 1"+live, fmt.Sprintf("cooperative-sticky 2 %d ", test.want))
			if test.want == 1 {
				checkPreview(t, "simulate --deploy * -s cooperative-sticky"+live+" --assert rounds==1", "")
				checkPreview(t, "bench -s cooperative-sticky --seeds 1"+live+" --assert rounds<=1", "")
			}

			before := generation.Load()
			join(2)
			arrived := func() bool { return generation.Load() >= before+test.want }
			embeddedtest.Eventually(t, "the last assignment", arrived)
			if got := generation.Load() - before; got != test.want {
				t.Errorf("a real join took %d rebalances, want %d", got, test.want)
			}
		})
	}
}
