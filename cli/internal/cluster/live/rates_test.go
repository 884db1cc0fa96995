package live_test

import (
	"math"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestRatesWithoutRecentTimestamps(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, client := start(t, embedded.Topic{Name: "t", Partitions: 2})
		topics := []strategy.Topic{{Name: "gone", Partitions: 1}, {Name: "t", Partitions: 2}}
		first := strategy.TopicPartition{Topic: "t"}
		idle, err := live.MeasureRates(t.Context(), client, topics)
		if err != nil || idle.Rough || len(idle.PerSecond) != 2 || idle.PerSecond[first] != 0 {
			t.Errorf("idle rates = %+v, %v, want exactly 0 for the two partitions of t", idle, err)
		}

		var rates live.Rates
		var measuring sync.WaitGroup
		measuring.Go(func() { rates, err = live.MeasureRates(t.Context(), client, topics) })
		time.Sleep(live.RateWatch / 2)
		embeddedtest.Send(t, c.Addrs(), embeddedtest.ConfigFor(c.Addrs()),
			&sarama.ProducerMessage{Topic: "t", Timestamp: time.Now().Add(-time.Hour)})
		measuring.Wait()
		if err != nil || !rates.Rough || math.Abs(rates.PerSecond[first]-0.5) > 0.05 {
			t.Errorf("rates = %+v, %v, want a rough 0.5 for %v", rates, err, first)
		}
	})
}
