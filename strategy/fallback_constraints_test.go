package strategy

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// unknownConstraints is an assignor that fails to state its constraints.
type unknownConstraints struct{ Assignor }

func (unknownConstraints) Constraints(context.Context, *Table) (Constraints, error) {
	return Constraints{}, errBroken
}

// The constraints may be the reason why the owner is releasing the partition.
func TestUnknownConstraintsKeepAPromisedPartitionFromGoingBack(t *testing.T) {
	topics := []string{"t"}
	promised := []TopicPartitions{list("t", 1)}
	table := mustTabulate(t, oneTopic(2,
		Member{ID: "a", Topics: topics, Owned: []TopicPartitions{list("t", 0, 1)}, Releasing: promised},
		Member{ID: "b", Topics: topics, Expecting: promised},
		Member{ID: "c", Topics: topics},
	))
	f := Fallback(unknownConstraints{fixed{}})
	f.Logger = discard

	constraints, err := ConstraintsOf(t.Context(), f, table)
	if err != nil {
		t.Fatal(err)
	}

	for partition, want := range [][]string{{"a"}, {"b"}} {
		var got []string
		for i, m := range table.Group.Members {
			if constraints.Eligible(i, partition) {
				got = append(got, m.ID)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("members eligible for partition %d = %v, want %v", partition, got, want)
		}
	}
}

// pinning is an assignor whose constraints allow partition 0 only the first
// member.
type pinning struct{ Assignor }

func (pinning) Constraints(context.Context, *Table) (Constraints, error) {
	return Constraints{Eligible: func(member, partition int) bool { return partition > 0 || member == 0 }}, nil
}

func TestFallbackEnforcesConstraints(t *testing.T) {
	failing := funcAssignor{"failing", failAssign}
	violating := fixed{*assigned(ofT{"a": {1}, "b": {0}})}
	cases := map[string]struct {
		fallback *FallbackAssignor
		causes   []Cause
		kept     []int32 // of the owner's two partitions
	}{
		"the first fails": {
			fallback: Fallback(pinning{failing}),
			causes:   []Cause{CauseError},
			kept:     []int32{0, 1},
		},
		"the first breaks them": {
			fallback: Fallback(pinning{violating}),
			causes:   []Cause{CauseInvalid},
			kept:     []int32{0, 1},
		},
		"a fallback breaks them, so the last resort evens out the counts": {
			fallback: Fallback(pinning{failing}, violating),
			causes:   []Cause{CauseError, CauseInvalid},
			kept:     []int32{0},
		},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			var causes []Cause
			c.fallback.Logger = discard
			c.fallback.OnFailure = func(f Failure) { causes = append(causes, f.Cause) }

			assignment := mustAssign(t, c.fallback, oneTopic(2, reader("a", "t", 0, 1), reader("b", "t")))

			if !slices.Equal(causes, c.causes) {
				t.Errorf("causes = %v, want %v", causes, c.causes)
			}
			want := []TopicPartitions{list("t", c.kept...)}
			if got := assignment.Members["a"]; !slices.EqualFunc(got, want, TopicPartitions.Equal) {
				t.Errorf("the owner has %v, want %v", got, want)
			}
		})
	}
}

// constraintsRecorder records the time limit of each call of Constraints.
type constraintsRecorder struct {
	Assignor
	limits []time.Duration
}

func (r *constraintsRecorder) Constraints(ctx context.Context, _ *Table) (Constraints, error) {
	deadline, _ := ctx.Deadline()
	r.limits = append(r.limits, time.Until(deadline))
	return Constraints{}, nil
}

func TestFallbackLimitsTheTimeForConstraintsAfterAFailure(t *testing.T) {
	const timeout = time.Minute
	failAfter := func(wait time.Duration) assignFunc {
		return func(ctx context.Context, g *Group) (Assignment, error) {
			time.Sleep(wait)
			return failAssign(ctx, g)
		}
	}
	cases := map[string]struct {
		assign   assignFunc
		deadline time.Duration // 0 for none
		want     time.Duration
	}{
		"after an error":                    {assign: failAssign, want: timeout},
		"no second timeout":                 {assign: waitAssign, want: time.Second},
		"after a slow error":                {assign: failAfter(timeout / 4), want: timeout * 3 / 4},
		"after a plugin's own timeout":      {assign: failAfter(timeout - time.Millisecond), want: time.Second},
		"a distant deadline":                {assign: failAssign, deadline: time.Hour, want: timeout},
		"half is left for the fallback":     {assign: failAssign, deadline: 10 * time.Second, want: 5 * time.Second},
		"a second beyond a passed deadline": {assign: waitAssign, deadline: 10 * time.Second, want: time.Second},
	}

	for name, c := range cases {
		tune.Bubble(t, func(t *testing.T) {
			first := &constraintsRecorder{Assignor: funcAssignor{"first", c.assign}}
			f := Fallback(first, funcAssignor{"second", failAssign})
			f.Timeout = timeout
			f.Logger = discard
			ctx := t.Context()
			if c.deadline > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, c.deadline)
				defer cancel()
			}

			if _, err := f.Assign(ctx, twoMembers()); err != nil {
				t.Fatal(err)
			}

			if want := []time.Duration{c.want}; !slices.Equal(first.limits, want) {
				t.Errorf("%s: time limits of Constraints = %v, want %v", name, first.limits, want)
			}
		})
	}
}

func TestTryWithoutAFallbackDoesNotAskForConstraints(t *testing.T) {
	first := &constraintsRecorder{Assignor: funcAssignor{"first", failAssign}}
	f := Fallback(first)
	f.Logger = discard

	_, err := f.Try(t.Context(), twoMembers())

	if err == nil || len(first.limits) > 0 {
		t.Errorf("Try = %v after %d calls of Constraints, want an error after none", err, len(first.limits))
	}
}

// constraintsKeeper declares that it keeps its constraints by construction.
type constraintsKeeper struct{ *constraintsRecorder }

func (constraintsKeeper) HostTraits() call.Traits { return call.Traits{KeepsConstraints: true} }

func TestFallbackTrustsAnAssignorThatKeepsItsConstraints(t *testing.T) {
	first := &constraintsRecorder{Assignor: funcAssignor{"first", validAssign}}

	mustAssign(t, Fallback(constraintsKeeper{first}), twoMembers())

	if len(first.limits) > 0 {
		t.Errorf("Constraints was called %d times, want no call", len(first.limits))
	}
}
