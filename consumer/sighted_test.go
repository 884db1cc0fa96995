package consumer

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// A looker is what looks at topics, without brokers: the test says what it sees.
type looker struct {
	*topics
	t    *testing.T
	told *[]Event
}

func newLooker(t *testing.T, named []string, p Pattern) *looker {
	t.Helper()
	var told []Event
	cfg := &Config{Topics: named, Pattern: p, Observer: ObserverFunc(func(e Event) { told = append(told, e) })}
	d := &driver{cfg: cfg, log: slog.New(slog.NewTextHandler(io.Discard, nil)), events: newQueue()}
	t.Cleanup(func() { d.events.close(nil) })
	return &looker{topics: newTopics(d), t: t, told: &told}
}

// sees is a look at what is subscribed to and what there is.
func (l *looker) sees(there map[string]topic, refused ...string) (again bool) {
	l.t.Helper()
	pattern, names := l.lookFor()
	s := sight{found: there, refused: refused}
	for n := range there {
		if pattern.picks(n, there[n].internal) {
			names = append(names, n)
		}
	}
	s.names = sortedNames(names)
	return l.take(s, pattern != nil)
}

// news are the events that were told since it was last asked.
func (l *looker) news() []string {
	l.t.Helper()
	told := make(chan struct{})
	l.driver.events.add(func() { close(told) })
	<-told
	var list []string
	for _, e := range *l.told {
		list = append(list, fmt.Sprintf("%T%v", e, e)[len("consumer."):])
	}
	*l.told = nil
	return list
}

func (l *looker) expect(again bool, reads []string, gone []string, news ...string) {
	l.t.Helper()
	gotReads, gotGone, _ := l.toTell()
	if !slices.Equal(gotReads, reads) || !slices.Equal(gotGone, gone) {
		l.t.Errorf("reads %v, gone %v; want %v, %v", gotReads, gotGone, reads, gone)
	}
	if got := l.news(); !slices.Equal(got, news) {
		l.t.Errorf("news %q, want %q", got, news)
	}
	if (len(l.unsureOf()) > 0) != again {
		l.t.Errorf("unsure of %v", l.unsureOf())
	}
}

func is(name string, partitions int32, id byte) topic {
	return topic{Topic: strategy.Topic{Name: name, Partitions: partitions}, id: topicID{id}}
}

func there(list ...topic) map[string]topic {
	m := map[string]topic{}
	for _, t := range list {
		m[t.Name] = t
	}
	return m
}

// TestSights has topics of a pattern come and go, be refused, and be known to some brokers only.
func TestSights(t *testing.T) {
	l := newLooker(t, []string{"named"}, Pattern{Match: []string{"a.*"}})
	l.sees(there(is("a1", 2, 1), is("named", 1, 9)))
	l.expect(false, []string{"a1", "named"}, nil, "TopicsMatched{[a1] [a1] []}")
	l.sees(there(is("a1", 3, 1), is("a2", 1, 2), is("named", 1, 9)))
	l.expect(false, []string{"a1", "a2", "named"}, nil, "TopicsMatched{[a1 a2] [a2] []}")
	for p, grown := range map[strategy.TopicPartition]bool{{Topic: "a1", Partition: 1}: false, {Topic: "a1", Partition: 2}: true, {Topic: "a2"}: true, {Topic: "named"}: false} {
		if l.grown(p) != grown {
			t.Errorf("%v is new: %v", p, !grown)
		}
	}

	// Once is not enough to be gone.
	l.sees(there(is("a1", 3, 1), is("named", 1, 9)))
	l.expect(true, []string{"a1", "a2", "named"}, nil)
	l.sees(there(is("a1", 3, 1), is("a2", 1, 2), is("named", 1, 9)))
	l.expect(false, []string{"a1", "a2", "named"}, nil)
	l.sees(there(is("a1", 3, 1), is("named", 1, 9)))
	l.sees(there(is("a1", 3, 1), is("named", 1, 9)))
	l.expect(false, []string{"a1", "named"}, []string{"a2"}, "TopicsMatched{[a1] [] [a2]}")
	l.expect(false, []string{"a1", "named"}, nil)

	// It is read again as soon as it is back, even with the same id.
	l.sees(there(is("a1", 3, 1), is("a2", 1, 2), is("named", 1, 9)))
	l.expect(false, []string{"a1", "a2", "named"}, nil, "TopicsMatched{[a1 a2] [a2] []}")
	l.sees(there(is("a1", 3, 4), is("a2", 1, 2), is("named", 1, 9)))
	l.expect(false, []string{"a1", "a2", "named"}, nil, "TopicRecreated{a1 3}")

	// What the user may not see any more is given up, if it is the pattern's, and is not gone; what is named is told once.
	for range 2 {
		l.sees(there(is("a1", 3, 4)), "a2", "named")
	}
	refused := ErrTopicUnauthorized.Error()
	l.expect(true, []string{"a1", "named"}, nil, "ReadTrouble{{a2 -1} "+refused+"}", "ReadTrouble{{named -1} "+refused+"}", "TopicsMatched{[a1] [] [a2]}")
}

// TestSightOfNothing has the last topic of a pattern go.
func TestSightOfNothing(t *testing.T) {
	l := newLooker(t, nil, Pattern{Match: []string{"a.*"}})
	l.sees(there(is("a1", 2, 1)))
	l.expect(false, []string{"a1"}, nil, "TopicsMatched{[a1] [a1] []}")
	l.sees(there())
	l.sees(there())
	l.expect(false, nil, []string{"a1"}, "TopicsMatched{[] [] [a1]}")
	l.sees(there())
	l.expect(false, nil, nil)
}

