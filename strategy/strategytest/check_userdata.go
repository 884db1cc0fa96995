package strategytest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// checkUserData plays two rebalances with the assignor's own user data, and
// then damages the data that Assign and OnAssignment get.
func checkUserData(c *checker) {
	// Use a new instance, because OnAssignment may change the assignor's state.
	assignor, ok := c.another()
	if !ok {
		return
	}

	// Each group takes a dozen calls, so use a sample of the small ones. A
	// failed hook may spoil the instance, so the first fault ends the rule.
	var sample []testGroup
	for i, group := range c.groups {
		if i%4 != 0 || group.large() || len(group.Members) == 0 {
			continue
		}
		if len(c.judge(group, c.first(group))) == 0 {
			sample = append(sample, group)
		}
	}
	slices.SortStableFunc(sample, func(a, b testGroup) int { return cmp.Compare(a.size(), b.size()) })

	member := &hooks{checker: c, assignor: assignor}
	for _, group := range sample {
		if !member.exchange(group) {
			return
		}
	}
	c.checkIsolation(member)
}

// exchange plays the rebalances of one group, whose members take turns with the
// one instance. It reports whether all went well.
func (h *hooks) exchange(group testGroup) bool {
	joined, ok := h.join(group)
	if !ok {
		return false
	}
	answer, ok := h.assignWithData(joined, "with its own user data")
	if !ok {
		return false
	}

	// After OnAssignment, each member may send other user data.
	if !h.receiveAll(joined, &answer, joined.Members) {
		return false
	}
	if _, ok := h.assignWithData(joined, "with its own user data after an assignment"); !ok {
		return false
	}

	for k := range corruptions {
		if _, ok := h.assignWithData(corrupt(joined, k), "with user data that is not its own"); !ok {
			return false
		}
	}
	return h.receiveCorrupt(joined, &answer)
}

// receiveCorrupt gives the first member its assignment with each kind of
// damaged data. The leader may run another version, or a fallback that sends
// none.
func (h *hooks) receiveCorrupt(group testGroup, answer *strategy.Assignment) bool {
	member := &group.Members[0]
	for _, corruption := range corruptions {
		received := receivedBy(group.Group, member, answer)
		received.UserData = corruption(received.UserData)

		circumstances := "with the foreign user data " + quoted(received.UserData)
		if len(received.UserData) == 0 {
			circumstances = "without user data, as from a fallback"
		}
		if _, ok := h.receive(group, member, received, circumstances); !ok {
			return false
		}
	}
	return true
}

// corruptions lists ways to damage or replace a member's user data.
var corruptions = []func(own []byte) []byte{
	func([]byte) []byte { return nil },
	func([]byte) []byte { return []byte{} },
	func([]byte) []byte { return []byte{0xff} },
	func([]byte) []byte { return []byte{0xff, 0xff, 0xff, 0xff} },
	func([]byte) []byte { return []byte{0x7f, 0xff, 0xff, 0xff, 0, 1, 't'} },
	func([]byte) []byte { return bytes.Repeat([]byte{0}, 64) },
	func([]byte) []byte { return []byte(`{"json": [`) },
	func(own []byte) []byte { return own[:len(own)/2] },
	func(own []byte) []byte { return append(own[:len(own):len(own)], 0xde, 0xad, 0xbe, 0xef) },
	func(own []byte) []byte {
		flipped := bytes.Clone(own)
		for i := range flipped {
			flipped[i] ^= 0xa5
		}
		return flipped
	},
}

// corrupt returns a copy of g in which corruptions[k] has replaced the user
// data of every second member.
func corrupt(g testGroup, k int) testGroup {
	damaged := g.Clone()
	for i := range damaged.Members {
		if (i+k)%2 == 0 {
			damaged.Members[i].UserData = corruptions[k](damaged.Members[i].UserData)
		}
	}
	return testGroup{g.name, damaged}
}

// assignWithData calls Assign, and records a fault unless the result is valid.
func (h *hooks) assignWithData(group testGroup, circumstances string) (strategy.Assignment, bool) {
	got := h.assign(context.Background(), h.assignor, group)

	var problems []problem
	if got.err != nil {
		problems = []problem{failure("Assign", got.err)}
	} else if err := strategy.Validate(group.Group, &got.answer, h.protocol(h.assignor)); err != nil {
		problems = violations(err)
	}

	// The group's JSON has no user data.
	for _, p := range problems {
		p.text += "\nuser data:"
		for i := range group.Members {
			p.text += " " + quoted(group.Members[i].UserData)
		}
		h.faultAt(group, p.when(circumstances).fixedBy(""))
	}
	return deepCopy(&got.answer), len(problems) == 0
}

// quoted shows the beginning of user data.
func quoted(data []byte) string {
	const shown = 24
	if len(data) > shown {
		return fmt.Sprintf("%q... (%d bytes)", data[:shown], len(data))
	}
	return fmt.Sprintf("%q", data)
}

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

