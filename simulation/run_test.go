package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestRunErrorNamesTheStepInWhichTheAssignorFailed(t *testing.T) {
	const (
		noOwner  = `: has no owner, but "member-1" subscribes (assign it, or list it in Unassigned with a Reason); `
		withhold = " (withhold it, as strategy.Cooperative does)"
	)
	tests := map[string]struct {
		assign      func(*strategy.Group) (strategy.Assignment, error)
		cooperative bool
		want        string
	}{
		"error": {
			assign: func(*strategy.Group) (strategy.Assignment, error) {
				return strategy.Assignment{}, errors.New("no idea")
			},
			want: "spec: step 0 (start): no idea",
		},
		"panic": {
			assign: func(g *strategy.Group) (strategy.Assignment, error) {
				if len(g.Members) == 4 {
					panic("too many\nmembers")
				}
				return deal(g, false)
			},
			want: "spec: step 1 (join member-4): panic: too many\nmembers",
		},
		"empty assignment": {
			assign: func(*strategy.Group) (strategy.Assignment, error) { return strategy.Assignment{}, nil },
			want: `spec: step 0 (start): invalid assignment (9 violations); ` +
				`complete: t-0` + noOwner + `complete: t-1` + noOwner + `complete: t-2` + noOwner +
				`complete: t-3` + noOwner + `complete: t-4` + noOwner + `and 4 more`,
		},
		"owned partitions move without being withheld": {
			assign:      func(g *strategy.Group) (strategy.Assignment, error) { return deal(g, false) },
			cooperative: true,
			want: `spec: step 1 (join member-4): invalid assignment (3 violations); ` +
				`owned: t-3, member "member-4": is still owned by "member-1"` + withhold + `; ` +
				`owned: t-4, member "member-1": is still owned by "member-2"` + withhold + `; ` +
				`owned: t-5, member "member-2": is still owned by "member-3"` + withhold,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := Run(t.Context(), small(), "spec", broken{assign: test.assign, cooperative: test.cooperative})

			if _, ok := errors.AsType[*RunError](err); !ok {
				t.Fatalf("Run = %v, want a *RunError", err)
			}
			if !strings.HasPrefix(err.Error(), test.want) {
				t.Errorf("Run = %v\nwant  %s", err, test.want)
			}
		})
	}
}

// withholdHalf gives three of six partitions to member-1, and withholds the
// other three. The halves swap in each generation.
func withholdHalf(g *strategy.Group) (strategy.Assignment, error) {
	given, withheld := []int32{0, 1, 2}, []int32{3, 4, 5}
	if g.Generation%2 == 0 {
		given, withheld = withheld, given
	}

	assignment := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for _, member := range g.Members {
		assignment.Members[member.ID] = nil
	}
	assignment.Members["member-1"] = []strategy.TopicPartitions{{Topic: "t", Partitions: given}}

	for _, partition := range withheld {
		entry := strategy.Unassigned{Topic: "t", Partition: partition, Reason: strategy.ReasonWithheld}
		if g.Generation > 2 {
			// The partition has no owner by now, so withholding it needs With.
			entry.With = &strategy.TopicPartition{Topic: "t", Partition: partition}
		}
		assignment.Unassigned = append(assignment.Unassigned, entry)
	}
	return assignment, nil
}

func TestRunGivesUpIfPartitionsAreWithheldInEveryRound(t *testing.T) {
	scenario := small()
	scenario.Events = nil
	scenario.Group.Members[0].Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1, 2, 3, 4, 5}}}
	scenario.Group.Members[0].Generation = 1

	_, err := Run(t.Context(), scenario, "spec", broken{assign: withholdHalf, cooperative: true})

	const want = "spec: step 0 (start): not settled after 7 rounds: t-0, t-1, t-2 still withheld"
	if _, ok := errors.AsType[*UnsettledError](err); !ok || err.Error() != want {
		t.Errorf("Run = %v, want the *UnsettledError %q", err, want)
	}
}

