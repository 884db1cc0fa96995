package live

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// Placement holds the partitions of __consumer_offsets and the coordinators of
// some groups.
type Placement struct {
	// Partitions is indexed by partition number. It is empty until the first
	// FindCoordinator request has created the topic.
	Partitions []Replicated
	// Unknown holds the error if the user is not authorized to describe
	// __consumer_offsets.
	Unknown error
	// Hidden is true if the cluster has groups but reports the topic as missing,
	// as some hosted services do.
	Hidden bool
	// Groups lists the groups in the order in which the caller named them.
	Groups []Coordinated
}

// Replicated is a partition's leader and replicas.
type Replicated struct {
	Leader   *Broker // nil if the partition has no leader
	Replicas []int32 // broker ids, the preferred leader first
	InSync   []int32
}

// Coordinated is the result of FindCoordinator for one group.
type Coordinated struct {
	Group  string
	Broker *Broker // nil if the request failed
	Err    error   // why Broker is nil
	Listed bool    // ListGroups returned the group
}

// Retry limits for when Metadata and FindCoordinator disagree. Brokers learn of
// a leader change at different times.
const (
	maxAttempts  = 4
	retryBackoff = 300 * time.Millisecond
)

// Coordinators returns the groups' coordinators and the partitions of
// __consumer_offsets. It also returns the sorted names of all visible groups,
// so that the caller can suggest similar names. It retries for about a second
// while a coordinator is missing or does not lead the group's partition. If
// __consumer_offsets does not exist, it sends no FindCoordinator request,
// because that request would create the topic.
//
// An error is returned only if the failure affects the whole cluster. Errors
// for single groups are in [Coordinated]. Cancelling ctx makes the client
// unusable, as in [Read].
func Coordinators(ctx context.Context, client *connect.Client, groups []string) (*Placement, []string, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	requests := &session{ctx: ctx, client: client}
	placement := &Placement{Groups: make([]Coordinated, len(groups))}
	for i, name := range groups {
		placement.Groups[i].Group = name
	}

	for attempt := 1; ; attempt++ {
		if err := requests.place(placement); err != nil {
			return nil, nil, err
		}
		if placement.Unknown == nil && len(placement.Partitions) == 0 {
			// Groups are stored in __consumer_offsets. If there are any, the
			// topic exists and the cluster hides it.
			names, err := requests.names()
			placement.Hidden = len(names) > 0
			return placement, names, err
		}

		if err := requests.coordinate(placement); err != nil {
			return nil, nil, err
		}
		if attempt == maxAttempts || placement.settled() {
			break
		}
		if err := requests.sleep(retryBackoff); err != nil {
			return nil, nil, err
		}
	}

	// FindCoordinator names a broker for any group id, so only the list shows
	// whether a group exists.
	names, err := requests.names()
	for i := range placement.Groups {
		_, placement.Groups[i].Listed = slices.BinarySearch(names, placement.Groups[i].Group)
	}
	return placement, names, err
}

// place reads the partitions of __consumer_offsets.
func (s *session) place(placement *Placement) error {
	meta, err := s.metadata([]string{grouplog.Topic})
	if err != nil {
		return err
	}

	// Discard the result of an earlier attempt.
	placement.Partitions = nil
	placement.Unknown = nil

	if len(meta.Topics) != 1 {
		return fmt.Errorf("the metadata response has %d topics instead of only %s", len(meta.Topics), grouplog.Topic)
	}
	topic := meta.Topics[0]
	switch {
	case errors.Is(topic.Err, sarama.ErrUnknownTopicOrPartition):
		return nil
	case errors.Is(topic.Err, sarama.ErrTopicAuthorizationFailed):
		needs := connect.Access{Operation: "Describe", Resource: connect.Topic, Name: grouplog.Topic}
		placement.Unknown = s.explain(topic.Err, needs)
		return nil
	case topic.Err != sarama.ErrNoError && !errors.Is(topic.Err, sarama.ErrLeaderNotAvailable):
		return fmt.Errorf("describing %s: %w", grouplog.Topic, topic.Err)
	}

	placement.Partitions = make([]Replicated, len(topic.Partitions))
	brokers := map[int32]Broker{}
	for _, b := range meta.Brokers {
		brokers[b.ID()] = Broker{ID: b.ID(), Addr: b.Addr()}
	}

	// The response can list the partitions in any order.
	for _, partition := range topic.Partitions {
		if partition.ID < 0 || int(partition.ID) >= len(placement.Partitions) {
			return fmt.Errorf("the metadata response has partition %d of %s, but the partition count is %d",
				partition.ID, grouplog.Topic, len(topic.Partitions))
		}
		replicated := Replicated{Replicas: partition.Replicas, InSync: slices.Sorted(slices.Values(partition.Isr))}
		if b, ok := brokers[partition.Leader]; ok {
			replicated.Leader = &b
		}
		placement.Partitions[partition.ID] = replicated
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
			g.Broker = new(s.coordinator)
		case errors.Is(err, sarama.ErrGroupAuthorizationFailed), notReady(err),
			errors.Is(err, sarama.ErrInvalidGroupId):
			g.Err = s.explain(err, describeGroup(g.Group))
		default:
			return s.explain(err)
		}
	}
	return nil
}

// settled reports whether the coordinator lookup is final and need not be
// retried.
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

// Of returns the group's partition of __consumer_offsets, or nil if it is
// unknown.
func (p *Placement) Of(group string) *Replicated {
	if len(p.Partitions) == 0 {
		return nil
	}
	return &p.Partitions[grouplog.Partition(group, int32(len(p.Partitions)))]
}

// Agrees reports whether the coordinator of group i leads the group's partition
// of __consumer_offsets. The second result is false if the coordinator or the
// leader is unknown.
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
		names = slices.AppendSeq(names, maps.Keys(b.resp.Groups))
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
