package strategy

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// The type "able" is a test assignor that implements every optional interface
// and records the calls.
type able struct {
	answers
	calls *[]string
	err   error
}

func (a able) Protocol() Protocol { return ProtocolCooperative }
func (a able) UserData(topics []string) ([]byte, error) {
	return []byte(topics[0]), a.err
}
func (a able) OnAssignment(r Received)           { *a.calls = append(*a.calls, "assigned "+r.Member) }
func (a able) Unit(*Group, *Topic, int32) string { return "unit" }
func (a able) Signals() []string                 { return []string{SignalRate, SignalLag, SignalRate} }
func (a able) Explain(_ context.Context, _ *Group, _ *Assignment, of TopicPartition) (Explanation, error) {
	return Explanation{Topic: of.Topic, Assignor: "able"}, a.err
}
func (a able) Constraints(context.Context, *Table) (Constraints, error) {
	return Constraints{Limit: func(int) int { return 1 }}, nil
}
func (a able) Balance(context.Context, *Table) (Balance, error) {
	return Balance{Assignor: a.Name(), Of: "heat"}, nil
}
func (a able) Close() error { *a.calls = append(*a.calls, "closed"); return a.err }

// plainWrapper is a Wrapper without optional interfaces.
type plainWrapper struct{ inner Assignor }

func (w plainWrapper) Name() string     { return w.inner.Name() }
func (w plainWrapper) Unwrap() Assignor { return w.inner }
func (w plainWrapper) Assign(ctx context.Context, g *Group) (Assignment, error) {
	return w.inner.Assign(ctx, g)
}

// An assignor's optional interfaces are still found after it is wrapped,
// whichever wrapper is used.
func TestOptionalInterfacesBehindWrappers(t *testing.T) {
	for name, wrap := range map[string]func(Assignor) Assignor{
		"none":        func(a Assignor) Assignor { return a },
		"wrapper":     func(a Assignor) Assignor { return plainWrapper{a} },
		"cooperative": Cooperative,
		"fallback":    func(a Assignor) Assignor { return Fallback(a) },
		"all":         func(a Assignor) Assignor { return plainWrapper{Fallback(Cooperative(plainWrapper{a}))} },
	} {
		t.Run(name, func(t *testing.T) {
			var calls []string
			a := wrap(able{calls: &calls})
			if ProtocolOf(a) != ProtocolCooperative {
				t.Error("protocol is hidden")
			}
			if data, err := UserDataFor(a, []string{"t"}); string(data) != "t" || err != nil {
				t.Error("user data is hidden", data, err)
			}
			Notify(a, Received{Member: "m"})
			if err := Close(a); err != nil {
				t.Error(err)
			}
			if !slices.Equal(calls, []string{"assigned m", "closed"}) {
				t.Errorf("called %v", calls)
			}
			if _, ok := As[UnitProvider](a); !ok {
				t.Error("the provider of units is hidden")
			}
			g := &Group{Topics: []Topic{{Name: "t", Partitions: 1}}}
			if e, err := Explain(context.Background(), a, g, &Assignment{}, TopicPartition{Topic: "t"}); err != nil || e.Assignor != "able" {
				t.Errorf("explained by %q: %v", e.Assignor, err)
			}
			table, _ := Tabulate(&Group{Members: []Member{{ID: "m"}}})
			m, err := table.MeasureFor(t.Context(), a, nil)
			if err != nil || !m.Policy.Constrained || m.Policy.Balances != "heat" {
				t.Errorf("the constraints or the balance are hidden: %+v, %v", m, err)
			}
			if names := SignalsOf(a); !slices.Equal(names, []string{SignalLag, SignalRate}) {
				t.Errorf("signals %q", names)
			}
		})
	}
}

// Every optional interface must be documented on [Assignor], looked up with
// [As], and implemented by the test assignor [able].
func TestOptionalInterfacesListed(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var source []byte
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source = append(source, data...)
	}
	optional := regexp.MustCompile(`(?s)// (\w+) is an optional interface for an \[Assignor\][^{]*\{.*?\n\t(\w+)\(`).
		FindAllSubmatch(source, -1)
	if len(optional) == 0 {
		t.Fatal("there is none")
	}
	for _, o := range optional {
		name, method := string(o[1]), string(o[2])
		lookup := "[" + name + "]("
		if name == "Constrainer" {
			lookup = "func ConstrainerOf("
		}
		for _, want := range []string{"//   - [" + name + "], ", lookup, "func (a able) " + method + "("} {
			if !bytes.Contains(source, []byte(want)) {
				t.Errorf("%s: there is no %q", name, want)
			}
		}
	}
}

func (a able) Inputs() []string { return []string{InputRacks} }

func TestInputsOfFallbacks(t *testing.T) {
	if names := InputsOf(Cooperative(Fallback(answers{}, able{}, able{}))); !slices.Equal(names, []string{InputRacks}) {
		t.Errorf("got %q", names)
	}
}

func TestOptionalInterfacesAbsent(t *testing.T) {
	a := plainWrapper{answers{}}
	if data, err := UserDataFor(a, nil); data != nil || err != nil {
		t.Error(data, err)
	}
	Notify(a, Received{})
	if names := SignalsOf(Fallback(Cooperative(Fallback(a, able{})), a)); !slices.Equal(names, []string{SignalLag, SignalRate}) {
		t.Errorf("signals of one that is asked by one of those that are asked: %q", names)
	}
	if names := SignalsOf(Fallback(a, able{})); !slices.Equal(names, []string{SignalLag, SignalRate}) || len(SignalsOf(a)) > 0 {
		t.Errorf("signals of one that is asked later: %q; of one that looks at none: %q", names, SignalsOf(a))
	}
	if _, ok := As[UnitProvider](a); ok {
		t.Error("units from nowhere")
	}
	if err := Close(a); err != nil {
		t.Error(err)
	}
	if _, ok := As[Notifier](nil); ok {
		t.Error("found in nothing")
	}
}

// The type "own" is an assignor whose Unwrap method returns the assignor
// itself.
type own struct{ answers }

func (o own) Unwrap() Assignor { return o }

func TestChainThatBitesItsTail(t *testing.T) {
	if _, ok := As[Notifier](own{}); ok || ProtocolOf(own{}) != ProtocolEager || Close(own{}) != nil {
		t.Error("found what is not there")
	}
}

func TestCloseReachesEverything(t *testing.T) {
	var calls []string
	first, then := able{calls: &calls, err: errBroken}, able{calls: &calls}
	if err := Close(Fallback(first, then, plainWrapper{then})); !errors.Is(err, errBroken) {
		t.Error(err)
	}
	if len(calls) != 3 {
		t.Errorf("closed %d of 3", len(calls))
	}
	if err := Close(Fallback(then, first)); !errors.Is(err, errBroken) {
		t.Errorf("the error of one that is asked later is lost: %v", err)
	}
}
