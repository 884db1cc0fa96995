package live

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/listoffsets"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// offsets holds committed offsets by topic and partition.
type offsets map[string]map[int32]int64

// committed fetches all committed offsets of a coordinator's groups. The broker
// omits topics that the user may not describe. A failure becomes the error of
// the group's result.
func (s *session) committed(coordinator Broker, groups []*Result) {
	// Brokers before Kafka 3.0 accept one group per request. The version of the
	// first response shows whether this broker accepts several.
	for n := 1; len(groups) > 0; {
		batch := groups[:n]
		groups = groups[n:]
		req := sarama.NewOffsetFetchRequest(s.version(), batch[0].Name, nil)
		for _, r := range batch[1:] {
			req.Groups = append(req.Groups, sarama.OffsetFetchRequestGroup{GroupId: r.Name})
		}
		resp, err := s.ask(s.broker(coordinator.ID), func(b *sarama.Broker) (*sarama.OffsetFetchResponse, error) {
			return b.FetchOffset(req)
		})
		if err != nil {
			for _, r := range slices.Concat(batch, groups) {
				r.Err = s.explain(err, describeGroup(r.Name))
			}
			return
		}
		for _, r := range batch {
			r.Err = s.explain(r.Group.takeOffsets(fetchedFor(resp, r.Name)), describeGroup(r.Name))
		}
		if resp.Version >= 8 {
			n = len(groups)
		}
	}
}

// fetchedFor returns one group's part of a response of any version.
func fetchedFor(resp *sarama.OffsetFetchResponse, name string) *sarama.OffsetFetchResponseGroup {
	whole := &sarama.OffsetFetchResponseGroup{Blocks: resp.Blocks, Err: resp.Err}
	if resp.Version >= 8 {
		return cmp.Or(resp.GetGroup(name), whole)
	}
	return whole
}

func (g *Group) takeOffsets(fetched *sarama.OffsetFetchResponseGroup) error {
	switch {
	case fetched.Err == sarama.ErrNoError:
	case fetched.Err == sarama.ErrGroupIDNotFound: // nothing was ever committed, or the group is gone by now
	case notReady(fetched.Err): // the coordinator has just moved
		g.OffsetsUnknown = true
		g.Remarks = append(g.Remarks, "committed offsets are unknown: the coordinator has moved")
		return nil
	default:
		return fetched.Err
	}
	g.committed = offsets{}
	for topic, blocks := range fetched.Blocks {
		list := make(map[int32]int64, len(blocks))
		for p, b := range blocks {
			if b.Err == sarama.ErrNoError && b.Offset >= 0 && p >= 0 && p < maxPartition {
				list[p] = b.Offset
			}
		}
		if len(list) > 0 {
			g.committed[topic] = list
		}
	}
	return nil
}

// ends requests the log end offsets of the groups' topics, once per partition.
// It retries after a leader change. If offsets remain unknown, it adds a
// warning to [Group.Remarks].
func (s *session) ends(groups []*Group, described map[string]*sarama.TopicMetadata) error {
	var wanted []strategy.TopicPartition
	seen := map[string]bool{}
	for _, g := range groups {
		for i := range g.Topics {
			topic := &g.Topics[i]
			meta := described[topic.Name]
			if meta != nil && !topic.Gone && !topic.Denied && !seen[topic.Name] {
				seen[topic.Name] = true
				for p := range meta.Partitions {
					wanted = append(wanted, strategy.TopicPartition{Topic: topic.Name, Partition: int32(p)})
				}
			}
		}
	}

	// Retry once, with fresh metadata, where the leader has changed or is
	// unknown.
	lookup := s.newEnds()
	lookup.ask(wanted, described)
	if retry := lookup.moved; len(retry) > 0 && s.ctx.Err() == nil {
		meta, err := s.metadata(partitionlist.NamesOf(retry))
		if err != nil {
			return err
		}
		maps.Copy(described, topicsByName(meta))
		lookup.moved = nil
		lookup.ask(retry, described)
	}
	lookup.fail(sarama.ErrLeaderNotAvailable, lookup.moved...)

	for _, g := range groups {
		lookup.enter(g)
	}
	return s.ctx.Err()
}

// ends collects the ListOffsets responses of several leaders.
type ends struct {
	session *session
	times   map[strategy.TopicPartition]int64 // values of Lookup.At; the default is sarama.OffsetNewest
	stable  bool                              // request the last stable offset instead of the high watermark

	mu     sync.Mutex
	moved  []strategy.TopicPartition // partitions whose leader has changed or is unknown
	found  map[strategy.TopicPartition]int64
	failed map[strategy.TopicPartition]string // why each partition's lookup failed
}

