package live

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/internal/connect"
)

// A Result is one group of [ReadAll], or the reason why it could not be read.
type Result struct {
	Name  string
	Group *Group
	Err   error
}

// ReadAll reads the named groups, or all consumer groups if names is empty, in
// a few requests per broker. Groups are read as they are, also during a
// rebalance. Results are sorted by name.
//
// A group that cannot be read has its error in its result; the returned error
// is about the cluster. Calls of progress do not overlap. When ctx ends, so does
// the use of the client, as for [Read].
func ReadAll(ctx context.Context, client *connect.Client, names []string, progress func(done, total int)) ([]Result, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	places, results, err := s.locate(names)
	if err != nil {
		return nil, err
	}
	total := len(results)
	for _, names := range places {
		total += len(names)
	}
	var mu sync.Mutex
	var work sync.WaitGroup
	for coordinator, names := range places {
		work.Go(func() {
			for batch := range slices.Chunk(names, atOnce) {
				read := s.readBatch(coordinator, batch)
				mu.Lock()
				results = append(results, read...)
				progress(len(results), total)
				mu.Unlock()
			}
		})
	}
	work.Wait()
	slices.SortFunc(results, func(a, b Result) int { return cmp.Compare(a.Name, b.Name) })
	var groups []*Group
	for _, r := range results {
		if r.Err == nil {
			groups = append(groups, r.Group)
		}
	}
	return results, cmp.Or(s.topics(groups), ctx.Err())
}

// locate finds the coordinators of the named groups, or of all consumer groups.
// Named groups that are missing or of another type come back as failed results.
func (s *session) locate(names []string) (places map[Broker][]string, failed []Result, err error) {
	brokers, err := s.listed()
	if err != nil {
		return nil, nil, err
	}
	coordinators, others := map[string]Broker{}, map[string]string{}
	for _, b := range brokers {
		for name := range b.resp.Groups {
			if kind := b.otherKind(name); kind != "" {
				others[name] = kind
			} else {
				coordinators[name] = b.broker
			}
		}
	}
	all := slices.Sorted(maps.Keys(coordinators))
	if len(names) == 0 {
		names = all
	}
	places = map[Broker][]string{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if b, ok := coordinators[name]; ok {
			places[b] = append(places[b], name)
			continue
		}
		// A list leaves out the groups that the user may not describe.
		err := s.explain(s.findCoordinator(name), describeGroup(name))
		if others[name] != "" {
			err = notConsumers(name, others[name])
		}
		failed = append(failed, Result{Name: name, Err: cmp.Or(err, noGroup(name, all))})
	}
	return places, failed, nil
}

// readBatch describes groups of one coordinator and fetches their offsets.
func (s *session) readBatch(coordinator Broker, names []string) []Result {
	results := s.describe(coordinator, names)
	var described []*Result
	for i := range results {
		switch r := &results[i]; {
		case r.Err != nil:
			r.Err = s.explain(r.Err, describeGroup(r.Name), anyTopic)
		case r.Group == nil: // deleted since it was listed
			r.Err = &GroupError{Group: r.Name, Kind: ErrNoGroup, Text: "no longer exists"}
		default:
			described = append(described, r)
		}
	}
	s.committed(coordinator, described)
	return results
}

// Missing reports whether the group does not exist.
func (r *Result) Missing() bool { return errors.Is(r.Err, ErrNoGroup) }
