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
	"time"
)

// allOptional is an assignor that implements every optional interface. It
// records the calls of OnAssignment and Close.
type allOptional struct {
	fixed
	calls *[]string
	err   error
}

func (a allOptional) Protocol() Protocol                       { return ProtocolCooperative }
func (a allOptional) UserData(topics []string) ([]byte, error) { return []byte(topics[0]), a.err }
func (a allOptional) Unit(*Group, *Topic, int32) string        { return "unit" }
func (a allOptional) Inputs() []string                         { return []string{InputRacks} }

// Signals is unsorted and has a duplicate, which SignalsOf must put right.
func (a allOptional) Signals() []string { return []string{SignalRate, SignalLag, SignalRate} }

func (a allOptional) OnAssignment(r Received) { *a.calls = append(*a.calls, "assigned "+r.Member) }

func (a allOptional) Explain(_ context.Context, _ *Group, _ *Assignment, of TopicPartition) (Explanation, error) {
	return Explanation{Topic: of.Topic, Assignor: "all-optional"}, a.err
}

func (a allOptional) Constraints(context.Context, *Table) (Constraints, error) {
	return Constraints{Limit: func(int) int { return 1 }}, nil
}

func (a allOptional) Balance(context.Context, *Table) (Balance, error) {
	return Balance{Assignor: a.Name(), Of: "heat"}, nil
}

func (a allOptional) PolicyVersion() (string, time.Time, error) { return "1", time.Time{}, a.err }

func (a allOptional) Close() error {
	*a.calls = append(*a.calls, "closed")
	return a.err
}

// plainWrapper is a Wrapper without optional interfaces.
type plainWrapper struct{ Assignor }

func (w plainWrapper) Unwrap() Assignor { return w.Assignor }

func TestOptionalInterfacesAreFoundBehindWrappers(t *testing.T) {
	wrappers := map[string]func(Assignor) Assignor{
		"none":        func(a Assignor) Assignor { return a },
		"wrapper":     func(a Assignor) Assignor { return plainWrapper{a} },
		"cooperative": Cooperative,
		"fallback":    func(a Assignor) Assignor { return Fallback(a) },
		"all":         func(a Assignor) Assignor { return plainWrapper{Fallback(Cooperative(plainWrapper{a}))} },
	}

	for name, wrap := range wrappers {
		t.Run(name, func(t *testing.T) {
			var calls []string
			a := wrap(allOptional{calls: &calls})

			if got := ProtocolOf(a); got != ProtocolCooperative {
				t.Errorf("ProtocolOf = %s, want cooperative", got)
			}
			if _, ok := As[UserDataProvider](a); !ok {
				t.Error("As[UserDataProvider] = false, want true")
			}
			if _, ok := As[UnitProvider](a); !ok {
				t.Error("As[UnitProvider] = false, want true")
			}
			if got, want := SignalsOf(a), []string{SignalLag, SignalRate}; !slices.Equal(got, want) {
				t.Errorf("SignalsOf = %q, want %q", got, want)
			}

			e, err := Explain(t.Context(), a, oneTopic(1), &Assignment{}, TopicPartition{Topic: "t"})
			if err != nil || e.Assignor != "all-optional" {
				t.Errorf("Explain = %+v, %v, want the explanation of all-optional", e, err)
			}

			table := mustTabulate(t, &Group{Members: []Member{{ID: "m"}}})
			m, err := table.MeasureFor(t.Context(), a, nil)
			if err != nil || !m.Policy.Constrained || m.Policy.Balances != "heat" {
				t.Errorf("MeasureFor = %+v, %v, want a constrained policy that balances heat", m.Policy, err)
			}

			notifier, _ := As[Notifier](a)
			notifier.OnAssignment(Received{Member: "m"})
			if err := Close(a); err != nil {
				t.Errorf("Close = %v, want no error", err)
			}
			if want := []string{"assigned m", "closed"}; !slices.Equal(calls, want) {
				t.Errorf("calls after OnAssignment and Close = %q, want %q", calls, want)
			}
		})
	}
}

