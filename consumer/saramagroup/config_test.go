package saramagroup_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// inClassicGroups runs a test with Sarama's group as the control, for which
// options is nil, and with each mode that uses the classic protocol. Those
// modes run on virtual time.
func inClassicGroups(t *testing.T, name string, test func(t *testing.T, options *saramagroup.Options)) {
	inRealClassicGroups(t, name, func(t *testing.T, options *saramagroup.Options) {
		virtualUnlessSarama(t, options, func(t *testing.T) { test(t, options) })
	})
}

// virtualUnlessSarama runs a test on virtual time, unless options is nil.
// Sarama's own group needs real time.
func virtualUnlessSarama(t *testing.T, options *saramagroup.Options, test func(*testing.T)) {
	if options == nil {
		test(t)
		return
	}
	embeddedtest.Virtual(t, test)
}

// inRealClassicGroups is like inClassicGroups, with real time and real sockets.
func inRealClassicGroups(t *testing.T, name string, test func(t *testing.T, options *saramagroup.Options)) {
	for kind, options := range map[string]*saramagroup.Options{
		"sarama": nil, "default": {}, "hand-over": {HandOver: true},
		"assignors": {Assignors: []strategy.Assignor{sticky.Assignor{}}},
	} {
		t.Run(name+"/"+kind, func(t *testing.T) {
			t.Parallel()
			test(t, options)
		})
	}
}

// expectRecords runs one session, which must deliver the first n records of
// partition 0. It marks them, and closes the group.
func (r *rig) expectRecords(n int) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	h := &handler{quiet: true}
	h.consume = func(s session, c claim) error {
		for m := range c.Messages() {
			h.note("got %d", m.Offset)
			s.MarkMessage(m, "")
			if m.Offset == int64(n-1) {
				break
			}
		}
		return nil
	}
	g := r.group("a")
	r.consume(ctx, g, h)
	h.note("closed %v", g.Close())
	var got strings.Builder
	for offset := range n {
		fmt.Fprintf(&got, "got %d; ", offset)
	}
	want := "setup [0]; " + got.String() + "cleanup [0]; returned <nil>; closed <nil>"
	if got := h.String(); got != want {
		r.Errorf("calls = %s\nwant    %s", got, want)
	}
}

// The errors must be those of the real dialer.
func TestUnusableBrokerAddresses(t *testing.T) {
	for name, entry := range map[string]string{"empty": "", "no port": "127.0.0.1", "scheme": "tcp://127.0.0.1:1"} {
		inRealClassicGroups(t, name, func(t *testing.T, options *saramagroup.Options) {
			r := newRig(t, embeddedCluster(t), options, 1)
			r.produce(0, 3)
			r.addrs = strings.Split(r.addrs[0]+","+entry, ",")
			r.expectRecords(3)
		})
	}
}

func TestUnusualSettings(t *testing.T) {
	for name, adjust := range map[string]func(*sarama.Config){
		"Version 0.11":          func(c *sarama.Config) { c.Version = sarama.V0_11_0_0 },
		"no ApiVersionsRequest": func(c *sarama.Config) { c.ApiVersionsRequest = false },
		"static in 2.3": func(c *sarama.Config) {
			c.Version, c.Consumer.Group.InstanceId = sarama.V2_3_0_0, "one"
		},
		"commit interval":   func(c *sarama.Config) { c.Consumer.Offsets.AutoCommit.Interval = time.Millisecond / 2 },
		"refresh frequency": func(c *sarama.Config) { c.Metadata.RefreshFrequency = 3 },
		"no refresh":        func(c *sarama.Config) { c.Metadata.RefreshFrequency, c.Metadata.Full = 0, false },
		"no backoff":        func(c *sarama.Config) { c.Metadata.Retry.Backoff, c.Consumer.Retry.Backoff = 0, 0 },
		"no client id":      func(c *sarama.Config) { c.ClientID = "" },
		"one-byte fetches":  func(c *sarama.Config) { c.Consumer.Fetch.Default, c.Consumer.Fetch.MaxBytes = 1, 1 },
		"nil interceptor":   func(c *sarama.Config) { c.Consumer.Interceptors = []sarama.ConsumerInterceptor{nil} },
	} {
		run := inClassicGroups
		if name == "refresh frequency" { // virtual time would advance by 3 ns for each refresh
			run = inRealClassicGroups
		}
		run(t, name, func(t *testing.T, options *saramagroup.Options) {
			r := newRig(t, embeddedCluster(t), options, 1)
			r.produce(0, 3)
			r.adjust = adjust
			r.expectRecords(3)
			if got := r.committed(); got != 3 {
				t.Errorf("committed offset = %d, want 3", got)
			}
		})
	}
}