func (s *session) newEnds() *ends {
	return &ends{session: s, found: map[strategy.TopicPartition]int64{},
		failed: map[strategy.TopicPartition]string{}}
}

func (e *ends) fail(err error, partitions ...strategy.TopicPartition) {
	for _, p := range partitions {
		e.failed[p] = err.Error()
	}
}

// ask sends ListOffsets to all leaders concurrently.
func (e *ends) ask(wanted []strategy.TopicPartition, described map[string]*sarama.TopicMetadata) {
	leaders := map[int32][]strategy.TopicPartition{}
	for _, tp := range wanted {
		leader := leaderOf(described[tp.Topic], tp.Partition)
		if leader < 0 {
			e.moved = append(e.moved, tp) // an election may be in progress
			continue
		}
		leaders[leader] = append(leaders[leader], tp)
	}
	var work sync.WaitGroup
	for leader, list := range leaders {
		work.Go(func() { e.askLeader(leader, list) })
	}
	work.Wait()
	slices.SortFunc(e.moved, strategy.TopicPartition.Compare)
}

func leaderOf(t *sarama.TopicMetadata, partition int32) int32 {
	if t == nil {
		return -1
	}
	if int(partition) < len(t.Partitions) && t.Partitions[partition].ID == partition { // fast path for a sorted list
		return t.Partitions[partition].Leader
	}
	for _, p := range t.Partitions {
		if p.ID == partition {
			return p.Leader
		}
	}
	return -1
}

func (e *ends) askLeader(leader int32, list []strategy.TopicPartition) {
	request := listoffsets.Request{Version: e.session.version(), Committed: e.stable}
	for _, tp := range list {
		at, ok := e.times[tp]
		if !ok {
			at = sarama.OffsetNewest
		}
		request.Ask(tp, at)
	}
	answers, err := e.session.ask(e.session.broker(leader), request.Send)
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil {
		e.fail(e.session.explain(err), list...)
		return
	}
	for i, tp := range list {
		switch a := answers[i]; {
		case errors.Is(a.Err, sarama.ErrIncompleteResponse):
			e.fail(errors.New("missing from the leader's response"), tp)
		case a.Err == nil:
			e.found[tp] = a.Offset
		case listoffsets.Elsewhere(a.Err):
			e.moved = append(e.moved, tp)
		default:
			e.fail(e.session.explain(a.Err,
				connect.Access{Operation: "Describe", Resource: connect.Topic, Name: tp.Topic}), tp)
		}
	}
}

// enter copies the log end offsets into the group, and adds warnings about
// failed lookups and about commits past the end to g.Remarks.
func (e *ends) enter(g *Group) {
	failed := map[string]int{}
	past := map[strategy.TopicPartition]int64{}
	for i := range g.Topics {
		t := &g.Topics[i]
		for p := range t.End {
			tp := strategy.TopicPartition{Topic: t.Name, Partition: int32(p)}
			if end, ok := e.found[tp]; ok && end >= 0 {
				t.End[p] = end
				past[tp] = t.Committed[p] - end
			} else if reason, ok := e.failed[tp]; ok {
				failed[reason]++
			}
		}
	}
	g.Remarks = append(g.Remarks, RemarkPastEnd(past)...)
	for _, reason := range slices.Sorted(maps.Keys(failed)) {
		g.Remarks = append(g.Remarks,
			fmt.Sprintf("the log end offsets of %d partitions are unknown: %s", failed[reason], reason))
	}
}

// RemarkPastEnd returns a remark on the commits that are far past the log's end,
// or nil. Their lag of 0 would pass for a group that has caught up. The map has
// each commit's distance in records, and loses the entries that need no remark.
func RemarkPastEnd(past map[strategy.TopicPartition]int64) []string {
	// The two offsets come from separate requests, and the group reads on between them.
	const maxRace = 100
	maps.DeleteFunc(past, func(_ strategy.TopicPartition, records int64) bool { return records <= maxRace })
	if len(past) == 0 {
		return nil
	}

	var list []string
	for _, p := range slices.SortedFunc(maps.Keys(past), strategy.TopicPartition.Compare) {
		list = append(list, fmt.Sprintf("%s:%d", p.Topic, p.Partition))
	}
	return []string{fmt.Sprintf("commits are up to %d records past the log's end, so the lag counts as 0, in %s",
		slices.Max(slices.Collect(maps.Values(past))), words.Clip(strings.Join(list, ", "), 80))}
}
