// Package leader gives the [host.Member] of a consumer what it needs from the
// brokers: topics, the group's description, and offsets for lag and rate. It also
// adds the consumer's own hints to assignments.
package leader

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// checkTimeout bounds the leader's wait for committed offsets.
const checkTimeout = time.Second

// Options configure a [Planner].
type Options struct {
	Group         string
	AssignTimeout time.Duration
	HandOver      *handover.Timing // nil if hand-over is off
	Signals       strategy.Signals

	Member *host.Member
	Sarama *sarama.Config
	Topics *topics.Watcher
	Starts *starts.Tracker
	Client *groupclient.Client
	Log    *slog.Logger

	// Call runs the application's code, and returns a panic as an error.
	Call func(func() error) error
	// SpecOf names an assignor for events and traces.
	SpecOf func(strategy.Assignor) string
}

// A Planner computes the assignments of a consumer that leads its group. It is
// safe for concurrent use.
type Planner struct {
	opts     *Options
	required atomic.Pointer[requirement]
}

// New returns a planner.
func New(opts Options) *Planner { return &Planner{opts: &opts} }

// A Request holds the group's state from the leader's JoinGroup response.
type Request struct {
	Generation int32
	Protocol   string
	Leader     string
	Members    []protocol.JoinMember
}

// A Response follows a [Request].
type Response struct {
	Plan        *Plan // nil if no assignor produced an assignment
	Assignments []protocol.MemberAssignment
	// Topics lists every topic that a member subscribes to. A topic that does
	// not exist has 0 partitions.
	Topics []strategy.Topic
	Err    error
}

// Plan computes and encodes an assignment.
func (p *Planner) Plan(ctx context.Context, req Request) (result Response) {
	opts := p.opts

	assignor := opts.Member.Host(req.Protocol)
	if assignor == nil {
		result.Err = fmt.Errorf("consumer: the group chose assignor %q, which this member did not offer", req.Protocol)
		return result
	}

	assignor.AwaitPolicy(ctx)
	ctx, cancel := context.WithTimeout(ctx, opts.AssignTimeout+opts.Signals.Timeout+topics.RequestTimeout)
	defer cancel()
	join := assignor.Decode(req.Members)
	found := opts.Topics.ForAssignment(ctx, join.Topics)
	result.Topics = withMissing(join.Topics, found)
	checking, endCheck := context.WithTimeout(ctx, checkTimeout)
	opts.Starts.Check(checking, join.Topics) // if this fails, more members may get a hint than need one
	endCheck()

	decided, err := assignor.Assign(ctx, host.Request{
		Join: join, Group: join.Group(opts.Group, req.Generation, req.Leader, found),
		Rollouts: succession.RolloutsOf(join), HandOver: opts.HandOver,
	})
	if err != nil {
		result.Err = fmt.Errorf("consumer: %w", err)
		return result
	}
	result.Plan = newPlan(assignor, decided, opts.SpecOf)

	hints := p.addHints(join, decided)
	result.Assignments, result.Err = join.EncodeAssignments(req.Generation, decided.Sent, hints)
	return result
}

// withMissing returns a topic for each name, including topics that do not
// exist. The leader then notices when such a topic is created, even if only
// other members subscribe to it.
func withMissing(names []string, found []strategy.Topic) []strategy.Topic {
	all := make([]strategy.Topic, len(names))
	for i, name := range names {
		all[i].Name = name
		if len(found) > 0 && found[0].Name == name { // both lists have the same order
			all[i], found = found[0], found[1:]
		}
	}
	return all
}
