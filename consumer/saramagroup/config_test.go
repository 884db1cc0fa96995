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
