package live

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
)

// Options holds the settings for [Read].
type Options struct {
	// Wait limits the wait for a rebalance to finish or a coordinator to become
	// ready. Time spent in requests counts, but Wait interrupts no request. The
	// default is 30 s. A negative value disables waiting.
	Wait time.Duration
	// Moving makes Read return a group that is still rebalancing after Wait,
	// instead of a [*GroupError]. A classic group then has members, but no
	// subscriptions or assignments.
	Moving bool
	// The Meanwhile callback, if not nil, is called once if Read is still
	// waiting for a rebalance after a second. The callback receives the group's
	// current state.
	Meanwhile func(*Group) error
	// Load makes Read fill in [Group.Load].
	Load bool

	atOnce bool // a group that is rebalancing is returned without a wait
}

const defaultWait = 30 * time.Second

// The backoff between polls of a rebalancing group.
const (
	firstPause = 50 * time.Millisecond
	lastPause  = time.Second
)

// Read reads one group. It returns a [*GroupError] if the group does not exist,
// is not a consumer group, or keeps rebalancing. Unauthorized topics,
// unreadable offsets and undecodable members only add warnings to
// [Group.Remarks].
//
// The client's timeout bounds each request. Cancelling ctx closes the client's
// connections for good, and Read returns ctx.Err() at once.
func Read(ctx context.Context, client *connect.Client, name string, o Options) (*Group, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	g, err := s.describeStable(name, o)
	if err != nil {
		return nil, err
	}
	if err := s.complete(g); err != nil {
		return nil, err
	}
	if o.Load {
		if err := s.load(g); err != nil {
			return nil, err
		}
	}
	return g, nil
}

// complete adds topics and offsets to a group built from a describe response.
func (s *session) complete(g *Group) error {
	r := &Result{Name: g.Name, Group: g}
	s.committed(s.coordinator, []*Result{r})
	if r.Err != nil {
		return r.Err
	}
	return s.topics([]*Group{g})
}

// describeStable describes a group once its rebalance has finished; see
// [Options].
func (s *session) describeStable(name string, options Options) (*Group, error) {
	wait := cmp.Or(options.Wait, defaultWait)
	until := time.Now().Add(wait)
	refresh := true
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		// Look the coordinator up at first and after an error, as it may have
		// moved.
		var group *Group
		var err error
		if refresh {
			err = s.findCoordinator(name)
		}
		if err == nil {
			r := s.describe(s.coordinator, []string{name})[0]
			group, err = r.Group, r.Err
		}
		refresh = err != nil

		// The cases that do not return are worth waiting for. state describes
		// them if the time runs out.
		state := "its coordinator is not ready"
		switch {
		case err == nil && group == nil:
			if err := s.missing(name); err != nil {
				return nil, err
			}
			state = "it is being formed"
		case err == nil && group.Type == Classic && group.ProtocolType != "" && group.ProtocolType != "consumer":
			return nil, notConsumers(name, group.ProtocolType)
		case err == nil && (options.atOnce || !moving(group.State)):
			return group, nil
		case err == nil:
			state = group.State
		case !notReady(err):
			return nil, s.explain(err, describeGroup(name), anyTopic)
		}

		remaining := time.Until(until)
		if remaining <= 0 {
			if options.Moving && group != nil {
				return group, nil
			}
			if err != nil {
				return nil, s.explain(err, describeGroup(name))
			}
			return nil, Rebalancing(name, state, max(0, wait))
		}

		// Clearing the callback, in this copy of the options, makes it run only
		// once.
		if options.Meanwhile != nil && group != nil && wait-remaining >= time.Second {
			err = s.complete(group)
			if err == nil {
				err = options.Meanwhile(group)
			}
			if err != nil {
				return nil, err
			}
			options.Meanwhile = nil
		}

		if err := s.sleep(min(pause, remaining)); err != nil {
			return nil, err
		}
	}
}

// anyTopic represents the topic ACLs that ConsumerGroupDescribe needs. It uses
// a wildcard, because the response does not name the unauthorized topic.
var anyTopic = connect.Access{Operation: "Describe", Resource: connect.Topic, Name: "*"}

// notReady reports whether err means that the coordinator is unavailable, has
// moved or is still loading.
func notReady(err error) bool {
	return errors.Is(err, sarama.ErrConsumerCoordinatorNotAvailable) ||
		errors.Is(err, sarama.ErrNotCoordinatorForConsumer) ||
		errors.Is(err, sarama.ErrOffsetsLoadInProgress)
}

func (s *session) sleep(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

// missing returns the error for a group that neither ConsumerGroupDescribe nor
// DescribeGroups found. It returns nil if the group has been created since
// then.
func (s *session) missing(name string) error {
	brokers, err := s.listed()
	if err != nil {
		if s.ctx.Err() != nil {
			return s.ctx.Err()
		}
		return noGroup(name, nil) // the list of groups is needed only to suggest similar names
	}
	var others []string
	for _, b := range brokers {
		for group := range b.resp.Groups {
			switch kind := b.otherKind(group); {
			case group != name:
			case kind != "":
				return notConsumers(name, kind)
			default:
				return nil
			}
			others = append(others, group)
		}
	}
	slices.Sort(others)
	return noGroup(name, others)
}
