package diagnose

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// repeats is how often a difference must recur. Some assignors, such as
// Sarama's sticky, break ties at random.
const repeats = 8

// A Probe runs an assignor to find out which inputs change its result. Reads of
// a group cannot be observed in any other way.
type Probe func(*strategy.Group) (strategy.Assignment, error)

// Undeclared returns the signals of g that change the result, but are not
// declared. A live leader measures only declared signals, so it would assign
// differently.
func (p Probe) Undeclared(g *strategy.Group, declared []string) []string {
	others := OtherSignals(g, declared)
	live := WithoutSignals(g, others...)
	if len(others) == 0 || !p.Differs(g, live) {
		return nil
	}

	// Drop each signal without which the result stays the same. It stays dropped,
	// so of two signals that can replace each other, one is still named.
	var needed []string
	want := p.owners(g)
	for _, name := range others {
		if rest := WithoutSignals(g, name); slices.Equal(p.owners(rest), want) {
			g = rest
		} else {
			needed = append(needed, name)
		}
	}
	return needed
}

// Differs reports whether two versions of a group reliably get different
// results.
func (p Probe) Differs(a, b *strategy.Group) bool { return p.DiffersFromAny(a, b) }

// DiffersFromAny reports whether a variant of g reliably gets another result
// than g. Only the first variant that differs is run again. If that difference
// does not recur, the assignor depends on chance, and the others would prove
// nothing either.
func (p Probe) DiffersFromAny(g *strategy.Group, variants ...*strategy.Group) bool {
	want := p.owners(g)
	for _, variant := range variants {
		got := p.owners(variant)
		if !slices.Equal(got, want) {
			return p.recurs(g, variant, want, got)
		}
	}
	return false
}

// recurs reports whether two groups repeatedly get the given owners.
func (p Probe) recurs(a, b *strategy.Group, ofA, ofB []int32) bool {
	for range repeats {
		if !slices.Equal(p.owners(b), ofB) || !slices.Equal(p.owners(a), ofA) {
			return false
		}
	}
	return true
}

// owners returns each partition's owner, or nil if the assignor fails.
func (p Probe) owners(g *strategy.Group) []int32 {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return nil
	}
	a, err := p(t.Group)
	if err != nil {
		return nil
	}
	return t.Owners(&a)
}
