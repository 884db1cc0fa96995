package host_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// released is an assignor whose policy has a version.
type released struct{ roundrobin.Assignor }

func (released) PolicyVersion() (string, time.Time, error) { return "v1", time.Time{}, nil }

func TestSubscriptionHasThePolicyVersion(t *testing.T) {
	h, _ := newHost(released{}, quiet)
	h.Member.Attach(host.Client{})
	h.Member.WatchPolicies(t.Context())
	u, _, err := protocol.DecodeUserData(h.JoinData(host.Joining{}))
	if err != nil || u.Policy != "v1" {
		t.Errorf("Policy = %q, %v, want v1", u.Policy, err)
	}
}

// A slowSupplier takes a minute for its user data, and records its hooks' calls.
type slowSupplier struct {
	roundrobin.Assignor
	calls chan string
}

func (s slowSupplier) OnAssignment(strategy.Received) { s.calls <- "OnAssignment" }

func (s slowSupplier) UserData([]string) ([]byte, error) {
	s.calls <- "UserData"
	time.Sleep(time.Minute)
	return nil, nil
}

func TestSlowUserDataCostsNoAssignment(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		a := slowSupplier{calls: make(chan string, 10)}
		h, _ := newHost(a, quiet)

		began := time.Now()
		for generation := range int32(2) {
			h.JoinData(host.Joining{})
			h.OnAssignment(generation, nil, nil)
		}
		if took := time.Since(began); took != host.DefaultTimeout {
			t.Errorf("got a wait of %v, want %v", took, host.DefaultTimeout)
		}

		time.Sleep(time.Hour)
		var got []string
		for len(a.calls) > 0 {
			got = append(got, <-a.calls)
		}
		if want := []string{"UserData", "OnAssignment", "OnAssignment"}; !slices.Equal(got, want) {
			t.Errorf("got the calls %q, want %q", got, want)
		}
	})
}

// A member offers two assignors while its group changes from one to the other.
func TestSlowHookDelaysNoOtherAssignor(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		options := quiet
		options.UserData = []byte("data")
		m, _ := host.NewBlocking(options, slowSupplier{calls: make(chan string, 10)}, sticky.Assignor{Wire: "other"})

		m.Hosts[0].JoinData(host.Joining{})
		sent, _, err := protocol.DecodeUserData(m.Hosts[1].JoinData(host.Joining{}))

		if string(sent.Assignor) != "data" {
			t.Errorf("the other assignor's join has %q, %v, want its data", sent.Assignor, err)
		}
		time.Sleep(time.Hour) // lets the slow hook end
	})
}

// An erraticSupplier has hooks that take a random time, and often fail.
type erraticSupplier struct {
	roundrobin.Assignor
	random *rand.Rand // needs no lock, as hooks never overlap
	calls  int

	mu     sync.Mutex
	latest string // the last valid data
}

func (s *erraticSupplier) delay() {
	limits := []time.Duration{0, host.DefaultTimeout, 3 * host.DefaultTimeout, time.Minute}
	limit := limits[s.random.IntN(len(limits))]
	time.Sleep(time.Duration(s.random.Int64N(int64(limit) + 1)))
}

func (s *erraticSupplier) OnAssignment(strategy.Received) { s.delay() }

func (s *erraticSupplier) UserData([]string) ([]byte, error) {
	s.delay()
	s.calls++
	data := []byte(strconv.Itoa(s.calls))
	switch s.random.IntN(8) {
	case 0:
		return data, errors.New("no data")
	case 1:
		panic("no data")
	case 2:
		return make([]byte, protocol.MaxUserData), nil
	case 3:
		data = nil // on purpose
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = string(data)
	return data, nil
}

func TestJoinHasTheLatestUserData(t *testing.T) {
	for seed := range uint64(tune.Cases(400)) {
		tune.Bubble(t, func(t *testing.T) {
			supplier := &erraticSupplier{random: rand.New(rand.NewPCG(seed, 0))}
			var assignor strategy.Assignor = supplier
			if seed%2 == 0 {
				assignor = strategy.Cooperative(supplier)
			}
			h, _ := newHost(assignor, quiet)

			for generation := range int32(10) {
				sent, _, _ := protocol.DecodeUserData(h.JoinData(host.Joining{}))
				supplier.mu.Lock()
				if string(sent.Assignor) != supplier.latest {
					t.Errorf("seed %d: join %d has %q, want %q", seed, generation, sent.Assignor, supplier.latest)
				}
				supplier.mu.Unlock()

				h.OnAssignment(generation, nil, nil)
				time.Sleep(time.Duration(generation) * time.Second)
			}
			time.Sleep(time.Hour) // lets the queued hooks end
		})
	}
}
