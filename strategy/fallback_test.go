package strategy

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func panicAssign(context.Context, *Group) (Assignment, error) { panic("no") }

// waitAssign returns when its time is up.
func waitAssign(ctx context.Context, _ *Group) (Assignment, error) {
	<-ctx.Done()
	return Assignment{}, ctx.Err()
}

// recordFailures collects the failures and the log of f.
func recordFailures(f *FallbackAssignor) (*[]Failure, *strings.Builder) {
	var failures []Failure
	var log strings.Builder
	f.Logger = slog.New(slog.NewTextHandler(&log, nil))
	f.OnFailure = func(failure Failure) { failures = append(failures, failure) }
	return &failures, &log
}

func TestFallbackReportsTheCauseOfAFailure(t *testing.T) {
	released := make(chan struct{})
	defer close(released)
	cases := []struct {
		name  string
		first assignFunc
		cause Cause
		err   error // the expected error, or one of the expected type
	}{
		{name: "panics", first: panicAssign, cause: CausePanic, err: &PanicError{}},
		{name: "returns an error", first: failAssign, cause: CauseError, err: errBroken},
		{name: "stops at its deadline", first: waitAssign, cause: CauseDeadline, err: context.DeadlineExceeded},
		{
			name: "ignores its deadline",
			first: func(context.Context, *Group) (Assignment, error) {
				<-released
				return Assignment{}, nil
			},
			cause: CauseDeadline,
			err:   ErrUnanswered,
		},
		{name: "assigns nothing", first: fixed{}.Assign, cause: CauseInvalid, err: &InvalidError{}},
		{
			name: "changes the group to suit its assignment",
			first: func(_ context.Context, g *Group) (Assignment, error) {
				g.Members = g.Members[:0]
				return Assignment{}, nil
			},
			cause: CauseInvalid,
			err:   &InvalidError{},
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			f := Fallback(funcAssignor{"first", c.first}, funcAssignor{"second", validAssign})
			f.Timeout = time.Minute
			if c.cause == CauseDeadline {
				f.Timeout = time.Millisecond
			}
			failures, log := recordFailures(f)
			g := twoMembers()
			g.Name = "billing"
			g.Generation = 7
			before := g.Clone()

			assignment := mustAssign(t, f, g)

			mustBeValid(t, g, &assignment, ProtocolEager)
			if !reflect.DeepEqual(g, before) {
				t.Errorf("group after Assign = %+v, want it unchanged: %+v", g, before)
			}

			if len(*failures) == 0 {
				t.Fatal("OnFailure was not called, want a failure")
			}
			got := (*failures)[0]
			want := Failure{Group: "billing", Generation: 7, Assignor: "first", Next: "second", Cause: c.cause}
			want.Err = got.Err
			want.Took = got.Took
			if got != want {
				t.Errorf("failure = %+v, want %+v", got, want)
			}
			if !errors.Is(got.Err, c.err) && reflect.TypeOf(got.Err) != reflect.TypeOf(c.err) {
				t.Errorf("Err = %T (%v), want %T", got.Err, got.Err, c.err)
			}

			attributes := []string{"group=billing", "generation=7", "assignor=first", "cause=" + string(c.cause)}
			for _, want := range attributes {
				if !strings.Contains(log.String(), want) {
					t.Errorf("log = %q, want it to contain %q", log, want)
				}
			}
		})
	}
}

func TestFallbackReportsThePanicAndItsStack(t *testing.T) {
	f := Fallback(funcAssignor{"first", panicAssign})
	failures, log := recordFailures(f)

	mustAssign(t, f, twoMembers())

	if len(*failures) != 1 {
		t.Fatalf("failures = %+v, want one", *failures)
	}
	err := (*failures)[0].Err
	panicked, ok := errors.AsType[*PanicError](err)
	if !ok || err.Error() != "panic: no" {
		t.Fatalf(`Err = %v, want the PanicError "panic: no"`, err)
	}
	if !strings.Contains(string(panicked.Stack), "panicAssign") {
		t.Errorf("Stack = %s, want it to name panicAssign", panicked.Stack)
	}
	if !strings.Contains(log.String(), "stack=") {
		t.Errorf("log = %q, want it to contain the stack", log)
	}
}

