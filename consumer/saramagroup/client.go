package saramagroup

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// The member has its own connections, and a sarama.Client announces no changes.
// So a client that the application supplied is polled.
const (
	closedInterval  = 250 * time.Millisecond
	brokersInterval = time.Second
)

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
func (m *member) followBrokers(client sarama.Client) {
	for wait.Sleep(m.ended, brokersInterval) && !client.Closed() {
		if m.sessions.Outage() != nil {
			_ = client.RefreshMetadata(m.consumer.Stats().Topics...) // the member reports the outage
		}
		addrs := addrsOf(client)
		if parts := m.sessions.Member(); parts != nil && len(addrs) > 0 {
			parts.SetSeeds(addrs)
		}
	}
}

// offsetGetter returns a function for [dropin.Options.GetOffset]. It sends one
// request at a time, as a broker's connection would.
func offsetGetter(client sarama.Client) func(context.Context, strategy.TopicPartition, int64) (int64, error) {
	type result struct {
		offset int64
		err    error
	}
	turn := make(chan struct{}, 1)
	return func(ctx context.Context, p strategy.TopicPartition, which int64) (int64, error) {
		ctx, cancel := context.WithTimeout(ctx, topics.RequestTimeout)
		defer cancel()
		select {
		case turn <- struct{}{}:
		case <-ctx.Done():
			return -1, ctx.Err()
		}
		done := make(chan result, 1)
		go func() {
			offset, err := client.GetOffset(p.Topic, p.Partition, which)
			done <- result{offset, err}
			<-turn
		}()
		select {
		case r := <-done:
			return r.offset, r.err
		case <-ctx.Done():
			return -1, ctx.Err()
		}
	}
}

func addrsOf(client sarama.Client) (addrs []string) {
	for _, b := range client.Brokers() {
		addrs = append(addrs, b.Addr())
	}
	return addrs
}