func TestShortestTimeouts(t *testing.T) {
	inClassicGroups(t, "accepted", func(t *testing.T, options *saramagroup.Options) {
		r := newRig(t, embeddedCluster(t), options, 1)
		r.adjust = func(c *sarama.Config) {
			group := &c.Consumer.Group
			group.Session.Timeout, group.Rebalance.Timeout = 2*time.Millisecond+1, time.Millisecond+1
			group.Heartbeat.Interval, c.Consumer.MaxWaitTime = time.Millisecond, time.Millisecond
		}
		r.group("a")
	})
}

// groupAndConfig returns a new member, and the configuration that it was given.
func (r *rig) groupAndConfig() (sarama.ConsumerGroup, *sarama.Config) {
	var config *sarama.Config
	adjust := r.adjust
	r.adjust = func(c *sarama.Config) {
		config = c
		if adjust != nil {
			adjust(c)
		}
	}
	g := r.group("a")
	r.adjust = adjust
	return g, config
}

var settingsComparisons = map[string]comparison{
	"Offsets.Initial after the constructor": {
		config: fromNewest,
		play: func(r *rig, h *handler) {
			g, config := r.groupAndConfig()
			config.Consumer.Offsets.Initial = sarama.OffsetOldest
			h.consume = takeOne(h)
			r.consume(r.Context(), g, h)
		},
		want: "setup [0]; claim from -2; got 0; cleanup [0]; returned <nil>",
	},
	"Return.Errors after the constructor": {
		config: func(c *sarama.Config) { c.Consumer.Return.Errors = false },
		play: func(r *rig, h *handler) {
			g, config := r.groupAndConfig()
			config.Consumer.Return.Errors = true
			h.consume = func(session, claim) error { return errBroken }
			r.consume(r.Context(), g, h)
			h.noteError(g, errBroken)
		},
		want: "setup [0]; claim from -2; cleanup [0]; returned <nil>; reported broken",
	},
	"a strategy after the constructor": {
		play: func(r *rig, h *handler) {
			g, config := r.groupAndConfig()
			second := func(member, topic string) (sarama.BalanceStrategyPlan, error) {
				return sarama.BalanceStrategyPlan{member: {topic: {1}}}, nil
			}
			config.Consumer.Group.Rebalance.GroupStrategies[0] = planner{sarama.NewBalanceStrategyRange(), second}
			h.consume = returnAtOnce
			r.consume(r.Context(), g, h)
		},
		more: 1,
		want: "setup [1]; claim from -2; cleanup [1]; returned <nil>",
		but:  []string{"assignors", "consumer"}, // these modes use no configured strategy
	},
	"function fields do not count as changed": {
		config: func(c *sarama.Config) {
			backoff := c.Metadata.Retry.Backoff
			c.Metadata.Retry.BackoffFunc = func(int, int) time.Duration { return backoff }
			c.Consumer.Retry.BackoffFunc = func(int) time.Duration { return backoff }
			c.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return nil }
		},
		play: func(r *rig, h *handler) {
			g := r.group("a")
			first := r.cancelInClaim(g)
			second := r.cancelInClaim(g)
			h.note("same member %v", first == second)
		},
		want: "same member true",
	},
}
