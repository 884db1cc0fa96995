package topics

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/strategy"
)

// A fixture is a watcher without brokers. The test supplies the metadata
// responses.
type fixture struct {
	*Watcher
	t      *testing.T
	events []string // events since the last call of the expect method
}

func subscription(t *testing.T, names []string, p expressions) *Subscription {
	t.Helper()
	s, err := NewSubscription(names, p.Match, p.Exclude)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func newFixture(t *testing.T, names []string, p expressions) *fixture {
	t.Helper()
	f := &fixture{t: t}
	note := func(format string, args ...any) { f.events = append(f.events, fmt.Sprintf(format, args...)) }
	f.Watcher = NewWatcher(NewCache(sarama.NewConfig(), nil, nil), Options{
		Subscription: subscription(t, names, p),
		Events: Events{
			Missing:     func(topic string) { note("TopicMissing{%s}", topic) },
			Found:       func(topic string, n int32) { note("TopicFound{%s %d}", topic, n) },
			Recreated:   func(topic string, n int32) { note("TopicRecreated{%s %d}", topic, n) },
			Unavailable: func(topic string, err error) { note("ReadTrouble{%s %v}", topic, err) },
			Matched:     func(all, added, removed []string) { note("TopicsMatched{%v %v %v}", all, added, removed) },
		},
	})
	return f
}

// sees applies a response to a request for all subscribed topics.
func (f *fixture) sees(found map[string]Topic, denied ...string) {
	pattern, names := f.wanted()
	for name, topic := range found {
		if pattern.matches(name, topic.internal) {
			names = append(names, name)
		}
	}
	f.apply(snapshot{names: sortedSet(names), found: found, denied: denied}, pattern != nil)
}

func (f *fixture) expect(again bool, subscribed, deleted []string, events ...string) {
	f.t.Helper()
	if v := f.View(); !slices.Equal(v.Subscribed, subscribed) || !slices.Equal(v.Deleted, deleted) {
		f.t.Errorf("subscribed %v, deleted %v; want %v, %v", v.Subscribed, v.Deleted, subscribed, deleted)
	}
	if !slices.Equal(f.events, events) {
		f.t.Errorf("events %q, want %q", f.events, events)
	}
	f.events = nil
	if (len(f.unsureNames()) > 0) != again {
		f.t.Errorf("unsure of %v", f.unsureNames())
	}
}

func is(name string, partitions int32, id byte) Topic {
	return Topic{Topic: strategy.Topic{Name: name, Partitions: partitions}, ID: ID{id}}
}

func there(list ...Topic) map[string]Topic {
	m := map[string]Topic{}
	for _, t := range list {
		m[t.Name] = t
	}
	return m
}

// Matching topics are created, deleted, denied, and known to only some brokers.
func TestPatternTopicsComeAndGo(t *testing.T) {
	f := newFixture(t, []string{"named"}, expressions{Match: []string{"a.*"}})
	f.sees(there(is("a1", 2, 1), is("named", 1, 9)))
	f.expect(false, []string{"a1", "named"}, nil, "TopicsMatched{[a1] [a1] []}")
	f.sees(there(is("a1", 3, 1), is("a2", 1, 2), is("named", 1, 9)))
	f.expect(false, []string{"a1", "a2", "named"}, nil, "TopicsMatched{[a1 a2] [a2] []}")
	for p, grown := range map[strategy.TopicPartition]bool{{Topic: "a1", Partition: 1}: false,
		{Topic: "a1", Partition: 2}: true, {Topic: "a2"}: true, {Topic: "named"}: false} {
		if f.isAdded(p) != grown {
			t.Errorf("%v is new: %v", p, !grown)
		}
	}

	// A topic that is missing from one response does not count as deleted.
	f.sees(there(is("a1", 3, 1), is("named", 1, 9)))
	f.expect(true, []string{"a1", "a2", "named"}, nil)
	f.sees(there(is("a1", 3, 1), is("a2", 1, 2), is("named", 1, 9)))
	f.expect(false, []string{"a1", "a2", "named"}, nil)
	f.sees(there(is("a1", 3, 1), is("named", 1, 9)))
	f.sees(there(is("a1", 3, 1), is("named", 1, 9)))
	f.expect(false, []string{"a1", "named"}, []string{"a2"}, "TopicsMatched{[a1] [] [a2]}")
	f.expect(false, []string{"a1", "named"}, nil)

	// A deleted topic is subscribed to again when it reappears, even with the
	// same id.
	f.sees(there(is("a1", 3, 1), is("a2", 1, 2), is("named", 1, 9)))
	f.expect(false, []string{"a1", "a2", "named"}, nil, "TopicsMatched{[a1 a2] [a2] []}")
	f.sees(there(is("a1", 3, 4), is("a2", 1, 2), is("named", 1, 9)))
	f.expect(false, []string{"a1", "a2", "named"}, nil, "TopicRecreated{a1 3}")

	// A matched topic that loses its ACL is unsubscribed, but not treated as
	// deleted. For a topic subscribed to by name, the error is reported once.
	for range 2 {
		f.sees(there(is("a1", 3, 4)), "a2", "named")
	}
	refused := ErrUnauthorized.Error()
	f.expect(true, []string{"a1", "named"}, nil, "ReadTrouble{a2 "+refused+"}", "ReadTrouble{named "+refused+"}",
		"TopicsMatched{[a1] [] [a2]}")
}

func TestLastMatchIsDeleted(t *testing.T) {
	f := newFixture(t, nil, expressions{Match: []string{"a.*"}})
	f.sees(there(is("a1", 2, 1)))
	f.expect(false, []string{"a1"}, nil, "TopicsMatched{[a1] [a1] []}")
	f.sees(there())
	f.sees(there())
	f.expect(false, nil, []string{"a1"}, "TopicsMatched{[] [] [a1]}")
	f.sees(there())
	f.expect(false, nil, nil)
}

// Changing the subscription keeps the known topics, so they do not count as
// newly created.
func TestSubscribe(t *testing.T) {
	f := newFixture(t, []string{"named", "missing"}, expressions{Match: []string{"a.*"}})
	f.sees(there(is("a1", 2, 1), is("a2", 2, 2), is("named", 2, 9)))
	f.expect(true, []string{"a1", "a2", "missing", "named"}, nil, "TopicMissing{missing}",
		"TopicsMatched{[a1 a2] [a1 a2] []}")
	change := func(names []string, p expressions) { f.Subscribe(subscription(t, names, p)) }
	change([]string{"a2"}, expressions{Match: []string{"a.*|named"}})
	f.expect(true, []string{"a1", "a2", "named"}, nil) // the change applies before any refresh
	f.sees(there(is("a1", 2, 1), is("a2", 2, 2), is("named", 2, 9), is("a3", 1, 3)))
	f.expect(true, []string{"a1", "a2", "a3", "named"}, nil, "TopicsMatched{[a1 a3 named] [a1 a3 named] []}")
	if !f.isAdded(strategy.TopicPartition{Topic: "a3"}) {
		t.Error("a3 is old, want it new: the earlier pattern would have found it")
	}
	for _, n := range []string{"a1", "a2", "named"} {
		if f.isAdded(strategy.TopicPartition{Topic: n}) {
			t.Errorf("%s was there before it was subscribed to, and is new", n)
		}
	}
	change([]string{"a2"}, expressions{})
	f.expect(true, []string{"a2"}, nil)
}

// Deleted topics are eventually evicted from the cache.
func TestEvicts(t *testing.T) {
	f := newFixture(t, nil, expressions{Match: []string{"a.*"}})
	for i := range 100 {
		name := fmt.Sprint("a", i)
		f.sees(there(is(name, 1, byte(i+1))))
		f.sees(there())
		f.sees(there())
	}
	f.View()
	f.mu.Lock()
	f.evict(time.Now().Add(2 * retention))
	f.mu.Unlock()
	for _, v := range []reflect.Value{reflect.ValueOf(f.Watcher).Elem(), reflect.ValueOf(f.Cache).Elem()} {
		for i := range v.NumField() {
			if m := v.Field(i); m.Kind() == reflect.Map && m.Len() > 0 {
				t.Errorf("%s has %d", v.Type().Field(i).Name, m.Len())
			}
		}
	}
}

// Invalid topics in a full listing do not hide the valid ones.
func TestDecodeAllTopics(t *testing.T) {
	resp := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
		listedTopic("ax", 1, 0), listedTopic("a1", 1, 0), listedTopic("a2", 0, sarama.ErrUnknown),
		listedTopic("a3", 0, sarama.ErrTopicAuthorizationFailed), listedTopic("b", 1, 0),
		listedTopic("a4", 0, sarama.ErrLeaderNotAvailable),
	}}
	resp.Topics[0].IsInternal = true
	p, err := expressions{Match: []string{"a.*"}}.compile()
	if err != nil {
		t.Fatal(err)
	}
	s := decode(metadata.Decode(resp, p.matches), nil)
	if len(s.found) != 1 || s.found["a1"].Partitions != 1 || len(s.failed) != 1 ||
		!slices.Equal(s.denied, []string{"a3"}) {
		t.Errorf("%+v", s)
	}
	if s := decode(metadata.Decode(resp, nil), nil); !errors.Is(s.failed["a2"], sarama.ErrUnknown) {
		t.Errorf("by name: %+v", s)
	}
}

