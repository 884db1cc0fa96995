package live

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// Placement is where a cluster keeps groups, and whom it names as their coordinators.
type Placement struct {
	// Partitions are those of __consumer_offsets, by number. There is none where the topic does not exist, as long as nobody has asked for a
	// coordinator.
	Partitions []Replicated
	// Unknown says why the partitions are not known, if they are not: the user may not describe the topic.
	Unknown error
	// Groups are in the order in which they were asked for.
	Groups []Coordinated
}

// Replicated is a partition and the brokers that have it.
type Replicated struct {
	Leader   *Broker // nil if there is none
	Replicas []int32 // broker ids, the preferred leader first
	InSync   []int32
}

// Coordinated is what a cluster answers about the coordinator of a group.
type Coordinated struct {
	Group  string
	Broker *Broker // nil if there is no answer
	Err    error   // why there is none
	Listed bool    // the group is in the cluster's list, and may be described
}

// How often a cluster is asked whose two answers contradict each other, and what lies between: leaders move, and not all brokers hear of
// that at the same time.
const (
	looks     = 4
	lookAgain = 300 * time.Millisecond
)

// Coordinators asks where the cluster keeps groups, and for the coordinator of each. Where that is not the leader of the group's partition, or there
// is none for now, both are asked for again, for about a second. Nothing is asked about groups while the topic does not exist, as brokers would
// make it then.
//
// An error is about the cluster as a whole; what concerns one group is in its place. The names of those that are listed come back, sorted,
// for suggestions. When ctx ends, so does the use of the client, as for [Read].
func Coordinators(ctx context.Context, client *connect.Client, groups []string) (*Placement, []string, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	p := &Placement{Groups: make([]Coordinated, len(groups))}
	for i, name := range groups {
		p.Groups[i].Group = name
	}
	for look := 1; ; look++ {
		if err := s.place(p); err != nil {
			return nil, nil, err
		}
		if p.Unknown == nil && len(p.Partitions) == 0 {
			return p, nil, nil
		}
		if err := s.coordinate(p); err != nil {
			return nil, nil, err
		}
		if look == looks || p.settled() {
			break
		}
		if err := s.sleep(lookAgain); err != nil {
			return nil, nil, err
		}
	}
	names, err := s.names()
	for i := range p.Groups {
		_, p.Groups[i].Listed = slices.BinarySearch(names, p.Groups[i].Group)
	}
	return p, names, err
}

// place asks for the partitions of the topic.
func (s *session) place(p *Placement) error {
	meta, err := s.metadata([]string{grouplog.Topic})
	if err != nil {
		return err
	}
	p.Partitions, p.Unknown = nil, nil
	if len(meta.Topics) != 1 {
		return fmt.Errorf("the metadata response has %d topics instead of only %s", len(meta.Topics), grouplog.Topic)
	}
	t := meta.Topics[0]
	switch {
	case errors.Is(t.Err, sarama.ErrUnknownTopicOrPartition):
		return nil
	case errors.Is(t.Err, sarama.ErrTopicAuthorizationFailed):
		p.Unknown = s.explain(t.Err, connect.Access{Operation: "Describe", Resource: connect.Topic, Name: grouplog.Topic})
		return nil
	case t.Err != sarama.ErrNoError && !errors.Is(t.Err, sarama.ErrLeaderNotAvailable):
		return fmt.Errorf("describing %s: %w", grouplog.Topic, t.Err)
	}
	p.Partitions = make([]Replicated, len(t.Partitions))
	brokers := map[int32]Broker{}
	for _, b := range meta.Brokers {
		brokers[b.ID()] = Broker{ID: b.ID(), Addr: b.Addr()}
	}
	for _, of := range t.Partitions {
		if of.ID < 0 || int(of.ID) >= len(p.Partitions) {
			return fmt.Errorf("the metadata response has partition %d of %s, but the partition count is %d", of.ID,
				grouplog.Topic, len(t.Partitions))
		}
		r := Replicated{Replicas: of.Replicas, InSync: slices.Sorted(slices.Values(of.Isr))}
		if b, ok := brokers[of.Leader]; ok {
			r.Leader = &b
		}
		p.Partitions[of.ID] = r
	}
	return nil
}

// coordinate asks for the coordinators of all groups.
func (s *session) coordinate(p *Placement) error {
	for i := range p.Groups {
		g := &p.Groups[i]
		g.Broker, g.Err = nil, nil
		switch err := s.findCoordinator(g.Group); {
		case s.ctx.Err() != nil:
			return s.ctx.Err()
		case err == nil:
			b := s.coordinator
			g.Broker = &b
		case errors.Is(err, sarama.ErrGroupAuthorizationFailed), notReady(err), errors.Is(err, sarama.ErrInvalidGroupId):
			g.Err = s.explain(err, describeGroup(g.Group))
		default:
			return s.explain(err)
		}
	}
	return nil
}

// settled says whether nothing would be gained by asking again.
func (p *Placement) settled() bool {
	for i := range p.Groups {
		g := &p.Groups[i]
		if g.Err != nil && notReady(g.Err) {
			return false
		}
		if agrees, known := p.Agrees(i); known && !agrees {
			return false
		}
	}
	return true
}

// Of returns the partition of a group, nil if it is not known.
func (p *Placement) Of(group string) *Replicated {
	if len(p.Partitions) == 0 {
		return nil
	}
	return &p.Partitions[grouplog.Partition(group, int32(len(p.Partitions)))]
}

// Agrees says whether the coordinator that the cluster names for group i leads the group's partition, if both are known.
func (p *Placement) Agrees(i int) (agrees, known bool) {
	g := &p.Groups[i]
	at := p.Of(g.Group)
	if at == nil || at.Leader == nil || g.Broker == nil {
		return false, false
	}
	return at.Leader.ID == g.Broker.ID, true
}

// names lists the groups that the user may describe.
func (s *session) names() ([]string, error) {
	brokers, err := s.listed()
	if err != nil {
		return nil, err
	}
	var names []string
	for _, b := range brokers {
		for name := range b.resp.Groups {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
