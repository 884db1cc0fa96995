package strategytest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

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
