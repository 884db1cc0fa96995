package strategytest

import (
	"bytes"
	"context"
	"fmt"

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

	// User data may follow a clock or a measurement. So it must change with most
	// assignments, and never in the pauses, which differ in length.
	const trials = 6
	var changes []string
	for trial := range int32(trials) {
		state := other.observe(observed)
		for range trial + 1 {
			if state.change(other.observe(observed)) != "" {
				return
			}
		}

		group := testGroup{observed.name, alike(2, 2+3*trial)}
		group.Generation += trial
		got := c.assign(context.Background(), told.assignor, group)
		if got.err != nil {
			return // other rules report this
		}
		member := &group.Members[trial%2]
		if _, ok := told.receive(group, member, receivedBy(group.Group, member, &got.answer), ""); !ok {
			return
		}

		if change := state.change(other.observe(observed)); change != "" {
			changes = append(changes, change)
		}
	}

	if len(changes) > trials/2 {
		c.fault(problemf("OnAssignment of one instance changes another: %s", changes[0]).fixedBy(fixSharedState))
	}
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
