package strategytest

import (
	"bytes"
	"context"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// maxUserData is the size limit for a member's user data, in bytes.
const maxUserData = 64 << 10

// checkUserData runs two rebalances with the assignor's own user data. It then
// corrupts some members' data, and still expects valid assignments.
func checkUserData(c *checker) {
	a := c.make() // use a new instance, because OnAssignment may change the assignor's state
	if a == nil {
		c.fault("creating another assignor failed")
		return
	}
	for i, g := range c.groups {
		if i%4 != 0 || g.large() {
			continue
		}
		if _, ok := c.answer(g); !ok {
			continue
		}
		joined, ok := c.join(a, g)
		if !ok {
			return
		}
		answer, ok := c.withData(a, joined, "with its own user data")
		if !ok || !c.notify(a, joined, &answer) {
			return
		}
		joined, ok = c.join(a, joined)
		if !ok {
			return
		}
		if _, ok := c.withData(a, joined, "with its own user data after an assignment"); !ok {
			return
		}
		for k := range corruptions {
			if _, ok := c.withData(a, corrupt(joined, k), "with user data that is not its own"); !ok {
				return
			}
		}
	}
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

// corrupt replaces the user data of every second member.
func corrupt(g testGroup, k int) testGroup {
	d := g.Clone()
	for i := range d.Members {
		if (i+k)%2 == 0 {
			d.Members[i].UserData = corruptions[k](d.Members[i].UserData)
		}
	}
	return testGroup{g.name, d}
}

// join returns a copy of g with the assignor's user data for every member.
func (c *checker) join(a strategy.Assignor, g testGroup) (testGroup, bool) {
	j := g.Clone()
	for i := range j.Members {
		topics := slices.Sorted(slices.Values(j.Members[i].Topics))
		given := slices.Clone(topics)
		data := new([]byte)
		err := c.callWithTimeout("UserData", func() {
			// An error is allowed: the member then sends no user data.
			*data, _ = strategy.UserDataFor(a, given)
		})
		switch {
		case err != nil:
			c.faultAt(g, "UserData %v", err)
			return g, false
		case !slices.Equal(topics, given):
			c.faultAt(g, "UserData changes the list of topics %q to %q", topics, given)
			return g, false
		case len(*data) > maxUserData:
			c.faultAt(g, "UserData returns %d bytes, but the maximum is %d", len(*data), maxUserData)
			return g, false
		}
		j.Members[i].UserData = *data
	}
	return testGroup{g.name, j}, true
}

// withData calls Assign, and records a fault unless the result is valid.
func (c *checker) withData(a strategy.Assignor, g testGroup, what string) (strategy.Assignment, bool) {
	answer, err := c.assign(context.Background(), a, g)
	if err != nil {
		c.faultAt(g, "%s, %s\nuser data: %q", what, describe(err), sent(g.Group))
		return answer, false
	}
	if err := strategy.Validate(g.Group, &answer, c.protocol(a)); err != nil {
		c.faultAt(g, "%s, %v\nuser data: %q", what, err, sent(g.Group))
		return answer, false
	}
	return answer, true
}

func sent(g *strategy.Group) [][]byte {
	var data [][]byte
	for i := range g.Members {
		data = append(data, g.Members[i].UserData)
	}
	return data
}

// notify calls OnAssignment once for each member.
func (c *checker) notify(a strategy.Assignor, g testGroup, answer *strategy.Assignment) bool {
	for i := range g.Members {
		id := g.Members[i].ID
		received := strategy.Received{Group: g.Name, Generation: g.Generation, Member: id, Partitions: answer.Members[id], UserData: answer.UserData[id]}
		if err := c.callWithTimeout("OnAssignment", func() { strategy.Notify(a, received) }); err != nil {
			c.faultAt(g, "OnAssignment %v", err)
			return false
		}
	}
	return true
}
