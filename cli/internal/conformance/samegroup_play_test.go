//go:build e2e

package conformance

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A play is a group of one host's members, with what their assignor was given.
type play struct {
	*testing.T
	start       func(seat) player
	cooperative bool
	brokers     []string
	interval    time.Duration // of the signals
	latency     time.Duration // of the outside data

	shift atomic.Int32 // an edit of the policy, which moves every partition
	heat  atomic.Int32 // outside data, which does the same

	mu     sync.Mutex
	given  map[string]*strategy.Group // in the first call since the member with this id has joined
	rounds []seenRound
	synced map[string]int32 // the generation of each member's last SyncGroup
	beats  map[string]bool  // the members that have sent a heartbeat after their SyncGroup of the last round
}

// A seenRound is an assignor's input, with what the broker says of it.
type seenRound struct {
	*strategy.Group
	generation int32
	leader     string
	complete   bool // it has assigned every partition
}

func newPlay(t *testing.T, start func(seat) player, cooperative bool) *play {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "t", Partitions: partitions})
	p := &play{T: t, start: start, cooperative: cooperative, brokers: cluster.Addrs(), interval: time.Hour}
	p.given = map[string]*strategy.Group{}
	p.synced = map[string]int32{}
	for _, partition := range []int32{0, 2, 2} {
		recent := &sarama.ProducerMessage{Topic: "t", Partition: partition, Timestamp: time.Now()}
		embeddedtest.Send(t, p.brokers, sarama.NewConfig(), recent)
	}

	cluster.Fake().Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		p.note(request)
		return nil, nil, false
	})
	return p
}

func (p *play) note(request kmsg.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch q := request.(type) {
	case *kmsg.JoinGroupRequest:
		delete(p.given, q.MemberID)
		delete(p.beats, q.MemberID)
	case *kmsg.SyncGroupRequest:
		// Once the leader has left, the embedded broker may tell several members
		// that they lead. Only the first assignment counts.
		p.synced[q.MemberID] = q.Generation
		repeated := len(p.rounds) > 0 && q.Generation == p.rounds[len(p.rounds)-1].generation
		if len(q.GroupAssignment) == 0 || repeated {
			return
		}

		assigned := 0
		for _, m := range q.GroupAssignment {
			a, _ := protocol.DecodeAssignment(m.MemberAssignment)
			assigned += strategy.Count(a.Partitions)
		}
		p.rounds = append(p.rounds, seenRound{p.given[q.MemberID], q.Generation, q.MemberID, assigned == partitions})
		p.beats = map[string]bool{}
	case *kmsg.HeartbeatRequest:
		if n := len(p.rounds); n > 0 && q.Generation == p.rounds[n-1].generation &&
			q.Generation == p.synced[q.MemberID] {
			p.beats[q.MemberID] = true
		}
	}
}

func (p *play) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatalf("got %v, want no error", err)
	}
}

// step makes a change, and waits until so many members are stable. It returns the
// first round, as what members report in a second one depends on timing.
func (p *play) step(name string, members int, change func()) seenRound {
	p.Helper()
	p.mu.Lock()
	first := len(p.rounds)
	p.mu.Unlock()

	change()
	var round seenRound
	embeddedtest.Eventually(p, "the group is stable after "+name, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		if len(p.rounds) == first {
			return false
		}
		round = p.rounds[first]
		return p.rounds[len(p.rounds)-1].complete && len(p.beats) == members
	})
	return round
}

// join starts a member. Only one with a name of one letter gets partitions.
func (p *play) join(name, instance string) player {
	heat := func(context.Context, []strategy.Topic) (map[string][]float64, error) {
		values := slices.Repeat([]float64{float64(p.heat.Load())}, partitions)
		time.Sleep(p.latency)
		return map[string][]float64{"t": values}, nil
	}
	cpu := func(_ context.Context, members []strategy.Member) (map[string]float64, error) {
		values := map[string]float64{}
		for _, m := range members {
			values[m.ID] = float64(len(m.Labels["name"]))
		}
		return values, nil
	}

	s := seat{play: p, assignor: recorder{p, name}, instance: instance, labels: map[string]string{"name": name}}
	s.signals = strategy.Signals{
		Interval: p.interval, Timeout: patience, MaxAge: time.Hour,
		Measure: []strategy.Signal{{Name: "heat", Partitions: heat}, {Name: "cpu", Members: cpu}},
	}
	if p.cooperative {
		s.assignor = strategy.Cooperative(s.assignor)
	}

	member := p.start(s)
	member.stop = sync.OnceFunc(member.stop)
	p.Cleanup(member.stop)
	return member
}

// A recorder is an assignor that deals partitions by the members' names.
type recorder struct {
	play *play
	name string
}

func (recorder) Name() string { return "recorder" }

func (recorder) Signals() []string {
	return []string{strategy.SignalLag, strategy.SignalRate, strategy.SignalUptime, "heat", "cpu"}
}

func (r recorder) UserData([]string) ([]byte, error) { return []byte("from " + r.name), nil }

func (r recorder) PolicyVersion() (string, time.Time, error) {
	return fmt.Sprint("v", r.play.shift.Load()), time.Time{}, nil
}

func (r recorder) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	p := r.play
	p.mu.Lock()
	for _, m := range g.Members {
		if m.Labels["name"] == r.name && p.given[m.ID] == nil && ctx.Err() == nil { // a join cancels dry runs
			p.given[m.ID] = g.Clone()
		}
	}
	p.mu.Unlock()

	a := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	var workers []string
	for _, m := range byName(g.Members) {
		a.Members[m.ID] = nil
		if name := m.Labels["name"]; len(name) == 1 {
			workers = append(workers, m.ID)
		}
	}

	shift := int(p.shift.Load()) + int(slices.Max(append([]float64{0}, g.Topics[0].Signals["heat"]...)))
	for i, id := range workers {
		share := strategy.TopicPartitions{Topic: "t"}
		for partition := range partitions {
			if (partition+shift)%len(workers) == i {
				share.Partitions = append(share.Partitions, int32(partition))
			}
		}
		a.Members[id] = []strategy.TopicPartitions{share}
	}
	return a, nil
}

// A leaver says in its join what only assignkit's consumers say, during a
// hand-over.
type leaver struct {
	kgo.GroupBalancer
	name string
}

func (p *play) joinLeaver() {
	l := leaver{kgo.RangeBalancer(), "recorder"}
	if p.cooperative {
		l.name = "cooperative-recorder"
	}
	p.Cleanup(p.newFranzClient(kgo.Balancers(l)).Close)
}

func (l leaver) ProtocolName() string { return l.name }

func (leaver) JoinGroupMetadata(topics []string, _ map[string][]int32, _ int32) []byte {
	partition := func(n int32) []strategy.TopicPartitions {
		return []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{n}}}
	}
	u := protocol.UserData{
		Labels: map[string]string{"name": "leaver"}, Draining: true, Releasing: partition(0), Expecting: partition(1),
	}
	s := protocol.Subscription{Version: protocol.Newest, Topics: topics, Generation: strategy.NoGeneration}
	s.UserData, _ = u.AppendBinary(nil)
	data, _ := s.AppendBinary(nil)
	return data
}
