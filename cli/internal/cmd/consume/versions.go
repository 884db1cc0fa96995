package consume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
)

// followsPolicy reports changes of rules and plugins, until the returned function
// is called. The consumer only logs them, and its log is not shown.
func (s *session) followsPolicy() (end func()) {
	if !slices.ContainsFunc(s.assignors, describe.CanChange) {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var working sync.WaitGroup
	working.Go(func() {
		var told toldPolicy
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(200 * time.Millisecond):
			}
			if p := s.consumer.Stats().Policy; p != nil {
				s.notePolicy(&told, p)
			}
		}
	})
	return func() {
		cancel()
		working.Wait()
	}
}

// toldPolicy is what the user knows of the policy.
type toldPolicy struct {
	version, decided string
	failed           bool
}

func (s *session) notePolicy(told *toldPolicy, p *consumer.PolicyStats) {
	if told.version == "" {
		told.version, told.decided = p.Version, p.Version
	}
	if p.Version != told.version {
		s.warn("this member has the policy " + p.Version)
		told.version, told.failed = p.Version, false
	}
	if p.Decided != "" && p.Decided != told.decided {
		s.warn("the group is assigned by the policy " + p.Decided)
		told.decided = p.Decided
	}
	_, inUse := errors.AsType[edit.InUseError](p.Err) // the rebalance has reported that
	rejected := p.Err != nil && !inUse
	if rejected && !told.failed {
		s.problem(fmt.Sprintf("the latest policy is rejected: %v", p.Err))
	}
	told.failed = rejected
}