func TestFallbackStopsAtTheFirstValidAssignment(t *testing.T) {
	var called []string
	recording := func(name string) Assignor {
		return funcAssignor{name, func(ctx context.Context, g *Group) (Assignment, error) {
			called = append(called, name)
			return validAssign(ctx, g)
		}}
	}
	f := Fallback(recording("first"), recording("second"))
	failures, _ := recordFailures(f)

	mustAssign(t, f, twoMembers())

	if want := []string{"first"}; !slices.Equal(called, want) {
		t.Errorf("called assignors = %q, want %q", called, want)
	}
	if len(*failures) > 0 {
		t.Errorf("failures = %+v, want none", *failures)
	}
}

// The assignment is valid under both protocols, even if every assignor fails
// and the context is done.
func TestFallbackAlwaysAssigns(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()

	rapid.Check(t, func(t *rapid.T) {
		g := drawGroup(t)
		var failing Assignor = funcAssignor{"first", failAssign}
		protocol := ProtocolEager
		if rapid.Bool().Draw(t, "cooperative") {
			failing = Cooperative(failing)
			protocol = ProtocolCooperative
		}
		ctx := t.Context()
		if rapid.Bool().Draw(t, "cancelled") {
			ctx = cancelled
		}

		var next []string
		f := Fallback(failing, failing)
		f.Logger = discard
		f.OnFailure = func(failure Failure) { next = append(next, failure.Next) }

		assignment, err := f.Assign(ctx, g)
		if err != nil {
			t.Fatalf("Assign = %v, want no error", err)
		}

		mustBeValid(t, g, &assignment, protocol)
		if want := []string{failing.Name(), "last resort"}; !slices.Equal(next, want) {
			t.Fatalf("Next of the failures = %q, want %q", next, want)
		}
	})
}

func TestFallbackSharesTheRemainingTime(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var contexts []context.Context
		var limits []time.Duration
		fail := func(ctx context.Context, _ *Group) (Assignment, error) {
			deadline, _ := ctx.Deadline()
			contexts = append(contexts, ctx)
			limits = append(limits, time.Until(deadline))
			return Assignment{}, errBroken
		}
		f := Fallback(funcAssignor{"one", fail}, funcAssignor{"two", fail}, funcAssignor{"three", fail})
		f.Logger = discard
		ctx, cancel := context.WithTimeout(t.Context(), 600*time.Minute)
		defer cancel()

		if _, err := f.Assign(ctx, twoMembers()); err != nil {
			t.Fatal(err)
		}

		// Each fails at once, so they get a third, a half and all of the time.
		want := []time.Duration{200 * time.Minute, 300 * time.Minute, 600 * time.Minute}
		if !slices.Equal(limits, want) {
			t.Errorf("time limits = %v, want %v", limits, want)
		}
		for i, ctx := range contexts {
			if ctx.Err() == nil {
				t.Errorf("the context of assignor %d is not done, want it cancelled after the call", i)
			}
		}
	})
}

func TestTryReturnsAndLogsEveryFailure(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		f := Fallback(funcAssignor{"slow", waitAssign}, funcAssignor{"failing", failAssign})
		_, log := recordFailures(f)
		started := time.Now()

		_, err := f.Try(t.Context(), twoMembers())

		if took := time.Since(started); took != 5*time.Second {
			t.Errorf("Try took %v, want the default timeout, 5s", took)
		}
		for _, want := range []string{"assignor slow timed out: ", "assignor failing failed: broken"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Try = %v, want an error with %q", err, want)
			}
		}

		first, last, _ := strings.Cut(log.String(), "\n")
		if want := `msg="assignor failed; trying the next"`; !strings.Contains(first, want) {
			t.Errorf("first log line = %s, want %s", first, want)
		}
		if want := `msg="assignor failed"`; !strings.Contains(last, want) {
			t.Errorf("last log line = %s, want %s", last, want)
		}
	})
}

func TestFailuresFollowTheOrderOfTheAssignors(t *testing.T) {
	f := Fallback(funcAssignor{"one", failAssign}, funcAssignor{"two", failAssign}, funcAssignor{"three", failAssign})
	failures, _ := recordFailures(f)

	mustAssign(t, f, twoMembers())

	var positions []int
	var next []string
	for _, failure := range *failures {
		positions = append(positions, failure.Position)
		next = append(next, failure.Next)
	}
	if want := []int{0, 1, 2}; !slices.Equal(positions, want) {
		t.Errorf("Position of the failures = %v, want %v", positions, want)
	}
	if want := []string{"two", "three", "last resort"}; !slices.Equal(next, want) {
		t.Errorf("Next of the failures = %q, want %q", next, want)
	}
	if got := f.Name(); got != "one" {
		t.Errorf(`Name = %q, want "one", that of the first assignor`, got)
	}
}

