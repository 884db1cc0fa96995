package saramagroup

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/kafka/conn"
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
