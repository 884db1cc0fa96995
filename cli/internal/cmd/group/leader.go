package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cluster/stored"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

const (
	// leaderTimeout bounds the search for the leader, which is only a detail.
	leaderTimeout = 3 * time.Second
	// leaderLifetime is how long --watch shows a leader without reading it again.
	leaderLifetime = time.Minute
)

// A leaderCache holds the result of the last search for a group's leader.
type leaderCache struct {
	read    time.Time
	members []string // sorted ids; the result holds only for these members
	id      string
	err     error
}

// findLeader sets g.Leader from the group's record in __consumer_offsets. Reading
// that is costly, so it is left out unless the leader's policy decides or the
// output is wide.
func (o *describeOptions) findLeader(ctx context.Context, client *connect.Client, g *live.Group) {
	c := &o.leader
	if g.Type != live.Classic || g.Moving() || len(g.Members) == 0 || !g.HasPolicy() && o.format != output.Wide {
		return
	}
	var members []string
	for i := range g.Members {
		members = append(members, g.Members[i].ID)
	}
	slices.Sort(members)
	if !slices.Equal(members, c.members) || time.Since(c.read) > leaderLifetime {
		c.read, c.members = time.Now(), members
		c.id, c.err = readLeader(ctx, client, g.Name, members)
	}
	g.Leader = c.id
	if c.err != nil && g.HasPolicy() {
		g.Remarks = append(g.Remarks, "the leader is not known: "+output.OneLine(c.err.Error()))
	}
}

// readLeader returns the leader of the stored generation, if that generation has
// the given members.
func readLeader(ctx context.Context, client *connect.Client, group string, members []string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	state, err := stored.State(ctx, client, group)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "", fmt.Errorf("reading %s took over %v; 'history -o wide' reads it all", grouplog.Topic, leaderTimeout)
	case err != nil:
		return "", err
	case state == nil:
		return "", fmt.Errorf("%s has no record of the group", grouplog.Topic)
	}
	var ids []string
	for i := range state.Members {
		ids = append(ids, state.Members[i].ID)
	}
	slices.Sort(ids)
	if !slices.Equal(ids, members) {
		return "", fmt.Errorf("the group's record in %s has other members", grouplog.Topic)
	}
	return state.Leader, nil
}

// appendLeader names the leader, and says how far policy versions can be trusted.
func (r *report) appendLeader(dst []byte) []byte {
	if r.group.Leader != "" {
		dst = r.term.Line(dst, output.Plain, "leader: "+r.names.Show(r.group.Leader))
	}
	if r.group.HasPolicy() {
		dst = r.term.Line(dst, output.Plain,
			"POLICY is the version that a member had when it last joined; an edit alone may cause no join")
	}
	return dst
}
