package host_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/testkit/assignortest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

type assignFunc func(*strategy.Group) strategy.Assignment

func (assignFunc) Name() string      { return "f" }
func (assignFunc) Signals() []string { return []string{strategy.SignalLag} }

func (f assignFunc) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return f(g), nil
}

func TestResult(t *testing.T) {
	panics := assignFunc(func(*strategy.Group) strategy.Assignment { panic("no") })
	nothing := assignFunc(func(*strategy.Group) (a strategy.Assignment) {
		a.Members = map[string][]strategy.TopicPartitions{"a": nil, "b": nil}
		a.UserData = map[string][]byte{"a": []byte("x"), "b": make([]byte, protocol.MaxUserData)}
		for p := range int32(7) {
			a.Unassigned = append(a.Unassigned,
				strategy.Unassigned{Topic: "t", Partition: p, Reason: strategy.ReasonIneligible})
		}
		return a
	})
	h, err := newHost(strategy.Fallback(panics, nothing),
		host.Options{Rack: "r", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	sent := h.JoinData(host.Joining{})
	join := h.Decode([]protocol.JoinMember{member("a", sent, "t"), member("b", sent, "t")})
	r, err := h.Lead(t.Context(), request(join, strategy.Topic{Name: "t", Partitions: 7}))
	if err != nil {
		t.Fatal(err)
	}
	want := "assignor f failed (panic: " + r.Failures[0].Err.Error() + "), so f was tried; " +
		"the assignor reads inputs that are missing here: signal lag; " +
		"partitions without an owner (7 ineligible): t-0, t-1, t-2, t-3, t-4 and 2 more"
	if got := h.Warning(r); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	data, err := h.EncodeUserData(r)
	toB, _, _ := protocol.DecodeUserData(data["b"])
	if err != nil || !bytes.HasSuffix(data["a"], []byte("x")) || toB.Assignor != nil {
		t.Errorf("UserData() = %q, %v, want the assignor's data for a only", data, err)
	}
}

func TestSetRacks(t *testing.T) {
	racks := map[int32]string{1: "b", 2: "a", 3: "b"}
	got := strategy.Topic{Partitions: 2}
	host.SetRacks(&got, 0, -1, []int32{4}, racks)
	host.SetRacks(&got, 1, 3, []int32{1, 2, 3, 4}, racks)
	host.SetRacks(&got, 2, 1, []int32{1}, racks)
	want := strategy.Topic{Partitions: 2, Racks: [][]string{nil, {"a", "b"}}, LeaderRacks: []string{"", "b"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStickyHasNoRoom(t *testing.T) {
	if _, err := newHost(sticky.Assignor{}, host.Options{Capacity: 2}); !errors.Is(err, host.ErrSticky) {
		t.Errorf("got %v, want ErrSticky", err)
	}
}

// defaulting has a default for a label.
type defaulting struct {
	sticky.Assignor
	name string
}

func (d defaulting) Name() string   { return d.name }
func (defaulting) Inputs() []string { return []string{strategy.InputOptional + "member.labels.tier"} }

func TestOptionalLabelIsMissingOnlyWhereNoMemberCanSendIt(t *testing.T) {
	for name, want := range map[string]string{"other": "", protocol.StickyName: "member.labels.tier"} {
		h, err := newHost(defaulting{name: name}, host.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		join := h.Decode([]protocol.JoinMember{member("a", h.JoinData(host.Joining{}), "t")})

		r, err := h.Lead(t.Context(), request(join, strategy.Topic{Name: "t", Partitions: 1}))
		if err != nil {
			t.Fatal(err)
		}

		if got := strings.Join(r.Missing, " "); got != want {
			t.Errorf("Missing under the name %s = %q, want %q", name, got, want)
		}
	}
}

// brokenPlugin has constraints, and cannot start.
type brokenPlugin struct{ sticky.Assignor }

var errStart = errors.New("exit status 1")

func (brokenPlugin) HostTraits() call.Traits {
	return (&assignortest.Plugin{OnStart: func(context.Context) error { return errStart }}).Traits()
}

func (brokenPlugin) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, errStart
}

func TestBrokenPluginIsLoggedBeforeItLeads(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var log strings.Builder
		h, err := newHost(brokenPlugin{}, host.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		h.Member.StartPlugins(t.Context())
		synctest.Wait()
		for _, want := range []string{errStart.Error(), "no partition gets a new owner"} {
			if !strings.Contains(log.String(), want) {
				t.Errorf("the log is %q, want %q in it", &log, want)
			}
		}
	})
}

func TestPluginIsAProblemWhileItStartsOrStalls(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		problems := make(chan error, 10)
		options := quiet
		options.OnPluginProblem = func(_ string, err error) { problems <- err }
		h, _ := newHost(brokenPlugin{}, options)
		ctx, cancel := context.WithCancel(t.Context())

		h.Member.StartPlugins(ctx)
		first, second := <-problems, <-problems
		cancel()

		if last := <-problems; !errors.Is(first, host.ErrStarting) || !errors.Is(second, errStart) || last != nil {
			t.Errorf("got %v, %v and %v, want ErrStarting, the start's error and nil", first, second, last)
		}
	})
}
