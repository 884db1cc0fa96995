package strategytest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// checkDeterministic expects the same assignment when Assign is called again,
// and when the group's lists are reversed or shuffled.
func checkDeterministic(c *checker) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, group := range c.groups {
		baseline, ok := c.answer(group)
		if !ok {
			continue
		}

		// A result that differs anyway says nothing about the order.
		again := c.assign(context.Background(), c.shared, group)
		if problems := unrepeatable(&baseline, again, "asked again"); len(problems) > 0 {
			c.faultAt(group, problems...)
			continue
		}

		variants := []struct {
			what  string
			group *strategy.Group
		}{
			{"with members and topics in reverse", reversed(group.Group)},
			{"with members, topics, subscriptions and claims in another order", shuffled(group.Group, random)},
		}
		for _, variant := range variants {
			reordered := testGroup{group.name + ", reordered", variant.group}
			got := c.assign(context.Background(), c.shared, reordered)
			if got.err != nil {
				c.faultAt(reordered, failure("Assign", got.err).when(variant.what).fixedBy(fixOrder))
				break
			}
			if difference := diff(&baseline, &got.answer); difference != "" {
				c.faultAt(group, problemf("%s, the assignment differs: %s", variant.what, difference).fixedBy(fixOrder))
				break
			}
		}
	}
}

func reversed(g *strategy.Group) *strategy.Group {
	r := g.Clone()
	slices.Reverse(r.Topics)
	slices.Reverse(r.Members)
	return r
}

// shuffled copies g and shuffles every list whose order has no meaning.
func shuffled(g *strategy.Group, random *rand.Rand) *strategy.Group {
	copied := g.Clone()
	shuffle(copied.Topics, random)
	shuffle(copied.Members, random)

	for i := range copied.Members {
		member := &copied.Members[i]
		shuffle(member.Topics, random)
		shuffle(member.Owned, random)
		for k := range member.Owned {
			shuffle(member.Owned[k].Partitions, random)
		}
	}

	for i := range copied.Topics {
		for p := range copied.Topics[i].Racks {
			shuffle(copied.Topics[i].Racks[p], random)
		}
	}
	return copied
}

func shuffle[T any](list []T, random *rand.Rand) {
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}

// checkInput checks that Assign does not modify the group.
func checkInput(c *checker) {
	for _, group := range c.groups {
		input, appended := withCanaries(group.Group)
		before := input.Clone()
		got := c.assignDirect(context.Background(), c.shared, testGroup{group.name, input})
		if got.err != nil {
			continue // checkAnswers reports errors
		}

		switch {
		case !reflect.DeepEqual(input, before):
			where := firstChange("Group", reflect.ValueOf(*before), reflect.ValueOf(*input))
			c.faultAt(group, problemf("Assign modified the group, in %s", where))
		case appended():
			c.faultAt(group, problemf("Assign appended to one of the group's slices in place"))
		}
	}
}

// firstChange returns the path to the first field in which two values differ.
func firstChange(path string, a, b reflect.Value) string {
	differs := func(x, y reflect.Value) bool {
		return x.CanInterface() && !reflect.DeepEqual(x.Interface(), y.Interface())
	}

	switch {
	case a.Kind() == reflect.Struct:
		for i := range a.NumField() {
			if differs(a.Field(i), b.Field(i)) {
				return firstChange(path+"."+a.Type().Field(i).Name, a.Field(i), b.Field(i))
			}
		}
	case a.Kind() == reflect.Slice && a.Len() == b.Len():
		for i := range a.Len() {
			if differs(a.Index(i), b.Index(i)) {
				return firstChange(fmt.Sprintf("%s[%d]", path, i), a.Index(i), b.Index(i))
			}
		}
	}
	return fmt.Sprintf("%s: %v became %v", path, a, b)
}

// withCanaries copies g and puts a marker value in the spare capacity of its
// members' slices. The returned function reports whether an append overwrote a
// marker.
func withCanaries(g *strategy.Group) (*strategy.Group, func() bool) {
	var canaries []func() bool
	copied := g.Clone()
	for i := range copied.Members {
		m := &copied.Members[i]
		m.Topics = addCanary(m.Topics, "\x00", &canaries)
		m.UserData = addCanary(m.UserData, 0xee, &canaries)
		for k := range m.Owned {
			m.Owned[k].Partitions = addCanary(m.Owned[k].Partitions, -77, &canaries)
		}
	}

	anyChanged := func() bool {
		return slices.ContainsFunc(canaries, func(changed func() bool) bool { return changed() })
	}
	return copied, anyChanged
}

// addCanary copies list, and stores mark just past the copy's length.
func addCanary[T comparable](list []T, mark T, canaries *[]func() bool) []T {
	if list == nil {
		return nil
	}

	full := make([]T, len(list)+1)
	copy(full, list)
	full[len(list)] = mark
	*canaries = append(*canaries, func() bool { return full[len(list)] != mark })
	return full[:len(list)]
}

