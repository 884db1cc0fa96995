package consumertest_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// A recorder is a testing.TB that records failures.
type recorder struct {
	testing.TB
	failed []string
}

func (r *recorder) Helper() {}

func (r *recorder) ClusterOptions() embedded.Options {
	return embeddedtest.TB{TB: r.TB}.ClusterOptions()
}

func (r *recorder) Errorf(format string, args ...any) {
	r.failed = append(r.failed, fmt.Sprintf(format, args...))
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

func (r *recorder) Fatal(args ...any) {
	r.failed = append(r.failed, fmt.Sprint(args...))
	runtime.Goexit()
}

// failing runs f and returns its failure message.
func failing(t *testing.T, f func(testing.TB)) string {
	t.Helper()
	r := &recorder{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(r)
	}()
	<-done
	return strings.Join(r.failed, "\n")
}

// Every method that fails must explain why.
func TestSaysWhatIsMissing(t *testing.T) {
	brief := consumertest.Config{Topics: map[string]int32{"orders": 4}, Group: "billing", Patience: 100 * time.Millisecond}
	for name, test := range map[string]struct {
		says string
		call func(t testing.TB, c *consumertest.Cluster)
	}{
		"no member to rebalance": {"a rebalance: timed out",
			func(t testing.TB, c *consumertest.Cluster) { c.Rebalance(t) }},
		"no member to expire": {"the application is not in the group",
			func(t testing.TB, c *consumertest.Cluster) { c.Expire(t) }},
		"no member at all": {"the group has no members",
			func(t testing.TB, c *consumertest.Cluster) { c.KillCoordinator(t) }},
		"too few members": {"the group has 0 members",
			func(t testing.TB, c *consumertest.Cluster) { c.Settle(t, 2) }},
		"never": {"the impossible: timed out",
			func(t testing.TB, c *consumertest.Cluster) { c.Wait(t, "the impossible", func() bool { return false }) }},
		"no such topic": {"nosuch", func(t testing.TB,
			c *consumertest.Cluster) {
			c.Produce(t, consumertest.Record{Topic: "nosuch"})
		}},
		"no such partition": {"orders-9", func(t testing.TB, c *consumertest.Cluster) {
			c.Produce(t, consumertest.Record{Topic: "orders", Partition: 9})
		}},
		"growing what is not": {"growing topic nosuch to 3 partitions",
			func(t testing.TB, c *consumertest.Cluster) { c.Grow(t, "nosuch", 3) }},
		"shrinking": {"growing topic orders to 1 partitions",
			func(t testing.TB, c *consumertest.Cluster) { c.Grow(t, "orders", 1) }},
		"slow nothing": {"no request types",
			func(t testing.TB, c *consumertest.Cluster) { c.Slow(t, time.Second) }},
		"a bad topic": {"Config.Topics: creating topic orders", func(t testing.TB, _ *consumertest.Cluster) {
			consumertest.NewCluster(t, consumertest.Config{Topics: map[string]int32{"orders": 0}})
		}},
		"no group": {"no group under test", func(t testing.TB, _ *consumertest.Cluster) {
			consumertest.NewCluster(t, consumertest.Config{}).Rebalance(t)
		}},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			c := newCluster(t, brief)
			if got := failing(t, func(t testing.TB) { test.call(t, c) }); !strings.Contains(got, test.says) {
				t.Errorf("it says %q, and should say %q", got, test.says)
			}
		})
	}
}

// TestMemberThatCannotJoin adds a member that shares no assignor with the
// group.
func TestMemberThatCannotJoin(t *testing.T) { embeddedtest.Virtual(t, testMemberThatCannotJoin) }

func testMemberThatCannotJoin(t *testing.T) {
	c := newCluster(t, consumertest.Config{
		Topics: map[string]int32{"orders": 4}, Assignors: []strategy.Assignor{rangeassign.Assignor{}},
		Patience: embeddedtest.Patience,
	})
	run(t, c.Prepare(billing(t)))
	c.Settle(t, 1)
	got := failing(t, func(t testing.TB) { c.Join(t) })
	const want = `a member that was added with Join has ended: consumer: group "billing" rejects this member`
	if !strings.Contains(got, want) {
		t.Errorf("it says %q, want %q", got, want)
	}
}

// A hanging OnAssign makes Settle time out, and the failure message names the
// cause.
func TestCallbackThatHangs(t *testing.T) { embeddedtest.Virtual(t, testCallbackThatHangs) }

func testCallbackThatHangs(t *testing.T) {
	c := newCluster(t, consumertest.Config{Topics: map[string]int32{"orders": 4}, Patience: 300 * time.Millisecond})
	var hanging atomic.Bool
	release := make(chan struct{})
	cfg := c.Prepare(billing(t))
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *assignment) error {
		hanging.Store(true)
		<-release
		return nil
	}}
	member, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = member.Run(context.Background(), func(context.Context, *consumer.Message) error { return nil })
	}()
	embeddedtest.Eventually(t, "OnAssign is called", hanging.Load) // joining may outlast the cluster's Patience
	got := failing(t, func(t testing.TB) { c.Settle(t, 1) })
	if !strings.Contains(got, "has not reported that its callbacks returned") ||
		!strings.Contains(got, "has orders-0 orders-1 orders-2 orders-3") {
		t.Errorf("it says %q", got)
	}
	close(release)
	member.Stop()
	<-done
}

// A State that never finds state would let every leak pass.
func TestStateThatReportsNothing(t *testing.T) {
	err := consumertest.CheckCallbacks(func(*consumertest.Host) consumertest.Subject {
		return consumertest.Subject{
			Callbacks: callbacks.Funcs{},
			State:     func(strategy.TopicPartition) (string, bool) { return "", false },
		}
	})
	const want = "Subject.State never reported state"
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("CheckCallbacks = %v, want %q", err, want)
	}
}
