package saramagroup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// The member has its own connections, and a sarama.Client announces no changes.
// So a client that the application supplied is polled.
const (
	closedInterval  = 250 * time.Millisecond
	brokersInterval = time.Second
)

// newClient returns a client of the group's own, which dials as the member does.
func newClient(addrs []string, config *sarama.Config) (sarama.Client, error) {
	own := *config
	own.Net.Proxy.Enable, own.Net.Proxy.Dialer = true, conn.DialerOf(config)
	return conn.NewClient(addrs, &own)
}

// watchClient ends a session once the application has closed the client.
func (g *group) watchClient(ctx context.Context, client sarama.Client, m *member, end context.CancelCauseFunc) {
	for wait.Sleep(ctx, closedInterval) {
		if !client.Closed() {
			continue
		}
		if m.sessions.InSession() {
			m.sessions.Report(sarama.ErrClosedClient)
		}
		end(sarama.ErrClosedClient)
	}
}

// followBrokers gives the member the addresses that the client knows. Sarama's
// group would make the client refresh them when it loses its coordinator.
func (m *member) followBrokers(client lookups) {
	for wait.Sleep(m.ended, brokersInterval) && !client.Closed() {
		if m.sessions.Outage() != nil {
			_ = client.refresh(m.ended, m.consumer.Stats().Topics...) // the member reports the outage
		}
		addrs := addrsOf(client)
		if parts := m.sessions.Member(); parts != nil && len(addrs) > 0 {
			parts.SetSeeds(addrs)
		}
	}
}

// A lookups sends the requests of Sarama's client. It sends one at a time, as a
// broker's connection would, and lets the caller stop waiting.
type lookups struct {
	sarama.Client
	turn chan struct{}
}

func newLookups(client sarama.Client) lookups { return lookups{client, make(chan struct{}, 1)} }

// do returns the error of request, or that of ctx. In the second case, request
// may still be running.
func (l lookups) do(ctx context.Context, request func() error) error {
	select {
	case l.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	done := make(chan error, 1)
	go func() {
		done <- request()
		<-l.turn
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l lookups) refresh(ctx context.Context, topics ...string) error {
	return l.do(ctx, func() error { return l.RefreshMetadata(topics...) })
}

// offset implements [dropin.Options.GetOffset].
func (l lookups) offset(ctx context.Context, p strategy.TopicPartition, which int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, topics.RequestTimeout)
	defer cancel()
	var offset int64
	err := l.do(ctx, func() (err error) {
		offset, err = l.GetOffset(p.Topic, p.Partition, which)
		return err
	})
	if err != nil {
		return -1, err
	}
	return offset, nil
}

// close closes the client, after a short wait for a request that is under way.
func (l lookups) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), leavePatience)
	defer cancel()
	_ = l.do(ctx, func() error { return nil }) // a request that hangs does not keep the client open
	return l.Close()
}

func addrsOf(client sarama.Client) (addrs []string) {
	for _, b := range client.Brokers() {
		addrs = append(addrs, b.Addr())
	}
	return addrs
}

const (
	// slowRefresh is when Consume warns. Sarama's client waits 30 s for a response.
	slowRefresh = 10 * time.Second
	// recoveryInterval is how often a pending refresh checks on the member.
	recoveryInterval = time.Second
)

var errRecovered = errors.New("the member has recovered before the refresh")

// refreshMetadata is the client's refresh, but returns when ctx ends or the group
// is closed. It also returns once the member has shown that brokers and topics
// are there, as the client may be waiting on a dead connection.
func (g *group) refreshMetadata(ctx context.Context, topics []string) error {
	refreshing, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(g.closing, func() { cancel(nil) })()
	if m := g.member; m != nil && slices.Equal(topics, m.topics) {
		go m.cancelOnRecovery(refreshing, cancel)
	}
	slow := time.AfterFunc(slowRefresh, func() {
		g.settings.consumer.Logger.Warn("the metadata refresh of Consume is slow; no session begins meanwhile",
			"group", g.id, "after", slowRefresh)
	})
	defer slow.Stop()
	err := g.client.refresh(refreshing, topics...)
	g.shared.Growth.NoteMissing(g.client, topics, err)
	if g.closing.Err() != nil {
		return sarama.ErrClosedConsumerGroup
	}
	if errors.Is(context.Cause(refreshing), errRecovered) {
		return ctx.Err()
	}
	return cmp.Or(err, ctx.Err())
}

func (m *member) cancelOnRecovery(ctx context.Context, cancel context.CancelCauseFunc) {
	for wait.Sleep(ctx, recoveryInterval) {
		if m.seesItsTopics() && m.sessions.Outage() == nil {
			cancel(errRecovered)
		}
	}
}

// shortestBackoff keeps a Consumer.Retry.Backoff of 0 from making a busy loop.
const shortestBackoff = 250 * time.Millisecond

// watchLeaders reports partitions that stay without a leader, until the member
// ends. Sarama does not report a routine fetch error, such as a leader change.
// It backs off, looks the leader up again, and reports an error only if that
// lookup fails. watchLeaders does the same each time that troubled is
// signalled.
func (m *member) watchLeaders(client lookups, backoff time.Duration, troubled wait.Signal, errs *errorChannel) {
	for {
		select {
		case <-troubled:
		case <-m.ended.Done():
			return
		}

		waited := wait.Sleep(m.ended, max(backoff, shortestBackoff))
		if !waited || client.Closed() {
			return
		}

		var failing []strategy.TopicPartition
		for _, p := range m.consumer.Stats().Partitions {
			_, byHandler := errors.AsType[*sarama.ConsumerError](p.Err)
			if byHandler {
				continue // a handler's error may wrap a Kafka error, but no fetch has failed
			}

			// Only a partition's first error causes an event, so its current
			// error is examined here. A routine one also schedules the next
			// check.
			errs.observe(consumer.ReadTrouble{Partition: p.Partition, Err: p.Err}, func() {
				failing = append(failing, p.Partition)
				troubled.Notify()
			})
		}

		for _, topic := range strategy.ByTopic(failing) {
			m.reportLeaderless(client, topic)
		}
	}
}

func (m *member) reportLeaderless(client lookups, topic strategy.TopicPartitions) {
	failure := client.refresh(m.ended, topic.Topic)
	var writable []int32
	if failure == nil {
		failure = client.do(m.ended, func() (err error) {
			writable, err = client.WritablePartitions(topic.Topic)
			return err
		})
	}
	for _, p := range topic.Partitions {
		err := failure
		if err == nil && !slices.Contains(writable, p) {
			err = sarama.ErrLeaderNotAvailable
		}
		if err != nil && m.sessions.InSession() {
			m.sessions.Report(&sarama.ConsumerError{Topic: topic.Topic, Partition: p, Err: err})
		}
	}
}
