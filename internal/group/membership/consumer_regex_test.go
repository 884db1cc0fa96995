package membership_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// regexRig returns a member with a regex, which has just found the topic t2.
func regexRig(t *testing.T) *consumerRig {
	r := joinedRig(t, membership.Config{})
	r.step(membership.Subscribe{Topics: []string{"t"}, Regex: "t.*"})
	r.step(membership.Subscribe{Topics: []string{"t", "t2"}, Created: []string{"t2"}, Regex: "t.*"})
	r.wantSubscription(`[t] "t.*"`)
	return r
}

func (r *consumerRig) wantSubscription(want string) {
	r.t.Helper()
	var got string
	for _, h := range r.heartbeats {
		if h.State != nil {
			got = fmt.Sprintf("%v %q", h.State.Topics, h.State.Regex)
		}
	}
	if got != want {
		r.t.Errorf("the subscription is %s, want %s", got, want)
	}
}

func TestConsumerNamesTopicThatItDoesNotGet(t *testing.T) {
	r := regexRig(t)
	r.run(time.Minute)
	r.wantSubscription(`[t t2] "t.*"`)
}

func TestConsumerDropsRegex(t *testing.T) {
	for name, c := range map[string]struct {
		cause func(*consumerRig)
		want  string
	}{
		"refused": {func(r *consumerRig) { r.refusals = []wire.Code{wire.InvalidRegularExpression} }, `[t t2] ""`},
		"unread":  {func(r *consumerRig) { r.step(membership.Metadata{}) }, `[t t2] ""`},
		"drained": {func(r *consumerRig) { r.step(membership.Drain{}) }, `[] ""`},
	} {
		t.Run(name, func(t *testing.T) {
			r := regexRig(t)
			c.cause(r)
			r.run(20 * time.Second)
			r.wantSubscription(c.want)
		})
	}
}
