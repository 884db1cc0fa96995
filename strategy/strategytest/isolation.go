package strategytest

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// checkIsolation tells one instance of several assignments, and expects another
// to stay as it was. Members in one process would otherwise overwrite each
// other's memory.
func (c *checker) checkIsolation(told *hooks) {
	if _, listens := strategy.As[strategy.Notifier](told.assignor); !listens {
		return
	}
	assignor, ok := c.another()
	if !ok {
		return
	}
	other := &hooks{checker: c, assignor: assignor}
	observed := testGroup{"two members in one process", alike(2, 6)}

	// User data may count its calls. So it must not change in the pauses
	// between assignments, which differ in length.
	const trials, enough = 8, 3
	began := time.Now()
	var changes []string
	for trial := range int32(trials) {
		state := other.observe(observed)
		for range trial + 1 {
			if state.change(other.observe(observed)) != "" {
				return
			}
		}

		if !told.receiveAnother(trial) {
			return
		}
		if change := state.change(other.observe(observed)); change != "" {
			changes = append(changes, change)
		}
	}
	if len(changes) < enough {
		return
	}

	// It may also follow a clock, which would tick again in the same time.
	state := other.observe(observed)
	time.Sleep(time.Since(began))
	if state.change(other.observe(observed)) == "" {
		c.fault(problemf("OnAssignment of one instance changes another: %s", changes[0]).fixedBy(fixSharedState))
	}
}

// receiveAnother tells the instance of an assignment that differs from that of
// the trial before, and reports whether that went well.
func (h *hooks) receiveAnother(trial int32) bool {
	group := testGroup{"two members in one process", alike(2, 2+3*trial)}
	group.Generation += trial
	got := h.assign(context.Background(), h.assignor, group)
	if got.err != nil {
		return false // other rules report this
	}

	// The leader's data may be the same each time, so leave it out in turns.
	member := &group.Members[trial%2]
	received := receivedBy(group.Group, member, &got.answer)
	if trial%2 == 1 {
		received.UserData = nil
	}
	_, ok := h.receive(group, member, received, "")
	return ok
}

// An observation is what shows of an instance's state.
type observation struct {
	userData []byte
	answer   strategy.Assignment
}

func (h *hooks) observe(group testGroup) observation {
	data, _ := h.userData(group, &group.Members[0], "")
	got := h.assign(context.Background(), h.assignor, group)
	return observation{userData: data, answer: deepCopy(&got.answer)}
}

// change describes how a later observation differs, or returns "".
func (o observation) change(later observation) string {
	if !bytes.Equal(o.userData, later.userData) {
		return fmt.Sprintf("its user data is %s, and then %s", quoted(o.userData), quoted(later.userData))
	}
	return diff(&o.answer, &later.answer)
}