// maxUserData is the size limit for a member's user data, in bytes.
const maxUserData = 64 << 10

// hooks calls UserData and OnAssignment of one instance. If a call misbehaves,
// its method records a fault and returns false.
type hooks struct {
	*checker
	assignor strategy.Assignor
	assigned bool // OnAssignment has been called
}

// join returns a copy of the group with the instance's user data for every
// member.
func (h *hooks) join(group testGroup) (testGroup, bool) {
	joined := testGroup{group.name, group.Clone()}
	for i := range joined.Members {
		data, ok := h.userData(group, &joined.Members[i], "")
		if !ok {
			return group, false
		}
		joined.Members[i].UserData = data
	}
	return joined, true
}

// userData returns the instance's user data for a member's subscription. The
// circumstances, if any, are those of the last OnAssignment.
func (h *hooks) userData(group testGroup, member *strategy.Member, circumstances string) ([]byte, bool) {
	// UserData gets a copy of the topics, so that a change to them shows.
	topics := slices.Sorted(slices.Values(member.Topics))
	given := slices.Clone(topics)
	data := new([]byte)
	err := h.callWithTimeout("UserData", func() (err error) {
		*data, err = describe.UserData(h.assignor, given)
		return err
	})

	var p problem
	switch {
	case err != nil && !h.assigned && isReturned(err):
		// It may have nothing to say yet, and the member then joins without
		// data.
		h.notef("before the first assignment, %s; %s", shorten(failure("UserData", err).text), fixUserDataError)
		return nil, true
	case err != nil && circumstances != "":
		p = failure("UserData", err).when("after an assignment " + circumstances).fixedBy(fixForeignData)
	case err != nil && h.assigned:
		p = failure("UserData", err).when("after an assignment").fixedBy(fixUserDataError)
	case err != nil:
		p = failure("UserData", err).fixedBy(fixUserDataError)
	case !slices.Equal(topics, given):
		p = problemf("UserData changes the list of topics %q to %q", topics, given).fixedBy(fixHookArguments)
	case len(*data) > maxUserData:
		p = problemf("UserData returns %d bytes, but the maximum is %d", len(*data), maxUserData)
		p = p.fixedBy(fixUserDataSize)
	default:
		return bytes.Clone(*data), true // the instance may reuse its buffer
	}

	h.faultAt(group, p)
	return nil, false
}

// isReturned reports whether err is a method's own error, and no panic or hang.
func isReturned(err error) bool {
	_, panicked := errors.AsType[*panicError](err)
	return !panicked && !errors.Is(err, errHang)
}

// receivedBy returns a member's part of an assignment.
func receivedBy(g *strategy.Group, member *strategy.Member, answer *strategy.Assignment) strategy.Received {
	return strategy.Received{
		Group: g.Name, Generation: g.Generation, Member: member.ID,
		Partitions: answer.Members[member.ID], UserData: answer.UserData[member.ID],
	}
}

// receiveAll gives each of the members its part of the group's assignment, and
// updates its user data. It reports whether all went well.
func (h *hooks) receiveAll(group testGroup, answer *strategy.Assignment, members []strategy.Member) bool {
	for i := range members {
		member := &members[i]
		data, ok := h.receive(group, member, receivedBy(group.Group, member, answer), "")
		if !ok {
			return false
		}
		member.UserData = data
	}
	return true
}

// receive calls OnAssignment and then UserData, as a consumer does. It returns
// the member's next user data. The circumstances are "" for undamaged data.
func (h *hooks) receive(
	group testGroup, member *strategy.Member, received strategy.Received, circumstances string,
) ([]byte, bool) {
	given := received
	given.Partitions = partitionlist.Clone(received.Partitions)
	given.UserData = bytes.Clone(received.UserData)

	h.assigned = true
	err := h.callWithTimeout("OnAssignment", func() error {
		return diagnose.Notify(context.Background(), h.assignor, given)
	})

	var p problem
	switch {
	case err != nil && circumstances != "":
		p = failure("OnAssignment", err).when(circumstances).fixedBy(fixForeignData)
	case err != nil:
		p = failure("OnAssignment", err).when(describeReceived(received)).fixedBy(fixOnAssignment)
	case !partitionlist.Equal(given.Partitions, received.Partitions) || !bytes.Equal(given.UserData, received.UserData):
		p = problemf("OnAssignment changes its argument").fixedBy(fixHookArguments)
	default:
		return h.userData(group, member, circumstances)
	}

	h.faultAt(group, p)
	return nil, false
}

func describeReceived(r strategy.Received) string {
	return fmt.Sprintf("for member %q, with %d partitions and the user data %s",
		r.Member, strategy.Count(r.Partitions), quoted(r.UserData))
}
