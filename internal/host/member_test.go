package host_test

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// newHost returns the host of a member with one assignor.
func newHost(a strategy.Assignor, o host.Options) (*host.Host, error) {
	m, err := host.NewBlocking(o, a)
	if err != nil {
		return nil, err
	}
	return m.Hosts[0], nil
}

func member(id string, userData []byte, topics ...string) protocol.JoinMember {
	s := &protocol.Subscription{Topics: topics, UserData: userData, Generation: strategy.NoGeneration}
	return protocol.JoinMember{ID: id, Decoded: s}
}

func request(join *protocol.Join, topics ...strategy.Topic) host.Request {
	return host.Request{Join: join, Group: join.Group("g", 0, "", topics)}
}

// assign runs one rebalance with the first host as leader. No subscription
// lists owned partitions.
func assign(t *testing.T, hosts ...*host.Host) *host.Result {
	var members []protocol.JoinMember
	for i, h := range hosts {
		members = append(members, member(strconv.Itoa(i), h.JoinData(host.Joining{}), "t"))
	}
	r, err := hosts[0].Lead(t.Context(), request(hosts[0].Decode(members), strategy.Topic{Name: "t", Partitions: 16}))
	if err != nil {
		t.Fatal(err)
	}
	hosts[0].Member.Assigned(hosts[0], r)
	return r
}

var quiet = host.Options{Logger: slog.New(slog.DiscardHandler), Eager: true}

// Three members have 16 partitions. A sticky assignor must give the newcomer
// four and move no other, although eager members own nothing when they join.
func TestFourthEagerMemberMovesFour(t *testing.T) {
	had := [][]int32{nil, {0, 5, 6, 7, 11, 15}, {1, 2, 8, 12, 14}, {3, 4, 9, 10, 13}}
	var hosts []*host.Host
	for _, partitions := range had {
		h, _ := newHost(strategy.Cooperative(sticky.Assignor{}), quiet)
		h.OnAssignment(1, map[string][]int32{"t": partitions}, nil)
		hosts = append(hosts, h)
	}
	a := assign(t, hosts...).Assignment
	for i := range had {
		got := a.Members[strconv.Itoa(i)][0].Partitions
		gained := slices.ContainsFunc(got, func(p int32) bool { return !slices.Contains(had[i], p) })
		if len(got) != 4 || gained != (i == 0) {
			t.Errorf("the member that had %v got %v, want four, and new ones only if it had none", had[i], got)
		}
	}
}

func TestMissingInputsAreNamedOnce(t *testing.T) {
	h, _ := newHost(sticky.Assignor{Locality: true}, quiet)
	first, second := h.Warning(assign(t, h)), h.Warning(assign(t, h))
	if !strings.HasSuffix(first, ": member.rack, partition.racks") || second != "" {
		t.Errorf("warned %q, then %q, want the two rack inputs, then nothing", first, second)
	}
}

func TestLeaderWarnsOfClassesWhoseSignalIsNotDeclared(t *testing.T) {
	active := sticky.ClassFunc(func(topic *strategy.Topic) []float64 { return topic.Signals[strategy.SignalActive] })
	h, _ := newHost(sticky.Assignor{Spread: active}, quiet)

	got := h.Warning(assign(t, h))

	if want := "until it is declared and measured"; !strings.Contains(got, want) {
		t.Errorf("Warning() = %q, want one with %q", got, want)
	}
}

func TestRetriesBackOffAndEnd(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var calls atomic.Int32
		broken := assignFunc(func(*strategy.Group) strategy.Assignment { calls.Add(1); panic("no") })
		h, _ := newHost(strategy.Cooperative(strategy.Fallback(broken, sticky.Assignor{})), quiet)
		h.Member.Attach(host.Client{Rebalance: func(int32, rejoin.Cause, string) {
			t.Error("got a rebalance, want none while the assignor fails")
		}})
		h.Member.WatchPolicies(t.Context())
		assign(t, h)
		time.Sleep(time.Minute)
		h.JoinData(host.Joining{}) // simulates the next join, which stops the retries
		time.Sleep(time.Hour)
		if calls.Load() != 5 {
			t.Errorf("%d calls, want those after 0, 2, 6, 14 and 30 s", calls.Load())
		}
	})
}

