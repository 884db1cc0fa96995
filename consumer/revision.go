package consumer

import (
	"context"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/describe"
)

func checkRevision(revision string) error {
	switch {
	case len(revision) > protocol.MaxLabelValue:
		return fmt.Errorf("consumer: Revision has %d bytes; the maximum is %d", len(revision), protocol.MaxLabelValue)
	case !utf8.ValidString(revision):
		return fmt.Errorf("consumer: Revision %q is not UTF-8", revision)
	}
	return nil
}

// revisionObstacle says why the other settings make Revision useless, or returns
// "".
func (c *Config) revisionObstacle() string {
	switch {
	case c.brokerAssigns():
		return "the broker assigns the group (KIP-848)"
	case c.InstanceID != "":
		return "a static member restarts in place"
	case c.LeaveOnClose == LeaveNever:
		return "a member with LeaveNever hands nothing over"
	case c.HandOver.Off || isEager(c.Assignors) || slices.ContainsFunc(c.Assignors, describe.IsRaw):
		return "it needs hand-over and cooperative assignors"
	}
	return ""
}

// workCheck is how often a stopping member checks that it still works.
const workCheck = 250 * time.Millisecond

// watchWork watches a stopping member while it waits for a successor. It ends
// that wait if the member no longer processes records, because its partitions
// would be idle for the rest of it.
func (m *member) watchWork(ctx context.Context) {
	select {
	case <-m.shutdown.Begun:
	case <-ctx.Done():
	}

	for ctx.Err() == nil {
		if !m.isWorking() {
			m.loop.StopWaiting()
			return
		}
		wait.Sleep(ctx, workCheck)
	}
}

// isWorking reports whether the application takes records, and nothing is
// stuck, stalled or failing.
func (m *member) isWorking() bool {
	stuck, stalled := m.watchdog.Problems()
	if len(stuck)+len(stalled)+len(m.problems.Errors()) > 0 {
		return false
	}
	return m.delivery.isInUse()
}

// A deployLog logs a member's part in rolling deploys. Only the event loop uses
// it.
type deployLog struct {
	last   string
	warned bool
}

// note logs a change of the member's role. It also warns, once, if Revision has
// no effect.
func (d *deployLog) note(m *member, rebalance *loop.Rebalance) {
	if m.cfg.Revision == "" {
		return
	}

	role := rebalance.Succession.String()
	if role != "" && role != d.last {
		m.log.Info("taking part in a deploy", "member", rebalance.MemberID, "revision", m.cfg.Revision, "role", role)
	}
	d.last = role

	// If the member's own settings allow a Revision, the group may still
	// prevent it.
	obstacle := m.cfg.revisionObstacle()
	switch {
	case obstacle != "":
	case rebalance.LeaderID == "":
		obstacle = "the broker assigns the group (KIP-848)"
	case rebalance.Succession.Role == 0 &&
		(rebalance.HasUserData || m.cfg.statedConversion() != protocol.ConversionAllowed):
		obstacle = "the leader runs an older release, or a member is another client or has no hand-over"
	}

	if obstacle != "" && !d.warned {
		d.warned = true
		m.observe(GroupTrouble{Err: fmt.Errorf("the revision has no effect: %s", obstacle)})
	}
}