// The last resort prefers the member with the lowest load per capacity, and
// avoids draining members.
func TestLastResort(t *testing.T) {
	topics := []string{"t"}
	g := &Group{
		Topics: []Topic{{Name: "t", Partitions: 12}, {Name: "u", Partitions: 2}},
		Members: []Member{
			claim("a", 1, topics, 0, 1, 2, 3),
			claim("b", 1, topics),
			{ID: "c", Topics: topics, Capacity: 2},
			{ID: "d", Topics: []string{"t", "u"}, Draining: true},
			{ID: "e", Topics: []string{"u"}, Draining: true},
		},
	}

	got, err := lastResort(g, ProtocolCooperative)
	if err != nil {
		t.Fatal(err)
	}

	want := byMember{
		"a": {list("t", 0, 1, 2, 3)},
		"b": {list("t", 5, 8, 11)},
		"c": {list("t", 4, 6, 7, 9, 10)},
		"d": {list("u", 0)},
		"e": {list("u", 1)},
	}
	if !reflect.DeepEqual(got.Members, want) || got.Unassigned != nil {
		t.Errorf("lastResort = %+v, want %v and nothing unassigned", got, want)
	}

	// A member that no longer subscribes must first revoke its partitions.
	g.Members = append(g.Members, claim("f", 1, nil, 4, 11))
	got, err = lastResort(g, ProtocolCooperative)
	if err != nil {
		t.Fatal(err)
	}

	withheld := []Unassigned{
		{Topic: "t", Partition: 4, Reason: ReasonWithheld},
		{Topic: "t", Partition: 11, Reason: ReasonWithheld},
	}
	if !reflect.DeepEqual(got.Unassigned, withheld) {
		t.Errorf("Unassigned = %v, want %v", got.Unassigned, withheld)
	}
	if n := got.Count("b") + got.Count("c"); n != 6 {
		t.Errorf("b and c get %d partitions, want the other 6", n)
	}
}

func TestFallbackTakesTheProtocolOfTheFirst(t *testing.T) {
	// The plan gives a all four partitions, of which b owns one.
	failing := funcAssignor{"failing", failAssign}
	plan := fixed{Assignment{Members: byMember{"a": {list("t", 0, 1, 2), list("u", 0)}, "b": nil}}}
	cases := map[string]struct {
		fallback *FallbackAssignor
		withheld int
	}{
		"cooperative first": {fallback: Fallback(Cooperative(failing), plan), withheld: 1},
		"eager first":       {fallback: Fallback(failing, Cooperative(plan))},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			c.fallback.Logger = discard

			assignment := mustAssign(t, c.fallback, twoMembers())

			if len(assignment.Unassigned) != c.withheld {
				t.Errorf("Unassigned = %+v, want %d withheld", assignment.Unassigned, c.withheld)
			}
			if got, want := assignment.Count("a"), 4-c.withheld; got != want {
				t.Errorf("a gets %d partitions, want %d from the fallback's plan", got, want)
			}
		})
	}
}

func TestFallbackIsSafeForConcurrentUse(t *testing.T) {
	f := Fallback(funcAssignor{"first", panicAssign}, funcAssignor{"second", validAssign})
	f.Logger = discard
	g := twoMembers()

	var calls sync.WaitGroup
	for range 8 {
		calls.Go(func() {
			if _, err := f.Assign(t.Context(), g); err != nil {
				t.Errorf("Assign = %v, want no error", err)
			}
		})
	}
	calls.Wait()
}

func TestFallbackRefusesAnInvalidGroup(t *testing.T) {
	_, err := Fallback(funcAssignor{"valid", validAssign}).Assign(t.Context(), oneTopic(-1))

	if !isError[*GroupError](err) {
		t.Errorf("Assign = %v, want a GroupError", err)
	}
}

func TestFailureNamesTheLastResortUnlessErrorsAreFinal(t *testing.T) {
	for want, ctx := range map[string]context.Context{
		lastResortName: t.Context(),
		noAssignor:     call.With(t.Context(), func(c *call.Call) { c.FinalErrors = true }),
	} {
		var got string
		f := Fallback(funcAssignor{"failing", failAssign})
		f.Logger = discard
		f.OnFailure = func(failure Failure) { got = failure.Next }

		_, err := f.Assign(ctx, twoMembers())

		if err != nil || got != want {
			t.Errorf("Next, error = %q, %v, want %q", got, err, want)
		}
	}
}
