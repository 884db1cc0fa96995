package apitest

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
)

// SaramaApp runs a Sarama handler in a member, and records its calls.
type SaramaApp struct {
	*App
	// Accept handles each message. If it is nil, every message is marked.
	Accept    func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim, *sarama.ConsumerMessage) error
	OnSetup   func(sarama.ConsumerGroupSession) error
	OnCleanup func(sarama.ConsumerGroupSession) error
	Claims    atomic.Int32 // running ConsumeClaim calls
}

// Setup implements [sarama.ConsumerGroupHandler].
func (a *SaramaApp) Setup(s sarama.ConsumerGroupSession) error {
	a.Notef("setup %d", len(s.Claims()["orders"]))
	if a.OnSetup != nil {
		return a.OnSetup(s)
	}
	return nil
}

// Cleanup implements [sarama.ConsumerGroupHandler].
func (a *SaramaApp) Cleanup(s sarama.ConsumerGroupSession) error {
	if n := a.Claims.Load(); n != 0 {
		a.T.Errorf("%d claims run during Cleanup, want none", n)
	}
	if s.Context().Err() == nil {
		a.T.Error("the session's context is live during Cleanup, want it cancelled")
	}

	a.Notef("cleanup %d", len(s.Claims()["orders"]))
	if a.OnCleanup != nil {
		return a.OnCleanup(s)
	}
	return nil
}

// ConsumeClaim implements [sarama.ConsumerGroupHandler].
func (a *SaramaApp) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	a.Claims.Add(1)
	defer a.Claims.Add(-1)
	a.Notef("claim %s-%d from %d", c.Topic(), c.Partition(), c.InitialOffset())

	for {
		select {
		case r, ok := <-c.Messages():
			if !ok {
				return nil
			}
			if a.Accept == nil {
				s.MarkMessage(r, "")
			} else if err := a.Accept(s, c, r); err != nil {
				return err
			}
			a.NoteRecord(r.Topic, r.Partition, r.Offset)
		case <-s.Context().Done():
			return nil
		}
	}
}

// StartSarama runs the consumer until the test ends.
func (a *SaramaApp) StartSarama() {
	a.Start(func(ctx context.Context) error { return consumer.SaramaHandler(a).Run(ctx, a.Consumer) })
}

// NewSarama is [NewMember] for a Sarama handler.
func NewSarama(t *testing.T, name string, cfg consumer.Config) *SaramaApp {
	t.Helper()
	return &SaramaApp{App: NewMember(t, name, cfg)}
}

// A ClaimFunc is a Sarama handler that calls a function for each record.
type ClaimFunc func(context.Context) error

// Setup implements [sarama.ConsumerGroupHandler].
func (ClaimFunc) Setup(sarama.ConsumerGroupSession) error { return nil }

// Cleanup implements [sarama.ConsumerGroupHandler].
func (ClaimFunc) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim implements [sarama.ConsumerGroupHandler].
func (f ClaimFunc) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		// Ignore the session's cancellation, which every revocation causes.
		if err := f(context.WithoutCancel(s.Context())); err != nil {
			return err
		}
		s.MarkMessage(m, "")
	}
	return nil
}

// SubscriptionUserData returns the user data that a Sarama strategy would send.
func SubscriptionUserData(t *testing.T, s sarama.BalanceStrategy, topics ...string) []byte {
	t.Helper()
	data, err := s.(sarama.SubscriptionUserDataBalanceStrategy).SubscriptionUserData(topics)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
