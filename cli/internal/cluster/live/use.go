package live

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
)

// A Use holds the traces that clients have left in a group.
type Use struct {
	ClientIDs []string // of each member
	Metadata  []string // of each committed offset
}

// ReadUse returns the traces of a group's clients, without waiting for a
// rebalance. A group that does not exist has none. Cancelling ctx has the same
// effect as in [Read].
func ReadUse(ctx context.Context, client *connect.Client, name string) (Use, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	group, err := s.describeStable(name, Options{atOnce: true})
	if errors.Is(err, ErrNoGroup) {
		return Use{}, nil
	} else if err != nil {
		return Use{}, err
	}

	var use Use
	for i := range group.Members {
		use.ClientIDs = append(use.ClientIDs, group.Members[i].ClientID)
	}
	use.Metadata, err = s.commitMetadata(name)
	return use, s.explain(err, describeGroup(name))
}

// commitMetadata returns the metadata of each of a group's committed offsets.
func (s *session) commitMetadata(name string) (list []string, err error) {
	topics, err := s.fetchOffsets(name)
	for _, blocks := range topics {
		for _, block := range blocks {
			if block.Offset >= 0 {
				list = append(list, block.Metadata)
			}
		}
	}
	return list, err
}
