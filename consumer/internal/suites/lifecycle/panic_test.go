package lifecycle

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// failingIn runs two subtests for each named method. The method panics in one
// subtest, and calls runtime.Goexit in the other.
func failingIn(t *testing.T, methods []string, test func(*testing.T, consumer.Config, func(method string))) {
	for how, fail := range map[string]func(){"panic": func() { panic("no") }, "Goexit": runtime.Goexit} {
		for _, method := range methods {
			embeddedtest.RunVirtual(t, how+" in "+method, func(t *testing.T) {
				cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
				test(t, config(cluster.Addrs(), "g", "orders"), func(in string) {
					if in == method {
						fail()
					}
				})
			})
		}
	}
}

type failingSentinel struct{ enter func(string) }

func (failingSentinel) Check(*sarama.Config) error              { return nil }
func (s failingSentinel) Guard(consumer.Guarded) consumer.Guard { s.enter("Guard"); return s }
func (s failingSentinel) Tell(consumer.Will)                    { s.enter("Tell") }
func (s failingSentinel) Goodbye()                              { s.enter("Goodbye") }

func TestSentinelMethodsAreGuarded(t *testing.T) {
	failingIn(t, []string{"Guard", "Tell", "Goodbye"}, func(t *testing.T, cfg consumer.Config, enter func(string)) {
		cfg.Sentinel = failingSentinel{enter}
		m := start(t, "a", cfg, nil)
		m.WaitRecords(1)
		m.Closes()
		m.Sees("the failure", func(e consumer.Event) bool {
			trouble, _ := e.(consumer.SentinelTrouble)
			return trouble.Err != nil
		})
	})
}

type enteredAssignor struct {
	strategy.Assignor
	enter func(string)
}

func (a enteredAssignor) Spec() string { a.enter("Spec"); return "entered" }
func (a enteredAssignor) Name() string { a.enter("Name"); return "entered" }

func (enteredAssignor) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errors.New("no")
}

func TestAssignorMethodsAreGuarded(t *testing.T) {
	failingIn(t, []string{"Spec", "OnFailure"}, func(t *testing.T, cfg consumer.Config, enter func(string)) {
		f := strategy.Fallback(enteredAssignor{enter: enter}, specifiedAssignor{roundrobin.Assignor{}, enter})
		f.OnFailure = func(strategy.Failure) { enter("OnFailure") }
		cfg.Assignors = []strategy.Assignor{f}
		m := start(t, "a", cfg, nil)
		m.WaitRecords(1)
		m.Closes()
	})
	failingIn(t, []string{"Name"}, func(t *testing.T, cfg consumer.Config, enter func(string)) {
		var running atomic.Bool
		cfg.Assignors = []strategy.Assignor{enteredAssignor{enter: func(method string) {
			if running.Load() {
				enter(method)
			}
		}}}
		m := start(t, "a", cfg, nil)
		m.WaitRecords(1)
		running.Store(true)
		_ = m.SetCapacity(2)
		if m.Result() == nil {
			t.Error("Run returned nil")
		}
	})
}

type specifiedAssignor struct {
	strategy.Assignor
	enter func(string)
}

func (a specifiedAssignor) Spec() string { a.enter("Spec"); return "specified" }
