package diagnose

import (
	"cmp"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/assignkit/assignkit/internal/memberid"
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

// An assignor that hashes member ids may pick the same member in every variant
// by chance. Restarts makes enough variants to keep that chance to one in
// missOdds.
const missOdds = 256

// Restarts returns variants of g in which the static members have new ids, as
// Kafka gives them at each restart.
func Restarts(g *strategy.Group) []*strategy.Group {
	var variants []*strategy.Group
	for odds := 1; odds < missOdds; odds *= max(len(g.Members), 2) {
		variants = append(variants, withNewIDs(g, len(variants)))
	}
	return variants
}

// withNewIDs returns g with the ids that a broker could give its static
// members. The ids keep their order, so that an assignor that only sorts by
// them is not blamed. Real ones begin with the instance id, and so nearly
// always keep their order too.
func withNewIDs(g *strategy.Group, seed int) *strategy.Group {
	renewed := renew(g, seed, func(m *strategy.Member) string { return m.InstanceID + "-" })
	if slices.Equal(orderOfIDs(renewed), orderOfIDs(g)) {
		return renewed
	}

	// g's ids sort otherwise than its instance ids, so they become the prefix.
	// The space sorts before every other printable character, which keeps their
	// order.
	return renew(g, seed, func(m *strategy.Member) string { return m.ID + " " })
}

// renew returns a copy of g in which each static member's id is a prefix and a
// UUID, as a broker forms it. The UUID depends only on the seed and the
// instance id, so that a probe is repeatable.
func renew(g *strategy.Group, seed int, prefix func(*strategy.Member) string) *strategy.Group {
	renewed := *g
	renewed.Members = slices.Clone(g.Members)
	for i := range renewed.Members {
		member := &renewed.Members[i]
		if member.InstanceID == "" {
			continue
		}

		random := rand.New(rand.NewPCG(uint64(seed), uint64(crc32.ChecksumIEEE([]byte(member.InstanceID)))))
		id := prefix(member) + memberid.DrawUUID(random)
		if member.ID == g.Leader {
			renewed.Leader = id
		}
		member.ID = id
	}
	return &renewed
}

// orderOfIDs returns the indexes of the members, sorted by member id.
func orderOfIDs(g *strategy.Group) []int {
	order := make([]int, len(g.Members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(g.Members[a].ID, g.Members[b].ID) })
	return order
}