// The members that share a strategy in Sarama each report the same assignment.
func TestRepeatedAssignmentKeepsTheBackoff(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var calls atomic.Int32
		broken := assignFunc(func(*strategy.Group) strategy.Assignment { calls.Add(1); panic("no") })
		h, _ := newHost(broken, quiet)
		h.Member.Attach(host.Client{})
		h.Member.WatchPolicies(t.Context())

		h.Member.Assigned(h, assign(t, h))
		synctest.Sleep(3 * time.Second)

		if calls.Load() != 2 {
			t.Errorf("%d calls, want those after 0 and 2 s", calls.Load())
		}
	})
}

// A member must not ask the coordinator for each assignor that it merely offers.
func TestOnlyTheChosenAssignorsEditIsJudged(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		chosen, other := openRules(t, "chosen"), openRules(t, "other")
		m, _ := host.NewBlocking(quiet, other, chosen)
		described := make(chan string, 100)
		m.Attach(host.Client{Describe: func(_ context.Context, h *host.Host) (*edit.Description, error) {
			described <- h.Name()
			return nil, edit.ErrNoGroup
		}})
		m.WatchPolicies(t.Context())

		chosen.edit("prefer: 1\n")
		other.edit("prefer: 1\n")
		for _, h := range slices.Backward(m.Hosts) {
			m.Assigned(h, nil)
			synctest.Sleep(time.Minute)

			if n := len(described); n != 1 || <-described != h.Name() {
				t.Fatalf("the group was described %d times, want once, for the assignor %s", n, h.Name())
			}
		}
	})
}

func TestFallbackKeepsItsOwnLogger(t *testing.T) {
	var own, members strings.Builder
	f := strategy.Fallback(brokenAssignor{func() {}})
	f.Logger = slog.New(slog.NewTextHandler(&own, nil))
	h, _ := newHost(f, host.Options{Logger: slog.New(slog.NewTextHandler(&members, nil))})

	assign(t, h)

	if !strings.Contains(own.String(), "error=no") || strings.Contains(members.String(), "error=no") {
		t.Errorf("the fallback logged %q and the member %q, want the failure in the first only", &own, &members)
	}
}

func TestRepeatedFailureOfAHookIsLoggedTenTimesAMinute(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var log strings.Builder
		h, _ := newHost(brokenAssignor{func() {}}, host.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})

		for generation := range int32(30) {
			h.OnAssignment(generation, nil, nil) // the hook panics without partitions
		}

		if n := strings.Count(log.String(), "notifying an assignor failed"); n != 10 {
			t.Errorf("the failure was logged %d times, want 10", n)
		}
	})
}

// A brokenAssignor fails in each of its methods but Name.
type brokenAssignor struct{ fail func() }

func (brokenAssignor) Name() string                        { return "broken" }
func (a brokenAssignor) Signals() []string                 { a.fail(); return nil }
func (a brokenAssignor) UserData([]string) ([]byte, error) { a.fail(); return nil, nil }

func (a brokenAssignor) OnAssignment(r strategy.Received) {
	r.Partitions[0].Partitions[0] = 9
	a.fail()
}

func (brokenAssignor) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errors.New("no")
}

func TestAssignorMethodsAreGuarded(t *testing.T) {
	for _, fail := range []func(){func() { panic("no") }, runtime.Goexit} {
		var log strings.Builder
		f := strategy.Fallback(brokenAssignor{fail})
		f.OnFailure = func(strategy.Failure) { fail() }
		h, err := newHost(f, host.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		h.OnAssignment(1, map[string][]int32{"t": {0}}, nil)
		data := h.JoinData(host.Joining{Topics: []string{"t"}})
		if u, _, _ := protocol.DecodeUserData(data); u.Previous.Partitions[0].Partitions[0] != 0 {
			t.Errorf("the assignor changed the previous partitions to %v, want partition 0", u.Previous)
		}
		join := subscribers(h, []string{"t"})
		r, err := h.Lead(t.Context(), request(join, strategy.Topic{Name: "t", Partitions: 1}))
		if err != nil || h.Warning(r) == "" {
			t.Fatalf("Assign returned %v, want no error, and a warning", err)
		}
		for _, operation := range []string{"notifying an assignor", "user data", "calling OnFailure", "inputs"} {
			if !strings.Contains(log.String(), operation+" failed") {
				t.Errorf("the failure of %s is not logged, want a message", operation)
			}
		}
	}
}