// BenchmarkPatternOfMany decodes metadata in which 1% of the topics match the
// pattern.
func BenchmarkPatternOfMany(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint("topics=", n), func(b *testing.B) {
			resp := &kmsg.MetadataResponse{}
			for i := range n {
				resp.Topics = append(resp.Topics, listedTopic(fmt.Sprintf("tenant-%d.events", i), 4, 0))
			}
			p, err := expressions{Match: []string{`tenant-\d+00\.events`}, Exclude: []string{".*dead"}}.compile()
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				if s := decode(metadata.Decode(resp, p.matches), nil); len(s.found) != n/100-1 {
					b.Fatal(len(s.found))
				}
			}
		})
	}
}

func listedTopic(name string, partitions int32, code sarama.KError) kmsg.MetadataResponseTopic {
	t := kmsg.MetadataResponseTopic{Topic: &name, ErrorCode: int16(code)}
	for p := range partitions {
		t.Partitions = append(t.Partitions, metadata.Partition{Partition: p, Leader: 1, Replicas: []int32{1, 2, 3}})
	}
	return t
}

// Stale metadata with fewer partitions does not shrink the cached topic.
// Without topic ids, however, fewer partitions are the only sign that a topic
// was recreated.
func TestFewerPartitionsSeen(t *testing.T) {
	for _, test := range []struct {
		first, then ID
		want        int32
	}{{ID{1}, ID{1}, 4}, {ID{1}, ID{2}, 2}, {ID{}, ID{}, 2}} {
		f := newFixture(t, []string{"t"}, expressions{})
		f.sees(map[string]Topic{"t": {Topic: strategy.Topic{Name: "t", Partitions: 4}, ID: test.first}})
		f.sees(map[string]Topic{"t": {Topic: strategy.Topic{Name: "t", Partitions: 2}, ID: test.then}})
		if counts := f.View().Known; counts[0].Partitions != test.want {
			t.Errorf("%+v: %d partitions", test, counts[0].Partitions)
		}
	}
}

// A partition that is missing from the metadata counts as deleted only if
// neither a stale broker nor a missing ACL explains it.
func TestUnknownIsNotDeleted(t *testing.T) {
	f := newFixture(t, []string{"behind", "missing", "refused", "without-id"}, expressions{})
	f.sees(there(is("behind", 2, 1), is("without-id", 2, 0)), "refused")
	for topic, want := range map[string]bool{"behind": false, "refused": false, "missing": true, "without-id": true} {
		if got := len(f.deletedOf([]strategy.TopicPartition{{Topic: topic, Partition: 3}})) > 0; got != want {
			t.Errorf("%s: deleted is %t", topic, got)
		}
	}
}

func (f *fixture) isAdded(p strategy.TopicPartition) bool {
	_, b := f.Baseline(p.Topic)
	return b != nil && p.Partition >= b.FirstAdded
}
