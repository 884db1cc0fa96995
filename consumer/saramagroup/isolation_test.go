package saramagroup_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// firstOffset sends the offset of a claim's first record, and ends the session.
type firstOffset chan int64

func (firstOffset) Setup(session) error   { return nil }
func (firstOffset) Cleanup(session) error { return nil }

func (f firstOffset) ConsumeClaim(_ session, c claim) error {
	if m, ok := <-c.Messages(); ok {
		f <- m.Offset
	}
	return nil
}

// A transaction stays open for longer than StalledAfter, and is then aborted.
func TestSaramasConfigurationDecidesTheIsolationLevel(t *testing.T) {
	for level, want := range map[sarama.IsolationLevel]int64{sarama.ReadUncommitted: 0, sarama.ReadCommitted: 1} {
		embeddedtest.RunVirtual(t, fmt.Sprint("level ", level), func(t *testing.T) {
			r := newRig(t, embeddedCluster(t), kinds["default"], 1)
			r.adjust = func(c *sarama.Config) { c.Consumer.IsolationLevel = level }
			producer := embeddedtest.Transact(t, r.addrs, r.config(), "shop", r.name, 1)
			r.produce(0, 1)
			g := r.group("a")
			first := make(firstOffset, 1)
			consumed := make(chan error, 1)

			go func() { consumed <- g.Consume(t.Context(), []string{r.name}, first) }()
			time.Sleep(45 * time.Second)
			r.must(producer.AbortTxn())
			r.must(<-consumed)

			if got := <-first; got != want {
				t.Errorf("first offset = %d, want %d", got, want)
			}
			select {
			case err := <-g.Errors():
				t.Errorf("Errors() has %v, want nothing, as with Sarama", err)
			default:
			}
		})
	}
}
