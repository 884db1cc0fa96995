package lifecycle

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// An enterFunc is called at the start of each method under test, with that
// method's name. It may panic or end the goroutine.
type enterFunc func(method string)

// failingIn runs two subtests for each named method. The method panics in one
// subtest, and calls runtime.Goexit in the other.
func failingIn(t *testing.T, methods []string, test func(*testing.T, consumer.Config, enterFunc)) {
	failures := map[string]func(){"panic": func() { panic("no") }, "Goexit": runtime.Goexit}

	for name, fail := range failures {
		for _, method := range methods {
			embeddedtest.RunVirtual(t, name+" in "+method, func(t *testing.T) {
				cluster := startCluster(t, oneRecord)
				test(t, config(cluster.Addrs(), "g", "orders"), func(entered string) {
					if entered == method {
						fail()
					}
				})
			})
		}
	}
}

type failingSentinel struct{ enter enterFunc }

func (failingSentinel) Check(*sarama.Config) error { return nil }
func (s failingSentinel) Tell(consumer.Will)       { s.enter("Tell") }
func (s failingSentinel) Goodbye()                 { s.enter("Goodbye") }

func (s failingSentinel) Guard(consumer.Guarded) consumer.Guard {
	s.enter("Guard")
	return s
}

func TestSentinelMethodsAreGuarded(t *testing.T) {
	failingIn(t, []string{"Guard", "Tell", "Goodbye"}, func(t *testing.T, cfg consumer.Config, enter enterFunc) {
		cfg.Sentinel = failingSentinel{enter: enter}

		m := start(t, "a", cfg, nil)
		m.WaitRecords(1)
		m.Closes()

		m.Sees("the sentinel's failure", func(e consumer.Event) bool {
			trouble, _ := e.(consumer.SentinelTrouble)
			return trouble.Err != nil
		})
	})
}

// A failingAssignor never produces an assignment.
type failingAssignor struct {
	strategy.Assignor
	enter enterFunc
}

func (a failingAssignor) Spec() string {
	a.enter("Spec")
	return "failing"
}

func (a failingAssignor) Name() string {
	a.enter("Name")
	return "failing"
}

func (failingAssignor) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errors.New("no")
}

// An assignorWithSpec adds a Spec method to an assignor that works.
type assignorWithSpec struct {
	strategy.Assignor
	enter enterFunc
}

func (a assignorWithSpec) Spec() string {
	a.enter("Spec")
	return "specified"
}

func TestAssignorMethodsAreGuarded(t *testing.T) {
	// The member can do without these methods.
	failingIn(t, []string{"Spec", "OnFailure"}, func(t *testing.T, cfg consumer.Config, enter enterFunc) {
		backup := assignorWithSpec{Assignor: roundrobin.Assignor{}, enter: enter}
		fallback := strategy.Fallback(failingAssignor{enter: enter}, backup)
		fallback.OnFailure = func(strategy.Failure) { enter("OnFailure") }
		cfg.Assignors = []strategy.Assignor{fallback}

		m := start(t, "a", cfg, nil)

		m.WaitRecords(1)
		m.Closes()
	})

	// It cannot rejoin without its assignor's name, so Run fails.
	failingIn(t, []string{"Name"}, func(t *testing.T, cfg consumer.Config, enter enterFunc) {
		var running atomic.Bool
		cfg.Assignors = []strategy.Assignor{failingAssignor{enter: func(method string) {
			if running.Load() {
				enter(method)
			}
		}}}
		m := start(t, "a", cfg, nil)
		m.WaitRecords(1)

		running.Store(true)
		_ = m.SetCapacity(2)

		if m.Result() == nil {
			t.Error("Run = nil, want an error")
		}
	})
}
