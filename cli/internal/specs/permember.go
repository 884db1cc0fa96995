package specs

import (
	"reflect"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

// parseForPreview is like parseAny, but gives each simulated member its own
// instance of an assignor that has hooks.
func parseForPreview(spec string) (strategy.Assignor, error) {
	a, err := parseAny(spec)
	if err != nil || len(describe.Hooks(a)) == 0 {
		return a, err
	}
	p := &preview.PerMember{Assignor: a}
	if describe.PluginOf(a) != nil {
		return p, nil // all instances of a plugin would share its process
	}
	if separate(a, spec) {
		p.New = func(*strategy.Member) (strategy.Assignor, error) { return parseAny(spec) }
	}
	return p, nil
}

// separate reports whether parsing spec again gives an OnAssignment hook other
// than a's. A definition may return the same assignor each time.
func separate(a strategy.Assignor, spec string) bool {
	b, err := parseAny(spec)
	if err != nil {
		return true // the simulation reports the error
	}
	first, listens := strategy.As[strategy.Notifier](a)
	second, _ := strategy.As[strategy.Notifier](b)
	if listens && reflect.ValueOf(first).Comparable() && first == second {
		return false
	}
	_ = strategy.Close(b) // it was never used
	return true
}
