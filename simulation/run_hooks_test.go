package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// hooked reports the generations of its assignments as user data.
type hooked struct {
	keep
	onlyLast    bool
	generations []int32
	closed      bool
	fail        func() error
}

func (h *hooked) OnAssignment(r strategy.Received) {
	if h.onlyLast {
		h.generations = nil
	}
	h.generations = append(h.generations, r.Generation)
}

func (h *hooked) UserData([]string) ([]byte, error) {
	if h.fail != nil {
		return nil, h.fail()
	}
	return fmt.Append(nil, h.generations), nil
}

func (h *hooked) Close() error {
	h.closed = true
	return nil
}

// hookScenario starts with a static member a, and a member b with given user
// data. Then c joins, and then a and c restart.
func hookScenario() *Scenario {
	return &Scenario{
		Group: strategy.Group{
			Topics:  []strategy.Topic{{Name: "t", Partitions: 6}},
			Members: []strategy.Member{{ID: "a", InstanceID: "a"}, {ID: "b", UserData: []byte("given")}},
		},
		Events: []Event{Join{Members: []strategy.Member{{ID: "c"}}}, Restart{Members: []string{"a", "c"}}},
	}
}

// checkUserData runs [hookScenario] and checks what the members send. In want,
// a semicolon ends each step. It may be called from any goroutine.
func checkUserData(t *testing.T, assignor strategy.Assignor, want string) {
	t.Helper()
	result, err := Run(t.Context(), hookScenario(), "spec", assignor)
	if err != nil {
		t.Errorf("Run = %v, want no error", err)
		return
	}

	var got strings.Builder
	for _, step := range result.Steps {
		for _, member := range step.Group.Members {
			got.Write(member.UserData)
		}
		got.WriteString(";")
	}
	if got.String() != want {
		t.Errorf("members sent %s, want %s", &got, want)
	}
}

func TestPerMemberGivesEachMemberAnInstanceAndClosesIt(t *testing.T) {
	var instances []*hooked
	assignor := PerMember(&hooked{}, func(*strategy.Member) (strategy.Assignor, error) {
		h := &hooked{}
		instances = append(instances, h)
		return h, nil
	})

	checkUserData(t, assignor, "[]given;[1][1][];[2][1 2][];")

	for i, h := range instances {
		if !h.closed {
			t.Errorf("instance %d is open after Run, want it closed", i)
		}
	}
}

func TestLeadersInstanceAssigns(t *testing.T) {
	assignor := PerMember(keep{}, func(m *strategy.Member) (strategy.Assignor, error) {
		err := errors.New("instance of " + m.ID)
		fail := func(*strategy.Group) (strategy.Assignment, error) { return strategy.Assignment{}, err }
		return broken{assign: fail}, nil
	})
	scenario := hookScenario()
	scenario.Group.Leader = "b"

	_, err := Run(t.Context(), scenario, "spec", strategy.Cooperative(assignor))

	if err == nil || !strings.HasSuffix(err.Error(), "instance of b") {
		t.Errorf("Run = %v, want the error of the instance of b", err)
	}
}

func TestConcurrentRunsShareAnInstance(t *testing.T) {
	assignor := &hooked{onlyLast: true}

	var runs sync.WaitGroup
	for range 8 {
		runs.Go(func() { checkUserData(t, assignor, "[-1]given;[1][1][-1];[2][2][-1];") })
	}
	runs.Wait()
}

func TestFailingHookIsOneDoubt(t *testing.T) {
	for name, fail := range map[string]func() error{
		"error": func() error { return errors.New("cause") },
		"panic": func() error { panic("cause") },
	} {
		t.Run(name, func(t *testing.T) {
			assignor := &hooked{fail: fail}
			checkUserData(t, assignor, "given;given;given;")

			result, err := Run(t.Context(), hookScenario(), "spec", assignor)
			if err != nil {
				t.Fatal(err)
			}

			if len(result.Doubts) != 1 || !strings.Contains(result.Doubts[0], "cause") {
				t.Errorf("Doubts = %q, want the cause once", result.Doubts)
			}
		})
	}
}

func TestHangingHookIsAbandoned(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	hang := func() error {
		cancel()
		<-t.Context().Done()
		return nil
	}

	_, err := Run(ctx, hookScenario(), "spec", &hooked{fail: hang})

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Run = %v, want context.Canceled", err)
	}
}

// locking holds one lock in Assign and in Close.
type locking struct {
	hooked
	lock   chan struct{}
	assign func()
}

func (l *locking) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	l.lock <- struct{}{}
	defer func() { <-l.lock }()
	l.assign()
	return l.hooked.Assign(ctx, g)
}

func (l *locking) Close() error {
	l.lock <- struct{}{}
	<-l.lock
	return nil
}

