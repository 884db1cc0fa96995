package saramawrap_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// asDynamicAndStatic runs a test for each kind of member. The rig's sessions last a
// minute, so only LeaveGroup removes a member in time.
func asDynamicAndStatic(t *testing.T, test func(t *testing.T, instance string)) {
	t.Parallel()
	t.Run("dynamic", func(t *testing.T) { test(t, "") })
	t.Run("static", func(t *testing.T) { test(t, "a") })
}

func TestLeaderWhoseRecordHoldsUpAnEditLeaves(t *testing.T) {
	asDynamicAndStatic(t, func(t *testing.T, instance string) {
		inBothWays(t, 2, func(r *rig) { r.holdUpAnEdit(instance) })
	})
}

func (r *rig) holdUpAnEdit(instance string) {
	p := r.newPolicy(goldFirst)
	stuck := r.newGate()
	s := p.member("gold")
	s.adjust = func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.Timeout = 2 * time.Second // the stuck member leaves after this time
		c.Consumer.Group.InstanceId = instance
	}
	s.handle = func(session, message) { stuck.pass() }
	a := r.start("a", s)
	a.waitFor("setup")
	b := r.start("b", p.member("silver"))
	r.await(assignment{"a": {0}, "b": {1}}, a, b)
	embeddedtest.Send(r, r.addrs, r.producerConfig(), &sarama.ProducerMessage{Topic: r.name})
	<-stuck.reached

	p.write(silverFirst)

	b.WaitRecords(1)
	stuck.open()
	r.await(assignment{"a": {1}, "b": {0}}, a, b)
	if !strings.Contains(a.steps(), "cleanup lost(expired) assign") {
		r.Errorf("got %q, want OnLost after the stuck session", a.steps())
	}
}

func (r *rig) producerConfig() *sarama.Config {
	config := r.config()
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Return.Successes = true
	return config
}

// The program logs Consume's error, and calls it again.
func TestRefusedMemberLeaves(t *testing.T) {
	asDynamicAndStatic(t, func(t *testing.T, instance string) {
		inBothWays(t, 2, func(r *rig) { r.refuseAMember(instance) })
	})
}

func (r *rig) refuseAMember(instance string) {
	healthy := r.start("b", setup{})
	r.settle(healthy)
	var calls atomic.Int32
	s := setup{consume: func() { calls.Add(1) }}
	s.adjust = func(c *sarama.Config) { c.Consumer.Group.InstanceId = instance }
	s.Callbacks = stateWithoutAStart()
	s.once = r.attached // a library decides itself whether it joins again

	a := r.start("a", s)

	a.waitFor("revoke")
	_, generation := r.settle(healthy)
	if r.attached {
		return
	}
	embeddedtest.Eventually(r, "Consume has returned twice", func() bool { return calls.Load() >= 3 })
	if _, now := r.settle(healthy); now != generation {
		r.Errorf("the generation = %d, want still %d", now, generation)
	}
	if got := a.steps(); !strings.HasPrefix(got, "assign revoke error: error:") || strings.Count(got, "assign") > 1 {
		r.Errorf("got %q, want one OnAssign, and then only errors", got)
	}
	if err := a.group.Consume(r.Context(), []string{r.name}, a); !errors.Is(err, callbacks.ErrMisconfigured) {
		r.Errorf("Consume() = %v, want ErrMisconfigured", err)
	}
}

func TestLibraryThatJoinsAgainAfterARefusalWaits(t *testing.T) {
	r := newRig(t, 2, 0)
	healthy := r.start("b", setup{})
	r.settle(healthy)
	var refusals atomic.Int32
	s := setup{}
	s.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
		refusals.Add(1)
		return callbacks.ErrMisconfigured
	}}
	l := r.newLibrary(s, true)
	var calls atomic.Int32

	l.start("a", setup{consume: func() { calls.Add(1) }})

	embeddedtest.Eventually(t, "the second refusal", func() bool { return refusals.Load() == 2 })
	r.settle(healthy)
	if got := calls.Load(); got != 2 {
		t.Errorf("got %d calls of Consume, want 2", got)
	}
	r.must(l.attachment.Close()) // ends the wait
}

func TestManualCommitsNeedOnLostBesideOnRevoke(t *testing.T) {
	r := newRig(t, 1, 0)
	config := r.config()
	config.Consumer.Offsets.AutoCommit.Enable = false
	options := saramawrap.Options{
		Callbacks: callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error { return nil }},
	}

	_, created := options.NewConsumerGroup(r.addrs, r.name, config)
	_, attached := options.Attach(r.addrs, r.name, config)

	for _, err := range []error{created, attached} {
		if err == nil || !strings.Contains(err.Error(), "add an OnLost") {
			t.Errorf("got %v, want the advice to add an OnLost", err)
		}
	}
}
