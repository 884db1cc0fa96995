//go:build kafka

package realbrokers_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

func kafkaRecreated(t *testing.T, c *realCluster) {
	c.tryAtOnce(t, []sharedTest{{"classic", lateCommit}})
	c.consumerProtocol().tryAtOnce(t, []sharedTest{{"consumer", lateCommit}})
}

// In lateCommit, a member commits and closes before it notices that its topic
// was recreated. The commit must not apply to the new topic. The test needs
// Kafka 4.2.
func lateCommit(t *testing.T, c *realCluster) {
	name := "late-commit-" + string(c.protocol)
	c.Create(t, name, 1)
	c.fill(t, name, 1, 20)
	cfg := c.config(name, name)
	cfg.TopicInterval = time.Hour
	reached, recreated := make(chan struct{}), make(chan struct{})
	var blocked atomic.Bool
	a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
		// On a slow machine, the member notices the new topic before it stops. It
		// must not commit records of that topic, which the next member would skip.
		if blocked.Load() {
			return errors.New("the new topic is for the next member")
		}
		if m.Offset == 10 {
			blocked.Store(true)
			close(reached)
			<-recreated
		}
		return nil
	})
	<-reached
	if err := c.Admin.DeleteTopic(name); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the topic's deletion", func() (string, bool) {
		topics, err := c.Admin.ListTopics()
		_, exists := topics[name]
		return fmt.Sprint(err), err == nil && !exists
	})
	c.Create(t, name, 1)
	c.fill(t, name, 1, 30)
	a.Stop()
	close(recreated)
	_ = a.Close() // Close reports the rejected commit, unless the member has noticed the new topic
	b := start(t, "b", cfg, nil)
	eventually(t, "all records of the new topic", func() (string, bool) {
		return fmt.Sprint(b.Handled()), len(b.Handled()) == 30
	})
}
