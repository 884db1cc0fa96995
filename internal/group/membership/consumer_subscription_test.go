package membership_test

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// newRegexRig returns a member with a regex, which has just found the topic t2.
func newRegexRig(t *testing.T) *consumerRig {
	t.Helper()
	r := newJoinedRig(t, membership.Config{})
	r.step(membership.Subscribe{Topics: []string{"t"}, Regex: "t.*"})
	r.step(membership.Subscribe{Topics: []string{"t", "t2"}, Created: []string{"t2"}, Regex: "t.*"})
	r.wantSubscription([]string{"t"}, "t.*")
	return r
}

// wantSubscription checks the last full heartbeat.
func (r *consumerRig) wantSubscription(topics []string, regex string) {
	r.t.Helper()
	for _, heartbeat := range slices.Backward(r.heartbeats) {
		got := heartbeat.State
		if got == nil {
			continue
		}
		if !slices.Equal(got.Topics, topics) || got.Regex != regex {
			r.t.Errorf("subscription = %q and regex %q, want %q and %q", got.Topics, got.Regex, topics, regex)
		}
		return
	}
	r.t.Errorf("heartbeats = %+v, want a full one", r.heartbeats)
}

func TestConsumerSubscribesByNameIfRegexDoesNotBringTopic(t *testing.T) {
	r := newRegexRig(t)

	r.run(time.Minute)

	r.wantSubscription([]string{"t", "t2"}, "t.*")
}

func TestConsumerDropsRegexThatItCannotUse(t *testing.T) {
	tests := map[string]struct {
		event      func(*consumerRig)
		wantTopics []string
	}{
		"broker refuses it": {
			event:      func(r *consumerRig) { r.heartbeatCodes = []wire.Code{wire.InvalidRegularExpression} },
			wantTopics: []string{"t", "t2"},
		},
		"granted topic is unknown": {
			event:      func(r *consumerRig) { r.step(membership.Metadata{}) },
			wantTopics: []string{"t", "t2"},
		},
		"member drains": {
			event: func(r *consumerRig) { r.step(membership.Drain{}) },
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRegexRig(t)

			test.event(r)
			// After 30 s, the member would name the topic anyway.
			r.run(20 * time.Second)

			r.wantSubscription(test.wantTopics, "")
		})
	}
}