func TestPanicKeepsTheStackAndTheCause(t *testing.T) {
	cause := errors.New("cause")
	assignor := broken{assign: func(*strategy.Group) (strategy.Assignment, error) { panic(cause) }}

	_, err := Run(t.Context(), small(), "spec", assignor)

	panicked, ok := errors.AsType[*strategy.PanicError](err)
	if !ok || !errors.Is(err, cause) {
		t.Fatalf("Run = %v, want a *strategy.PanicError that wraps the cause", err)
	}
	if !strings.Contains(string(panicked.Stack), "run_test.go") {
		t.Errorf("Stack = %s, want run_test.go in it", panicked.Stack)
	}
}

func TestNilAssignorCausesAPanicError(t *testing.T) {
	_, err := Run(t.Context(), small(), "spec", nil)

	if _, ok := errors.AsType[*strategy.PanicError](err); !ok {
		t.Errorf("Run = %v, want a *strategy.PanicError", err)
	}
}

func TestRunStopsCallingTheAssignorWhenCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	calls := 0
	cancelInSecondCall := func(g *strategy.Group) (strategy.Assignment, error) {
		calls++
		if calls == 2 {
			cancel()
		}
		return deal(g, true)
	}

	_, err := Run(ctx, small(), "spec", broken{assign: cancelInSecondCall})

	failed, ok := errors.AsType[*RunError](err)
	if !ok || !errors.Is(err, context.Canceled) {
		t.Fatalf("Run = %v, want a *RunError that wraps context.Canceled", err)
	}

	// Step 1 may finish before Run notices the cancellation.
	if failed.Step < 1 || failed.Step > 2 {
		t.Errorf("Step = %d, want 1 or 2", failed.Step)
	}
	if calls != 2 {
		t.Errorf("calls of Assign = %d, want 2", calls)
	}
}

func TestRunAbandonsAnAssignorThatNeverReturns(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	hang := func(*strategy.Group) (strategy.Assignment, error) {
		cancel()
		<-t.Context().Done()
		return strategy.Assignment{}, nil
	}

	_, err := Run(ctx, small(), "spec", broken{assign: hang})

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Run = %v, want context.Canceled", err)
	}
}

