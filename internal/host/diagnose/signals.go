package diagnose

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// UndeclaredPrefix marks an undeclared signal in a list of missing inputs.
const UndeclaredPrefix = "undeclared " + signalPrefix

// DeclareAdvice says how an assignor gets a signal that it has not declared.
const DeclareAdvice = "declare signals with strategy.WithSignals, in Python with signals(), " +
	"and in rules by literal names"

// OtherSignals returns the sorted names of g's signals that are not declared.
// The members' uptime counts as a signal.
func OtherSignals(g *strategy.Group, declared []string) []string {
	found := map[string]bool{}
	for i := range g.Topics {
		for name := range g.Topics[i].Signals {
			found[name] = true
		}
	}

	// A member whose signals are all among those of the last one that was
	// listed adds nothing. Most are such, and lookups cost less than iterating
	// over a map.
	var last []string
	uptime := false
	for i := range g.Members {
		member := &g.Members[i]
		uptime = uptime || member.Uptime > 0
		if hasOnly(member.Signals, last) {
			continue
		}
		last = last[:0]
		for name := range member.Signals {
			found[name] = true
			last = append(last, name)
		}
	}
	if uptime {
		found[strategy.SignalUptime] = true
	}

	for _, name := range declared {
		delete(found, name)
	}
	return slices.Sorted(maps.Keys(found))
}

// WithoutSignals returns g without the named signals, which may include uptime.
// It does not change g, but shares memory with it.
func WithoutSignals(g *strategy.Group, names ...string) *strategy.Group {
	if len(names) == 0 {
		return g
	}

	names = slices.Compact(slices.Sorted(slices.Values(names))) // withoutKeys needs distinct names
	rest := *g
	rest.Topics, rest.Members = slices.Clone(g.Topics), slices.Clone(g.Members)
	for i := range rest.Topics {
		rest.Topics[i].Signals = withoutKeys(rest.Topics[i].Signals, names)
	}
	for i := range rest.Members {
		rest.Members[i].Signals = withoutKeys(rest.Members[i].Signals, names)
		if slices.Contains(names, strategy.SignalUptime) {
			rest.Members[i].Uptime = 0
		}
	}
	return &rest
}

// hasOnly reports whether all keys of m are among keys, which must be distinct.
func hasOnly[V any](m map[string]V, keys []string) bool {
	others := len(m)
	for i := 0; i < len(keys) && others > 0; i++ {
		if _, ok := m[keys[i]]; ok {
			others--
		}
	}
	return others == 0
}

// withoutKeys returns a copy of m without the distinct keys, or nil if that is
// empty.
func withoutKeys[V any](m map[string]V, keys []string) map[string]V {
	if hasOnly(m, keys) {
		return nil
	}

	m = maps.Clone(m)
	for _, key := range keys {
		delete(m, key)
	}
	return m
}