// Every optional interface must be documented on [Assignor], looked up with
// [As], and implemented by [allOptional].
func TestOptionalInterfacesAreListed(t *testing.T) {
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

	declaration := regexp.MustCompile(`(?s)// (\w+) is an optional interface for an \[Assignor\][^{]*\{.*?\n\t(\w+)\(`)
	matches := declaration.FindAllSubmatch(source, -1)
	if len(matches) == 0 {
		t.Fatal("the source declares no optional interface, want some")
	}

	for _, match := range matches {
		name, method := string(match[1]), string(match[2])
		lookup := "[" + name + "]("
		switch name {
		case "Constrainer":
			lookup = "func ConstrainerOf("
		case "Versioned": // hosts ask every layer, not only the first
			lookup = ""
		}

		for _, want := range []string{"//   - [" + name + "], ", lookup, "func (a allOptional) " + method + "("} {
			if !bytes.Contains(source, []byte(want)) {
				t.Errorf("%s is not fully listed, want %q in the source", name, want)
			}
		}
	}
}

func TestInputsOfIncludesFallbacks(t *testing.T) {
	a := Cooperative(Fallback(fixed{}, allOptional{}, allOptional{}))

	if got, want := InputsOf(a), []string{InputRacks}; !slices.Equal(got, want) {
		t.Errorf("InputsOf = %q, want %q", got, want)
	}
}

func TestSignalsOfIncludesFallbacks(t *testing.T) {
	plain := plainWrapper{fixed{}}
	want := []string{SignalLag, SignalRate}

	for name, a := range map[string]Assignor{
		"a fallback":                       Fallback(plain, allOptional{}),
		"a fallback of the first assignor": Fallback(Cooperative(Fallback(plain, allOptional{})), plain),
	} {
		if got := SignalsOf(a); !slices.Equal(got, want) {
			t.Errorf("%s: SignalsOf = %q, want %q", name, got, want)
		}
	}
}

func TestAbsentOptionalInterfacesHaveDefaults(t *testing.T) {
	a := plainWrapper{fixed{}}

	if got := SignalsOf(a); len(got) > 0 {
		t.Errorf("SignalsOf = %q, want none", got)
	}
	if _, ok := As[UnitProvider](a); ok {
		t.Error("As[UnitProvider] = true, want false")
	}
	if err := Close(a); err != nil {
		t.Errorf("Close = %v, want no error", err)
	}
	if _, ok := As[Notifier](nil); ok {
		t.Error("As[Notifier](nil) = true, want false")
	}
}

// selfWrapper is an assignor whose Unwrap method returns the assignor itself.
type selfWrapper struct{ fixed }

func (w selfWrapper) Unwrap() Assignor { return w }

func TestCycleOfWrappersDoesNotHang(t *testing.T) {
	if _, ok := As[Notifier](selfWrapper{}); ok {
		t.Error("As[Notifier] = true, want false")
	}
	if got := ProtocolOf(selfWrapper{}); got != ProtocolEager {
		t.Errorf("ProtocolOf = %s, want eager", got)
	}
	if err := Close(selfWrapper{}); err != nil {
		t.Errorf("Close = %v, want no error", err)
	}
}

func TestCloseReachesEveryFallback(t *testing.T) {
	var calls []string
	failing := allOptional{calls: &calls, err: errBroken}
	working := allOptional{calls: &calls}

	err := Close(Fallback(failing, working, plainWrapper{working}))
	if !errors.Is(err, errBroken) {
		t.Errorf("Close = %v, want the first assignor's error, %v", err, errBroken)
	}
	if len(calls) != 3 {
		t.Errorf("Close closed %d assignors, want 3", len(calls))
	}

	err = Close(Fallback(working, failing))
	if !errors.Is(err, errBroken) {
		t.Errorf("Close = %v, want the fallback's error, %v", err, errBroken)
	}
}
