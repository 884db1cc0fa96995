package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// A Summary is one entry in a list of groups.
type Summary struct {
	Name         string
	Type         string // [Classic], [Consumer], or another group type such as share or streams
	ProtocolType string // consumer, connect, ...; "" if no member has ever joined
	Protocol     string // the assignor's name; "" in a rebalance and where it is not known
	State        string // the state name that the broker reports
	Members      int    // the number of members, or -1 if it is not known
	Coordinator  Broker
}

// batchSize limits the number of groups in one describe request, because each
// group may have thousands of members.
const batchSize = 100

// List returns the groups that the user may see, sorted by name. Cancelling ctx
// makes the client unusable, as in [Read].
//
// If part of __consumer_offsets is offline, List returns the groups of the
// other partitions together with an error.
func List(ctx context.Context, client *connect.Client) ([]Summary, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	brokers, err := s.listed()
	if err != nil {
		return nil, err
	}
	lists := make([][]Summary, len(brokers))
	var work errgroup.Group
	for i, b := range brokers {
		work.Go(func() (err error) {
			lists[i], err = s.summaries(b)
			return err
		})
	}
	if err := work.Wait(); err != nil {
		return nil, err
	}
	out := slices.Concat(lists...)
	slices.SortFunc(out, func(a, b Summary) int { return cmp.Compare(a.Name, b.Name) })
	// A group whose coordinator changes during the listing may appear twice.
	out = slices.CompactFunc(out, func(a, b Summary) bool { return a.Name == b.Name })
	return out, s.checkOffsetsTopic()
}

// checkOffsetsTopic returns an error if the client's metadata shows an offline
// partition of __consumer_offsets. No broker lists the groups of such a
// partition, and none reports that they are missing.
func (s *session) checkOffsetsTopic() error {
	topics, err := s.client.Topics()
	if err != nil || !slices.Contains(topics, grouplog.Topic) {
		return s.explain(err)
	}
	all, err := s.client.Partitions(grouplog.Topic)
	if err != nil {
		return s.explain(err)
	}
	online, err := s.client.WritablePartitions(grouplog.Topic)
	if err != nil && !errors.Is(err, sarama.ErrLeaderNotAvailable) {
		return s.explain(err)
	}
	if len(online) < len(all) {
		return fmt.Errorf("groups may be missing: %s has no leader for %d of its %d partitions",
			grouplog.Topic, len(all)-len(online), len(all))
	}
	return nil
}

// listing is the groups that one broker coordinates.
type listing struct {
	broker Broker
	resp   *sarama.ListGroupsResponse
	err    error
}

// otherKind returns a group's type or protocol type, or "" for a consumer
// group.
func (l listing) otherKind(name string) string {
	if kind := cmp.Or(l.resp.GroupsData[name].GroupType, Classic); kind != Classic && kind != Consumer {
		return kind
	}
	if protocolType := l.resp.Groups[name]; protocolType != "consumer" {
		return protocolType
	}
	return ""
}

// listed asks all brokers for their groups.
func (s *session) listed() ([]listing, error) {
	brokers, err := s.listEach()
	for _, b := range brokers {
		err = cmp.Or(err, b.err)
	}
	return brokers, err
}

// listEach asks all brokers for their groups. A broker's error goes into its
// listing and does not fail the call.
func (s *session) listEach() ([]listing, error) {
	needs := connect.Access{Operation: "Describe", Resource: connect.Cluster}
	err := s.refreshBrokers()
	if err != nil {
		return nil, s.explain(err, needs)
	}
	brokers := s.client.Brokers()
	slices.SortFunc(brokers, func(a, b *sarama.Broker) int { return cmp.Compare(a.ID(), b.ID()) })
	out := make([]listing, len(brokers))
	var work sync.WaitGroup
	for i, b := range brokers {
		work.Go(func() {
			v := choose(s.version(), sarama.V0_9_0_0, sarama.V0_11_0_0, sarama.V2_0_0_0, sarama.V2_4_0_0, sarama.V2_6_0_0, sarama.V3_8_0_0)
			resp, err := s.ask(s.broker(b.ID()), func(b *sarama.Broker) (*sarama.ListGroupsResponse, error) {
				return b.ListGroups(&sarama.ListGroupsRequest{Version: v})
			})
			if err == nil && resp.Err != sarama.ErrNoError {
				err = resp.Err
			}
			out[i] = listing{broker: Broker{ID: b.ID(), Addr: b.Addr()}, resp: resp, err: s.explain(err, needs)}
		})
	}
	work.Wait()
	return out, nil
}

// summaries describes the groups of one broker.
func (s *session) summaries(l listing) ([]Summary, error) {
	byName := make(map[string]*Summary, len(l.resp.Groups))
	var classic, consumer []string
	for name, protocolType := range l.resp.Groups {
		data := l.resp.GroupsData[name]
		g := &Summary{Name: name, Type: cmp.Or(data.GroupType, Classic), ProtocolType: protocolType, State: data.GroupState, Members: -1, Coordinator: l.broker}
		byName[name] = g
		switch g.Type {
		case Classic:
			classic = append(classic, name)
		case Consumer:
			consumer = append(consumer, name)
		}
	}
	for names := range slices.Chunk(classic, batchSize) {
		if err := s.countClassic(l.broker, names, byName); err != nil {
			return nil, s.explain(err)
		}
	}
	for names := range slices.Chunk(consumer, batchSize) {
		if err := s.countConsumer(l.broker, names, byName); err != nil {
			return nil, s.explain(err)
		}
	}
	out := make([]Summary, 0, len(byName))
	for _, g := range byName {
		out = append(out, *g)
	}
	return out, nil
}

// countClassic adds each group's state, assignor and member count. It skips a
// group that was deleted or has moved since it was listed.
func (s *session) countClassic(b Broker, names []string, to map[string]*Summary) error {
	resp, err := s.askClassic(b, names)
	if err != nil {
		return err
	}
	for _, d := range resp.Groups {
		if g := to[d.GroupId]; g != nil && d.Err == sarama.ErrNoError {
			g.State = d.State
			g.Protocol = d.Protocol
			g.Members = len(d.Members)
		}
	}
	return nil
}

func (s *session) countConsumer(b Broker, names []string, to map[string]*Summary) error {
	resp, err := s.askConsumer(b, names)
	if err != nil {
		return err
	}
	for i := range resp.Groups {
		d := &resp.Groups[i]
		if g := to[d.GroupID]; g != nil && d.ErrorCode == sarama.ErrNoError {
			g.State = d.GroupState
			g.Protocol = d.AssignorName
			g.Members = len(d.Members)
		}
	}
	return nil
}
