package consumer

import (
	"context"
	"maps"
	"slices"
)

// see looks at all that matters: the topics that are subscribed to by name, those of the last plan, and those of the pattern. With a pattern
// all topics are asked for, but only what matters is kept. A list leaves out what there is not and what the user may not see alike: so what
// is missed in it is asked for by name, of another broker if there are several.
func (t *topics) see(ctx context.Context) (sight, error) {
	pattern, names := t.lookFor()
	if pattern == nil {
		return t.ask(ctx, names)
	}
	s, err := t.list(ctx, func(name string, internal bool) bool {
		_, known := slices.BinarySearch(names, name)
		return known || pattern.picks(name, internal)
	})
	if err != nil {
		return s, err
	}
	var rest []string
	for _, n := range names {
		if _, ok := s.found[n]; !ok && s.odd[n] == nil {
			rest = append(rest, n)
		}
	}
	s.names = sortedNames(slices.AppendSeq(slices.Clone(names), maps.Keys(s.found)))
	if len(rest) == 0 {
		return s, nil
	}
	if t.missed(rest) {
		t.lookup.rotate()
	}
	byName, err := t.ask(ctx, rest)
	if err != nil {
		t.driver.log.Warn("topics that the list of all lacks could not be looked at", "topics", len(rest), "error", err)
		for _, n := range rest {
			s.odd[n] = err
		}
		return s, nil
	}
	maps.Copy(s.found, byName.found)
	maps.Copy(s.odd, byName.odd)
	s.refused, s.sole = byName.refused, byName.sole
	return s, nil
}

// list asks brokers for all topics until one answers, and keeps those that keep says.
func (t *topics) list(ctx context.Context, keep func(name string, internal bool) bool) (sight, error) {
	return t.askUntil(ctx, nil, keep)
}

// ask asks brokers for topics until one answers. Those that do not exist are neither found nor refused.
func (t *topics) ask(ctx context.Context, names []string) (sight, error) {
	if len(names) == 0 {
		return sight{found: map[string]topic{}}, nil // no names are all of them to brokers
	}
	return t.askUntil(ctx, names, nil)
}

func (t *topics) askUntil(ctx context.Context, names []string, keep func(name string, internal bool) bool) (sight, error) {
	s, err := t.lookup.ask(ctx, names, keep)
	if err == nil {
		t.mu.Lock()
		t.nodes = s.nodes
		t.mu.Unlock()
	}
	return s, err
}
