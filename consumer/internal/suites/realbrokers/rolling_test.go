//go:build kafka

package realbrokers_test

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"
)

var rollingTime = flag.Duration("rolling", 20*time.Second, "how long TestKafkaBrokers/rolling restarts members")

// kafkaRolling restarts members one at a time on three brokers, while records
// are written. A replacement starts alternately before and after the old member
// stops. Static members drain first. No record may be lost or repeated.
func kafkaRolling(t *testing.T, c *realCluster) {
	const (
		topic      = "rolling"
		partitions = 12
		size       = 4
	)
	c.Create(t, topic, partitions)
	begin := func(n, life int) *member {
		cfg := named(c, fmt.Sprintf("m%d-%d", n, life), topic, topic)
		cfg.HeartbeatInterval = 300 * time.Millisecond
		if n%2 == 1 {
			cfg.InstanceID = fmt.Sprintf("i%d-%d", n, life)
		}
		return start(t, cfg.Sarama.ClientID, cfg, nil)
	}
	var running [size]*member
	var all []*member
	for n := range running {
		running[n] = begin(n, 0)
		all = append(all, running[n])
	}
	c.waitShared(t, topic, size, partitions)
	w := c.write(t, topic, partitions, 25*time.Millisecond)
	lives := 1
	for until := time.Now().Add(*rollingTime); time.Now().Before(until); lives++ {
		n := lives % size
		surge := lives/size%2 == 0
		next := running[n]
		if surge {
			next = begin(n, lives)
			next.WaitOwned(partitions / (size + 1))
		}
		if n%2 == 1 {
			if err := running[n].Drain(t.Context()); err != nil {
				t.Errorf("%s: %v", running[n].Name, err)
			}
		}
		if err := running[n].CloseResult(); err != nil {
			t.Errorf("%s: %v", running[n].Name, err)
		}
		if !surge {
			next = begin(n, lives)
		}
		running[n] = next
		all = append(all, next)
		c.waitShared(t, topic, size, partitions)
	}
	w.stop()
	c.waitCommitted(t, topic, topic, partitions)
	read := newTally()
	for _, m := range all {
		for _, call := range m.Noted() {
			if strings.HasPrefix(call, "lost") {
				t.Errorf("%s: %s", m.Name, call)
			}
		}
		read.add(m.Name, m.Handled()...)
	}
	read.once(t, topic, c.ends(t, topic, partitions))
	t.Logf("%d restarts", lives-1)
}
