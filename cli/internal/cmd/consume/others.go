package consume

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/strategy"
)

// Brokers do not record who has committed an offset, so the command leaves
// traces by which it knows a group that only it uses.
const (
	// ownMetadata is the metadata of the last commits in such a group.
	ownMetadata = "assignctl consume"
	// guestClientID replaces the default client id in any other group.
	guestClientID = connect.ClientID + "-guest"
)

// checkGroup reports whether only this command uses the group. Otherwise it
// requires --commit, as the other clients would skip the committed records.
func (o *options) checkGroup(ctx context.Context, client *connect.Client) (own bool, err error) {
	use, err := live.ReadUse(ctx, client, o.group)
	others := otherClients(use)
	switch {
	case o.commitGiven:
		return err == nil && others == "", nil // the join reports any error that lasts
	case err != nil:
		return false, err
	case others != "":
		return false, cmdutil.Usage("group %s %s; to look at records, use --partition TOPIC or a new group; "+
			"to join this one, add --commit none, or --commit auto to make the group skip the printed records; "+
			"either way, this member takes partitions from the others while it runs", o.group, others)
	}
	return true, nil
}

// otherClients describes the evidence that other clients use a group, or
// returns "".
func otherClients(use live.Use) string {
	other := slices.IndexFunc(use.ClientIDs, func(id string) bool { return id != connect.ClientID })
	foreign := slices.ContainsFunc(use.Metadata, func(metadata string) bool { return metadata != ownMetadata })
	switch {
	case other >= 0:
		return fmt.Sprintf("has a member with the client ID %q", use.ClientIDs[other])
	case foreign && len(use.ClientIDs) == 0: // a running member marks its offsets only at the end
		return "has committed offsets that may be those of a stopped service"
	}
	return ""
}

// markOffsets commits the revoked partitions' offsets with ownMetadata.
func (s *session) markOffsets(ctx context.Context, r *callbacks.Revocation) error {
	offsets, err := s.consumer.Committed(ctx, slices.Collect(callbacks.Each(r.Removed)))
	if err != nil {
		return err
	}

	marked := map[strategy.TopicPartition]callbacks.Offset{}
	for p, committed := range offsets {
		marked[p] = callbacks.Offset{Offset: committed.Offset, Metadata: ownMetadata}
	}
	for p, position := range r.Positions { // their commits may still be in flight
		marked[p] = callbacks.Offset{Offset: position, Metadata: ownMetadata}
	}
	return r.Commit(ctx, marked)
}

// startUncommitted applies --from to the added partitions without a committed
// offset. Unlike Config.Start, that stores nothing in the group.
func (s *session) startUncommitted(a *callbacks.Assignment) error {
	for p := range callbacks.Each(a.Added) {
		if _, committed := a.Committed[p]; committed || a.Refused[p] != nil {
			continue
		}
		if err := a.SetStart(p, s.from); err != nil {
			return err
		}
	}
	return nil
}