// checkState runs two assignor instances over all test groups in opposite
// orders and compares the results. It also checks that later calls did not
// modify earlier results.
func checkState(c *checker) {
	type given struct {
		group            testGroup
		answer, snapshot strategy.Assignment
	}

	// Keep each assignment as it was returned, and a copy that the assignor
	// cannot reach.
	var all []given
	forward, ok := c.another()
	if !ok {
		return
	}
	for _, group := range c.groups {
		if _, ok := c.answer(group); !ok {
			continue
		}
		got := c.assign(context.Background(), forward, group)
		if got.err != nil {
			c.faultAt(group, failure("Assign", got.err).when("after other groups"))
			continue
		}
		all = append(all, given{group, got.answer, deepCopy(&got.answer)})
	}

	// In reverse order, each group follows other calls than it did before.
	backward, ok := c.another()
	if !ok {
		return
	}
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	for k, earlier := range slices.Backward(all) {
		if k%8 == 0 {
			// Check that a cancelled call does not affect later calls.
			c.assign(cancelled, backward, earlier.group)
		}
		got := c.assign(context.Background(), backward, earlier.group)
		c.faultAt(earlier.group, unrepeatable(&earlier.snapshot, got, "after other groups")...)
	}

	for _, earlier := range all {
		if difference := diff(&earlier.snapshot, &earlier.answer); difference != "" {
			p := problemf("later calls modified an assignment that was already returned: %s", difference)
			c.faultAt(earlier.group, p.fixedBy(fixOwnMemory))
		}
	}
}

// checkConcurrent assigns the same groups from several goroutines at once. A
// call's timeout includes its wait for a lock or a core, so only two calls
// overlap for large groups.
func checkConcurrent(c *checker) {
	var small, large []testGroup
	for i, group := range c.groups {
		switch {
		case group.large():
			large = append(large, group)
		case i%4 == 0:
			small = append(small, group)
		}
	}

	c.overlap(small, 8)
	c.overlap(large, 2)
}

// overlap has each goroutine assign all the groups, and compares the results
// with those of single calls.
func (c *checker) overlap(groups []testGroup, goroutines int) {
	type known struct {
		testGroup
		answer strategy.Assignment
	}
	var all []known
	for _, g := range groups {
		if a, ok := c.answer(g); ok {
			all = append(all, known{g, a})
		}
	}

	// The goroutines only collect problems, because faultAt is not safe for
	// concurrent use.
	var wait sync.WaitGroup
	start := make(chan struct{})
	problems := make([][]problem, len(all)) // the last ones found for each group
	var lock sync.Mutex
	for worker := range goroutines {
		wait.Go(func() {
			<-start
			for step := range all {
				// After the first goroutine, each pair starts with the same
				// group, so calls overlap for equal and for different groups.
				index := (step + (worker+1)/2*len(all)/goroutines) % len(all)

				got := c.assignDirect(context.Background(), c.shared, all[index].testGroup)
				if found := unrepeatable(&all[index].answer, got, "during concurrent calls"); found != nil {
					lock.Lock()
					problems[index] = found
					lock.Unlock()
				}
			}
		})
	}

	// Release the goroutines together, so that their calls overlap.
	close(start)
	wait.Wait()

	for k, found := range problems {
		c.faultAt(all[k].testGroup, found...)
	}
}

// A cancellation is a way in which the context of Assign ends.
type cancellation struct {
	when       string
	newContext func() (context.Context, context.CancelFunc)
}

// cancellations begins with the only one that small groups get.
var cancellations = []cancellation{{
	when: "cancelled before the call",
	newContext: func() (context.Context, context.CancelFunc) {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		return ctx, cancel
	},
}, {
	when: "past its deadline before the call",
	newContext: func() (context.Context, context.CancelFunc) {
		return context.WithDeadline(context.Background(), time.Unix(0, 0))
	},
}, {
	when: "cancelled a moment after the call",
	newContext: func() (context.Context, context.CancelFunc) {
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(500*time.Microsecond, cancel)
		return ctx, cancel
	},
}}

// checkContext cancels the context before calling Assign. For large groups, it
// also cancels during the call.
func checkContext(c *checker) {
	for i, group := range c.groups {
		// Take every large group, and a sample of the small ones.
		if i%8 != 0 && !group.large() {
			continue
		}
		if _, ok := c.answer(group); !ok {
			continue // Assign fails with any context, which checkAnswers reports
		}
		ways := cancellations
		if !group.large() {
			ways = ways[:1]
		}
		for _, way := range ways {
			took := c.checkCancel(group, way)
			if !c.returnsSoon(group, took) {
				return // each further call would take as long
			}
		}
	}
}

// checkCancel expects a valid assignment or the context's error. It returns how
// long Assign took.
func (c *checker) checkCancel(group testGroup, way cancellation) time.Duration {
	ctx, cancel := way.newContext()
	defer cancel()
	got := c.assign(ctx, c.shared, group)

	// Assign has succeeded for this group before, so only the context's error
	// is acceptable.
	if got.err != nil {
		if ctx.Err() == nil || !errors.Is(got.err, ctx.Err()) {
			c.faultAt(group, failure("Assign", got.err).when("when the context is "+way.when))
		}
		return got.took
	}

	if err := strategy.Validate(group.Group, &got.answer, c.protocol(c.shared)); err != nil {
		p := violations(err)[0].fixedBy(fixContext)
		p.text = fmt.Sprintf("the context is %s, and Assign returns without an error: %s", way.when, p.text)
		c.faultAt(group, p)
	}
	return got.took
}

// returnsSoon judges how long Assign ran after its context had ended. A busy
// machine can explain a second, so only the whole limit of a live group makes
// it a fault.
func (c *checker) returnsSoon(group testGroup, late time.Duration) bool {
	if late > liveLimit {
		p := problemf("Assign returns %v after its context has ended", rounded(late))
		c.faultAt(group, p.fixedBy(fixContext))
		return false
	}

	if late >= noticeable {
		text := fmt.Sprintf("group %q: Assign returns %v after its context has ended; %s",
			group.name, rounded(late), fixContext)
		c.note(note{kind: "late", text: text, rank: int(late.Milliseconds())})
	}
	return true
}