// Scenarios built in code get the same validation as scenario files.
func TestRunRefusesImpossibleScenarios(t *testing.T) {
	tests := map[string]struct {
		change func(s *Scenario)
		want   string
	}{
		"no topics": {
			change: func(s *Scenario) { s.Group.Topics = nil },
			want:   "start: there are no topics",
		},
		"negative partition count": {
			change: func(s *Scenario) { s.Group.Topics[0].Partitions = -1 },
			want:   `start: topic "t" has -1 partitions; the valid range is 0 to 33554432`,
		},
		"too few weights": {
			change: func(s *Scenario) { s.Group.Topics[0].Weights = []float64{1} },
			want:   `start: topic "t" has weights for 1 of 6 partitions`,
		},
		"weight that is not a number": {
			change: func(s *Scenario) { s.Group.Topics[0].Weights = []float64{0, math.NaN(), 0, 0, 0, 0} },
			want:   `start: topic "t": partition 1 has invalid weight NaN`,
		},
		"infinite weight": {
			change: func(s *Scenario) { s.Group.Topics[0].Weights = []float64{0, math.Inf(1), 0, 0, 0, 0} },
			want:   `start: topic "t": partition 1 has invalid weight +Inf`,
		},
		"too many racks": {
			change: func(s *Scenario) { s.Group.Topics[0].Racks = make([][]string, 7) },
			want:   `start: topic "t" has racks for 7 of 6 partitions`,
		},
		"too many leader racks": {
			change: func(s *Scenario) { s.Group.Topics[0].LeaderRacks = make([]string, 7) },
			want:   `start: topic "t" has leader racks for 7 of 6 partitions`,
		},
		"signal without values": {
			change: func(s *Scenario) { s.Group.Topics[0].Signals = map[string][]float64{"lag": nil} },
			want:   `start: topic "t" has signal "lag" for 0 of 6 partitions`,
		},
		"signal that is not a number": {
			change: func(s *Scenario) {
				s.Group.Topics[0].Signals = map[string][]float64{"lag": {0, math.NaN(), 0, 0, 0, 0}}
			},
			want: `start: topic "t": partition 1 has signal "lag" of NaN, which is not within ±1e+100`,
		},
		"negative uptime": {
			change: func(s *Scenario) { s.Group.Members[1].Uptime = -1 },
			want:   `start: member "member-2": uptime -1ns is negative`,
		},
		"infinite signal of a member": {
			change: func(s *Scenario) { s.Group.Members[1].Signals = map[string]float64{"cpu": math.Inf(1)} },
			want:   `start: member "member-2": signal "cpu" is +Inf, which is not within ±1e+100`,
		},
		"measure without topics": {
			change: func(s *Scenario) { s.Events[1] = Measure{} },
			want:   "event 2 (measure ): names no topics",
		},
		"measure of a negative partition": {
			change: func(s *Scenario) {
				weights := Numbers{Some: map[int32]float64{-1: 1}}
				s.Events[1] = Measure{Topics: map[string]Measured{"t": {Weights: weights}}}
			},
			want: `event 2 (measure weights of t): topic "t": cannot set weights of partition -1: ` +
				`the topic has 6 partitions`,
		},
		"topic without a name": {
			change: func(s *Scenario) { s.Group.Topics[0].Name = "" },
			want:   "start: a topic has no name",
		},
		"member without an id": {
			change: func(s *Scenario) { s.Group.Members[1].ID = "" },
			want:   "start: a member has no id",
		},
		"duplicate member": {
			change: func(s *Scenario) { s.Group.Members[1].ID = "member-1" },
			want:   `start: member "member-1" is in the group already`,
		},
		"negative capacity": {
			change: func(s *Scenario) { s.Group.Members[1].Capacity = -1 },
			want:   `start: member "member-2": capacity -1 is not within 0..1048575`,
		},
		"generation too high": {
			change: func(s *Scenario) { s.Group.Members[1].Generation = 1<<31 - 1 },
			want:   "start: generation 2147483647 exceeds the maximum, 1073741824",
		},
		"nil event": {
			change: func(s *Scenario) { s.Events[0] = nil },
			want:   "event 1 (nil): the event is nil",
		},
		"join of a negative count": {
			change: func(s *Scenario) { s.Events[0] = Join{Count: -1} },
			want:   "event 1 (join -1): cannot join -1 members; the valid range is 0 to 100000",
		},
		"leave without members": {
			change: func(s *Scenario) { s.Events[0] = Leave{} },
			want:   "event 1 (leave ): names no members",
		},
		"negative surge": {
			change: func(s *Scenario) { s.Events[1] = Deploy{Members: []string{"*"}, Surge: -1} },
			want:   "event 2 (deploy *): surge -1 and max_unavailable 0: neither can be negative",
		},
		"grow without topics": {
			change: func(s *Scenario) { s.Events[1] = Grow{} },
			want:   "event 2 (grow ): names no topics",
		},
		"grow both to and by a number": {
			change: func(s *Scenario) {
				s.Events[1] = Grow{Topics: map[string]int32{"t": 7}, By: map[string]int32{"t": 1}}
			},
			want: `event 2 (grow t to 7, t by 1): topic "t" is named twice`,
		},
		"grow by a number that would overflow": {
			change: func(s *Scenario) { s.Events[1] = Grow{By: map[string]int32{"t": math.MaxInt32}} },
			want:   `event 2 (grow t by 2147483647): topic "t": more than 33554432 partitions in all`,
		},
		"one step too many": {
			change: func(s *Scenario) { s.Events = slices.Repeat([]Event{Change{}}, MaxSteps) },
			want:   "event 100000 (nothing changes): more than 100000 steps in all",
		},
		"new topic too large": {
			change: func(s *Scenario) {
				s.Events[1] = Create{Topics: []strategy.Topic{{Name: "u", Partitions: 1 << 30}}}
			},
			want: `event 2 (create u with 1073741824): topic "u" has 1073741824 partitions; ` +
				`the valid range is 0 to 33554432`,
		},
		"delete of an unknown topic": {
			change: func(s *Scenario) { s.Events[1] = Delete{Topics: []string{"u"}} },
			want:   `event 2 (delete u): no topic "u"; did you mean "t"?`,
		},
		"set without values": {
			change: func(s *Scenario) { s.Events[1] = Set{Members: []string{"*"}} },
			want:   "event 2 (set *: ): sets nothing; choose from capacity, labels, rack, signals, topics, uptime",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			scenario := small()
			test.change(scenario)

			_, err := Run(t.Context(), scenario, "spec", keep{})

			if _, ok := errors.AsType[*EventError](err); !ok || err.Error() != test.want {
				t.Errorf("Run = %v, want the *EventError %q", err, test.want)
			}
		})
	}
}

