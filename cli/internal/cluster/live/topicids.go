package live

import (
	"context"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// TopicIDs returns a map from topic id to name for the given topics. It omits
// missing and unauthorized topics. The map is empty if the brokers or
// --kafka-version are older than 2.8. Cancelling ctx makes the client unusable,
// as in [Read].
func TopicIDs(ctx context.Context, client *connect.Client, names []string) (map[grouplog.TopicID]string, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	if len(names) == 0 || !s.version().IsAtLeast(sarama.V2_8_0_0) {
		return nil, nil
	}
	meta, err := s.metadata(names)
	if err != nil {
		return nil, err
	}
	ids := map[grouplog.TopicID]string{}
	for _, t := range meta.Topics {
		if t.Err == sarama.ErrNoError && t.Uuid != (sarama.Uuid{}) {
			ids[grouplog.TopicID(t.Uuid)] = t.Name
		}
	}
	return ids, nil
}