func TestRunReturnsWhileAnInstanceIsStuck(t *testing.T) {
	for _, method := range []string{"New", "Assign"} {
		t.Run(method, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				hang := func() {
					cancel()
					<-t.Context().Done()
				}
				assignor := PerMember(&hooked{}, func(*strategy.Member) (strategy.Assignor, error) {
					if method == "New" {
						hang()
					}
					return &locking{lock: make(chan struct{}, 1), assign: hang}, nil
				})

				_, err := Run(ctx, hookScenario(), "spec", assignor)
				if !errors.Is(err, context.Canceled) {
					t.Errorf("Run = %v, want context.Canceled", err)
				}
			})
		})
	}
}

func TestProbeOfIDsGivesTheFactoryItsOwnMembers(t *testing.T) {
	assignor := PerMember(&hooked{}, func(m *strategy.Member) (strategy.Assignor, error) {
		if m.InstanceID == "a" && m.ID != "a" {
			return nil, errors.New("no configuration for " + m.ID)
		}
		return &hooked{}, nil
	})

	result, err := Run(t.Context(), hookScenario(), "spec", assignor)
	if err != nil {
		t.Fatal(err)
	}

	if result.Doubts != nil {
		t.Errorf("Doubts = %q, want none", result.Doubts)
	}
}

// Recorded user data that describes the last assignment must not outlive it.
func TestRecordedUserDataFollowsAssignments(t *testing.T) {
	shared := &hooked{onlyLast: true}
	own := PerMember(&hooked{}, func(*strategy.Member) (strategy.Assignor, error) { return &hooked{}, nil })
	for name, assignor := range map[string]strategy.Assignor{"one instance": shared, "per member": own} {
		scenario := &Scenario{UserDataFor: assignor.Name(), Events: []Event{Join{Count: 1}}}
		scenario.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
		scenario.Group.Members = []strategy.Member{{ID: "a", UserData: []byte("sent")}}

		result := mustRun(t, scenario, assignor)

		before, after := result.Steps[0].Group.Members[0], result.Steps[1].Group.Members[0]
		got := fmt.Sprintf("%s %s", before.UserData, after.UserData)
		if want := "sent [1]"; got != want {
			t.Errorf("%s: user data in both steps = %s, want %s", name, got, want)
		}
	}
}

// local has user data that describes the machine, as a plugin's may.
type local struct{ keep }

func (local) UserData([]string) ([]byte, error) { return []byte("local"), nil }
func (local) OnAssignment(strategy.Received)    {}

func TestRecordedUserDataOutlastsALocalHook(t *testing.T) {
	scenario := &Scenario{UserDataFor: local{}.Name(), Events: []Event{Join{Members: []strategy.Member{{ID: "c"}}}}}
	scenario.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
	scenario.Group.Members = []strategy.Member{{ID: "a", UserData: []byte("sent")}, {ID: "b"}}

	result := mustRun(t, scenario, local{})

	m := result.Steps[1].Group.Members
	got := fmt.Sprintf("%s,%s,%s", m[0].UserData, m[1].UserData, m[2].UserData)
	if want := "sent,,local"; got != want {
		t.Errorf("user data of a, b and c = %s, want %s", got, want)
	}
}

// prefersA gives both partitions of t to the member with the id a. If there is
// none, the last member gets them.
func prefersA(g *strategy.Group) (strategy.Assignment, error) {
	owner := g.Members[len(g.Members)-1].ID
	if slices.Contains(ids(g.Members), "a") {
		owner = "a"
	}

	members := map[string][]strategy.TopicPartitions{}
	for _, member := range g.Members {
		members[member.ID] = nil
	}
	members[owner] = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1}}}
	return strategy.Assignment{Members: members}, nil
}

func twoStaticMembers(events ...Event) *Scenario {
	group := strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", InstanceID: "first"}, {ID: "b", InstanceID: "second"}},
	}
	return &Scenario{Group: group, Events: events}
}

// Kafka gives a restarted static member a new id, and a simulation does not.
func TestDependingOnMemberIDsIsADoubtAfterAStaticRestart(t *testing.T) {
	restart := Restart{Members: []string{"a"}}
	byID := broken{assign: prefersA}
	tests := map[string]struct {
		assignor strategy.Assignor
		event    Event
		doubt    bool
	}{
		"looks for a member id": {assignor: byID, event: restart, doubt: true},
		"ignores member ids":    {assignor: spread{}, event: restart},
		"no member restarts":    {assignor: byID, event: Change{}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			result, err := Run(t.Context(), twoStaticMembers(test.event), "spec", test.assignor)
			if err != nil {
				t.Fatalf("Run = %v, want no error", err)
			}

			doubts := result.Doubts
			if got := strings.Contains(strings.Join(doubts, "\n"), preview.IDDoubt); got != test.doubt {
				t.Errorf("doubts = %q, want one about member ids: %v", doubts, test.doubt)
			}
		})
	}
}

func TestRunProbesOnlyAfterARestart(t *testing.T) {
	calls := 0
	counting := broken{assign: func(g *strategy.Group) (strategy.Assignment, error) {
		calls++
		return prefersA(g)
	}}

	mustRun(t, twoStaticMembers(Change{}), counting)

	if calls != 2 {
		t.Errorf("calls of Assign = %d, want 1 for each of the 2 steps", calls)
	}
}