// The runs are concurrent, so that the race detector reports any write to the
// scenario.
func TestRunLeavesTheScenarioAlone(t *testing.T) {
	const text = `
topics: {t: {partitions: 7, racks: [[a], [b]], weights: [1, 2], signals: {lag: [4]}}}
members: [{id: m-2, labels: {a: b}}, m-1, {id: m-3, instance: i, topics: [u, t]}]
events:
  - create: {u: 2}
  - grow: {t: 9}
  - set: {member: m-2, capacity: 3, labels: {c: d}, signals: {cpu: 1}}
  - measure: {t: {weights: {0: 9}, signals: {lag: {1: 2}}}}
  - deploy: '*'
  - join: 2
  - delete: u
`
	scenario := mustRead(t, text)

	var runs sync.WaitGroup
	results := make([]*Result, 4)
	for i := range results {
		runs.Go(func() {
			var err error
			results[i], err = Run(t.Context(), scenario, "spec", strategy.Cooperative(keep{}))
			if err != nil {
				t.Errorf("Run = %v, want no error", err)
			}
		})
	}
	runs.Wait()

	if want := mustRead(t, text); !reflect.DeepEqual(scenario, want) {
		t.Errorf("scenario after the runs = %+v, want %+v", scenario, want)
	}
	for _, result := range results[1:] {
		if !reflect.DeepEqual(result, results[0]) {
			t.Errorf("Run = %+v, want the same as in the first run: %+v", result, results[0])
		}
	}
}

func TestMoveJSON(t *testing.T) {
	moves := []Move{{Topic: "t", Partition: 3, From: "a", To: "b"}, {Topic: "t", From: "a", Kind: MoveForced}}

	got, err := json.Marshal(moves)

	const want = `[{"topic":"t","partition":3,"from":"a","to":"b","kind":"voluntary"},` +
		`{"topic":"t","partition":0,"from":"a","to":null,"kind":"forced"}]`
	if err != nil || string(got) != want {
		t.Errorf("Marshal = %s, %v, want %s", got, err, want)
	}
}

func TestMoveKindUnmarshalText(t *testing.T) {
	for text, want := range map[string]MoveKind{"voluntary": MoveVoluntary, "forced": MoveForced} {
		got := MoveKind(99)
		if err := got.UnmarshalText([]byte(text)); err != nil || got != want {
			t.Errorf("UnmarshalText(%q) = %d, %v, want %d", text, got, err, want)
		}
	}

	if err := new(MoveKind).UnmarshalText([]byte("other")); err == nil {
		t.Error(`UnmarshalText("other") = nil, want an error`)
	}
}

func TestSizeSumsThePartitionsOfAllSteps(t *testing.T) {
	scenario := small()
	scenario.Events = []Event{Join{Count: 1}, Grow{Topics: map[string]int32{"t": 10}}}

	got, err := scenario.Size()

	if want := int64(6 + 6 + 10); err != nil || got != want {
		t.Errorf("Size = %d, %v, want %d", got, err, want)
	}
}

