package saramagroup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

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
