package saramagroup_test

import (
	"context"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

func static(c *sarama.Config) { c.Consumer.Group.InstanceId = c.ClientID }

// cancelInClaim runs a session whose context is cancelled once a claim runs. It
// returns the member id.
func (r *rig) cancelInClaim(g sarama.ConsumerGroup) (memberID string) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	h := &handler{}
	h.setup = func(s session) error {
		memberID = s.MemberID()
		return nil
	}
	h.consume = func(_ session, c claim) error {
		cancel()
		return drain(c)
	}
	r.must(g.Consume(ctx, []string{r.name}, h))
	return memberID
}

var cancelComparisons = map[string]comparison{
	"one more topic after a cancellation": {
		play: func(r *rig, h *handler) {
			r.create(r.T, r.name+"-new", 1)
			g := r.group("a")
			memberID := r.cancelInClaim(g)
			h.quiet = true
			h.consume = returnAtOnce
			h.setup = func(s session) error {
				h.note("same member %v", s.MemberID() == memberID)
				return nil
			}
			r.must(g.Consume(r.Context(), []string{r.name, r.name + "-new"}, h))
		},
		want: "setup [0 0]; same member true; cleanup [0 0]",
	},
}

// The session timeout is 10 s. Under KIP-848 the brokers' own is longer.
func TestAnIdleMemberLeaves(t *testing.T) {
	for name, adjust := range map[string]func(*sarama.Config){"dynamic": nil, "static": static} {
		t.Run(name, func(t *testing.T) {
			inEveryMode(t, 2, func(r *simulation) {
				r.adjust = adjust
				r.cancelInClaim(r.group("a"))
				time.Sleep(9 * time.Second)
				r.equal("leaves before the timeout", r.networks[0].Traffic().Leaves, 0)
				time.Sleep(2 * time.Second)
				r.equal("leaves after the timeout", r.networks[0].Traffic().Leaves, 1)
				h := &handler{}
				r.start("b", h)
				r.within(4*time.Second, "taking over", func() { r.await(h, "setup [0 1]", 1) })
			})
		})
	}
}

func TestHandOverOnCancel(t *testing.T) {
	inEveryMode(t, 2, func(r *simulation) {
		r.options.HandOver = true
		r.options.HandOverOnCancel = true
		var seen tally
		first, second := seen.marking(0), seen.marking(0)
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		done := r.keepConsuming(ctx, r.group("a"), first)
		r.start("b", second)
		time.Sleep(15 * time.Second)
		cancel()
		ids := append(r.produce(0, 5), r.produce(1, 5)...)
		r.within(100*time.Millisecond, "reading during the hand-over", func() { r.expect(&seen, ids) })
		<-done
		r.equal("leaves", r.networks[0].Traffic().Leaves, 1)
		r.await(second, "setup [0 1]", 1)
		r.expectOnce(&seen, ids)
	})
}
