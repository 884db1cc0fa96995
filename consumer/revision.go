package consumer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/loop"
	"github.com/assignkit/assignkit/internal/group/protocol"
)

func checkRevision(revision string) error {
	u := protocol.UserData{Rollout: protocol.Rollout{Revision: revision}}
	_, err := u.AppendBinary(nil)
	if err != nil {
		return fmt.Errorf("consumer: %w", errors.Unwrap(err))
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
	case c.HandOver.Off || isEager(c.Assignors) || slices.ContainsFunc(c.Assignors, protocol.IsRaw):
		return "it needs hand-over and cooperative assignors"
	}
	return ""
}

// A deployLog logs a member's part in rolling deploys. Only the event loop uses
// it.
type deployLog struct {
	last   protocol.Succession
	warned bool
}

func (d *deployLog) note(m *member, b *loop.Rebalance) {
	if m.cfg.Revision == "" {
		return
	}
	if text := b.Succession.String(); text != "" && b.Succession != d.last {
		m.log.Info("taking part in a deploy", "member", b.MemberID, "revision", m.cfg.Revision, "role", text)
	}
	d.last = b.Succession
	obstacle := m.cfg.revisionObstacle()
	switch {
	case obstacle != "":
	case b.LeaderID == "":
		obstacle = "the broker assigns the group (KIP-848)"
	case b.Succession.Role == 0 && (b.HasUserData || m.cfg.statedConversion() != protocol.ConversionAllowed):
		obstacle = "the leader runs an older release, or a member is another client or has no hand-over"
	}
	if obstacle != "" && !d.warned {
		d.warned = true
		m.log.Warn("Revision has no effect", "reason", obstacle)
	}
}