// forgetful is a step watcher that needs no whole steps in the result.
type forgetful struct{ keep }

func (forgetful) WatchStep(*Step)  {}
func (forgetful) KeepsSteps() bool { return false }

func TestRunDropsTheStepsThatAWatcherDoesNotNeed(t *testing.T) {
	scenario := small()
	scenario.Events = []Event{Join{Count: 1}, Join{Count: 1}, Deploy{Members: []string{"member-1"}}, Join{Count: 1}}

	result := mustRun(t, scenario, forgetful{})

	var whole []int
	for i, step := range result.Steps {
		if step.Group != nil {
			whole = append(whole, i)
		}
	}
	if want := []int{0, 2, 5}; !slices.Equal(whole, want) {
		t.Errorf("whole steps = %v, want %v: the first, the one before the deploy, and the last", whole, want)
	}
}

func TestNewMembersContinuesTheNumbering(t *testing.T) {
	tests := map[string]struct{ have, want string }{
		"no members":                 {want: "member-1 member-2"},
		"consecutive numbers":        {have: "billing-1 billing-2", want: "billing-3 billing-4"},
		"a gap is not filled":        {have: "billing-1 billing-9", want: "billing-10 billing-11"},
		"restarted members":          {have: "billing-1~2 billing-2~7", want: "billing-3 billing-4"},
		"leading zeros":              {have: "pod-07 pod-08", want: "pod-09 pod-10"},
		"no numbers":                 {have: "a b", want: "member-1 member-2"},
		"the commonest prefix wins":  {have: "a-1 b-1 b-2", want: "b-3 b-4"},
		"a tie goes by the alphabet": {have: "b-1 a-1", want: "a-2 a-3"},
		"only one is numbered":       {have: "member-2 x", want: "member-3 member-4"},
		"numbers without a prefix":   {have: "-1 -2", want: "member-1 member-2"},
		"numbers too long to count":  {have: "x-1234567890 x-12345678901234567890", want: "member-1 member-2"},
		"numbers of unequal length":  {have: "x-9~2 x-10", want: "x-11 x-12"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var have []strategy.Member
			for id := range strings.FieldsSeq(test.have) {
				have = append(have, strategy.Member{ID: id})
			}

			if got := strings.Join(ids(NewMembers(have, 2)), " "); got != test.want {
				t.Errorf("NewMembers(%q, 2) = %q, want %q", test.have, got, test.want)
			}
		})
	}
}

func TestRunSortsACopyOfTheSubscription(t *testing.T) {
	for _, given := range []string{"u t u", "t t u"} {
		// The static restart is a step without a rebalance.
		scenario := twoStaticMembers(Restart{Members: []string{"a"}})
		scenario.Group.Members[0].Topics = strings.Fields(given)

		result := mustRun(t, scenario, keep{})

		for _, step := range result.Steps {
			if got := strings.Join(step.Group.Members[0].Topics, " "); got != "t u" {
				t.Errorf("%s: the subscription %s became %s, want t u", step.Event, given, got)
			}
		}
		if got := strings.Join(scenario.Group.Members[0].Topics, " "); got != given {
			t.Errorf("the scenario's subscription = %s, want %s", got, given)
		}
	}
}

func TestGrowRepeatsTheSignalsOfOnePartition(t *testing.T) {
	scenario := small()
	scenario.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 1, Signals: map[string][]float64{"depth": {5}}}}
	scenario.Events = []Event{Grow{Topics: map[string]int32{"t": 2}}}

	result := mustRun(t, scenario, keep{})

	want := map[string][]float64{"depth": {5, 5}}
	if got := result.Steps[1].Group.Topics[0].Signals; !reflect.DeepEqual(got, want) {
		t.Errorf("Signals = %v, want %v", got, want)
	}
}
