package saramagroup

import (
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
)

// The member retries without limit, but a BackoffFunc expects Sarama's counts.
func TestBackoffFuncGetsSaramasCounts(t *testing.T) {
	table := []time.Duration{time.Second, 2 * time.Second, 3 * time.Second}
	config := sarama.NewConfig()
	config.Metadata.Retry.BackoffFunc = func(retries, _ int) time.Duration { return table[retries] }
	var c consumer.Config
	translate(&c, config)
	for retries, want := range map[int]time.Duration{0: time.Second, 2: 3 * time.Second, 50: 3 * time.Second} {
		if got := c.Sarama.Metadata.Retry.BackoffFunc(retries, len(table)); got != want {
			t.Errorf("backoff after %d retries = %v, want %v", retries, got, want)
		}
	}
}