// TestWanted changes what is read. What was known stays, so that only what is new is new.
func TestWanted(t *testing.T) {
	l := newLooker(t, []string{"named", "missing"}, Pattern{Match: []string{"a.*"}})
	l.sees(there(is("a1", 2, 1), is("a2", 2, 2), is("named", 2, 9)))
	l.expect(true, []string{"a1", "a2", "missing", "named"}, nil, "TopicMissing{missing}", "TopicsMatched{[a1 a2] [a1 a2] []}")
	change := func(named []string, p Pattern) {
		s, err := newSubscription(named, p)
		if err != nil {
			t.Fatal(err)
		}
		l.want(s)
	}
	change([]string{"a2"}, Pattern{Match: []string{"a.*|named"}})
	l.expect(true, []string{"a1", "a2", "named"}, nil) // at once
	l.sees(there(is("a1", 2, 1), is("a2", 2, 2), is("named", 2, 9), is("a3", 1, 3)))
	l.expect(true, []string{"a1", "a2", "a3", "named"}, nil, "TopicsMatched{[a1 a3 named] [a1 a3 named] []}")
	for _, n := range []string{"a1", "a2", "a3", "named"} {
		if l.grown(strategy.TopicPartition{Topic: n}) {
			t.Errorf("%s was there before it was subscribed to, and is new", n)
		}
	}
	change([]string{"a2"}, Pattern{})
	l.expect(true, []string{"a2"}, nil)
}

// TestForgets keeps nothing of topics that have gone for good.
func TestForgets(t *testing.T) {
	l := newLooker(t, nil, Pattern{Match: []string{"a.*"}})
	for i := range 100 {
		name := fmt.Sprint("a", i)
		l.sees(there(is(name, 1, byte(i+1))))
		l.sees(there())
		l.sees(there())
	}
	l.toTell()
	l.mu.Lock()
	l.forget(time.Now().Add(2 * keepTime))
	l.mu.Unlock()
	v := reflect.ValueOf(l.topics).Elem()
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Map && f.Len() > 0 {
			t.Errorf("%s has %d", v.Type().Field(i).Name, f.Len())
		}
	}
}

// TestReadOfAll has a list of all topics in which some make no sense, which is no reason to know nothing of the others.
func TestReadOfAll(t *testing.T) {
	some := []*sarama.PartitionMetadata{{ID: 0, Leader: 1, Replicas: []int32{1}}}
	resp := &sarama.MetadataResponse{Topics: []*sarama.TopicMetadata{
		{Name: "a1", Partitions: some}, {Name: "a2", Err: sarama.ErrUnknown}, {Name: "a3", Err: sarama.ErrTopicAuthorizationFailed}, {Name: "b", Partitions: some},
		{Name: "a4", Err: sarama.ErrLeaderNotAvailable}, {Name: "ax", IsInternal: true, Partitions: some},
	}}
	p, err := Pattern{Match: []string{"a.*"}}.compile()
	if err != nil {
		t.Fatal(err)
	}
	s := read(resp, p.picks)
	if len(s.found) != 1 || s.found["a1"].Partitions != 1 || len(s.odd) != 1 ||
		!slices.Equal(s.refused, []string{"a3"}) {
		t.Errorf("%+v", s)
	}
	if s := read(resp, nil); !errors.Is(s.odd["a2"], sarama.ErrUnknown) {
		t.Errorf("by name: %+v", s)
	}
}

// BenchmarkPatternOfMany looks at a list of topics of which one in a hundred matches.
func BenchmarkPatternOfMany(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint("topics=", n), func(b *testing.B) {
			resp := &sarama.MetadataResponse{}
			for i := range n {
				m := &sarama.TopicMetadata{Name: fmt.Sprintf("tenant-%d.events", i)}
				for p := range int32(4) {
					m.Partitions = append(m.Partitions, &sarama.PartitionMetadata{ID: p, Leader: 1, Replicas: []int32{1, 2, 3}})
				}
				resp.Topics = append(resp.Topics, m)
			}
			p, err := Pattern{Match: []string{`tenant-\d+00\.events`}, Exclude: []string{".*dead"}}.compile()
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				if s := read(resp, p.picks); len(s.found) != n/100-1 {
					b.Fatal(len(s.found))
				}
			}
		})
	}
}

// A broker that has not heard of new partitions yet does not delete them. Without ids, fewer partitions are the only sign of a new topic.
func TestFewerPartitionsSeen(t *testing.T) {
	for _, test := range []struct {
		first, then topicID
		want        int32
	}{{topicID{1}, topicID{1}, 4}, {topicID{1}, topicID{2}, 2}, {topicID{}, topicID{}, 2}} {
		l := newLooker(t, []string{"t"}, Pattern{})
		l.sees(map[string]topic{"t": {Topic: strategy.Topic{Name: "t", Partitions: 4}, id: test.first}})
		l.sees(map[string]topic{"t": {Topic: strategy.Topic{Name: "t", Partitions: 2}, id: test.then}})
		if _, _, counts := l.toTell(); counts[0].Partitions != test.want {
			t.Errorf("%+v: %d partitions", test, counts[0].Partitions)
		}
	}
}

// A partition that a broker does not tell of is deleted only if that cannot be because the broker is behind, or refuses.
func TestUnknownIsNotDeleted(t *testing.T) {
	l := newLooker(t, []string{"behind", "missing", "refused", "without-id"}, Pattern{})
	l.sees(there(is("behind", 2, 1), is("without-id", 2, 0)), "refused")
	for topic, want := range map[string]bool{"behind": false, "refused": false, "missing": true, "without-id": true} {
		if got := len(l.deleted([]strategy.TopicPartition{{Topic: topic, Partition: 3}})) > 0; got != want {
			t.Errorf("%s: deleted is %t", topic, got)
		}
	}
}
