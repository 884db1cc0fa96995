package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"
)

// A client is a consumer library in one configuration.
type client struct {
	name string
	// start starts a member, which runs until stop is called. Errors after
	// startup are passed to m.fail.
	start func(m *member) (stop func() error, err error)
}

func (c client) String() string { return c.name }

const ours = "assignkit"

// The clients that run in this process.
var (
	assignkitClient   = client{ours, startAssignkit}
	franzClient       = client{"franz-go/cooperative-sticky", startFranz}
	saramaCooperative = saramaClient(sarama.NewBalanceStrategyCooperativeSticky)
	saramaEager       = saramaClient(sarama.NewBalanceStrategySticky)
)

// choose returns assignkit and the clients that -client selects.
func (o *options) choose(list ...client) []client {
	return slices.DeleteFunc(list, func(c client) bool { return c.name != ours && !o.client.MatchString(c.name) })
}

// A member holds one consumer's settings. The client library reports events by
// calling the member's methods, which are safe for concurrent use.
type member struct {
	name    string
	brokers []string
	link    *link  // nil for direct connections
	topic   string // also the group's name
	journal *journal

	consumerProtocol bool          // use KIP-848
	heartbeat        time.Duration // 0 selects the client's default interval
	application

	stop func() error // set once the member runs
}

// deliver reports a processed record.
func (m *member) deliver(partition int32, offset int64) {
	m.journal.deliver(delivery{time.Now(), m.name, partition, offset})
}

// assign reports assigned partitions.
func (m *member) assign(partitions ...int32) { m.journal.own(m.name, partitions, true) }

// revoke reports revoked or lost partitions.
func (m *member) revoke(partitions ...int32) { m.journal.own(m.name, partitions, false) }

// fail reports that the client stopped unexpectedly.
func (m *member) fail(err error) { m.journal.end(fmt.Errorf("member %s: %w", m.name, err)) }

// leavePatience is the timeout for a member to leave the group.
const leavePatience = time.Minute

// leave stops the member and waits for it. After a timeout, it abandons the
// member.
func (m *member) leave() error {
	left := make(chan error, 1)
	go func() { left <- m.stop() }()
	select {
	case err := <-left:
		if err != nil {
			err = fmt.Errorf("member %s, leaving: %w", m.name, err)
		}
		return err
	case <-time.After(leavePatience + 5*time.Second): // a Java member is killed first
		return fmt.Errorf("member %s has not left in %v", m.name, leavePatience)
	}
}
