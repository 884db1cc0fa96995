//go:build kafka

package realbrokers_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// TestKafkaOffsetExpiry takes over a minute, which is the shortest retention.
// The offset of a topic that the member has dropped is the control.
func TestKafkaOffsetExpiry(t *testing.T) {
	c := startKafka(t, kafkatest.Config{Properties: map[string]string{
		"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "500",
	}}).consumerProtocol()
	for _, topic := range []string{"quiet", "dropped"} {
		c.Create(t, topic, 1)
		c.fill(t, topic, 1, 10)
	}
	both := start(t, "both", c.config("expiry", "quiet", "dropped"), nil)
	c.waitCommitted(t, "expiry", "quiet", 1)
	c.waitCommitted(t, "expiry", "dropped", 1)
	both.Closes()
	m := start(t, "quiet", c.config("expiry", "quiet"), nil)
	time.Sleep(time.Minute) // the broker's clock cannot be advanced
	m.Closes()
	eventually(t, "the control's expiry", func() (string, bool) {
		offsets, err := c.committed("expiry", "dropped", 1)
		return fmt.Sprint(offsets, err), err == nil && offsets[0] == -1
	})
	time.Sleep(3 * time.Second)
	offsets, err := c.committed("expiry", "quiet", 1)
	if err != nil || offsets[0] != 10 {
		t.Errorf("the quiet topic has offsets %v, %v; want 10", offsets, err)
	}
}
