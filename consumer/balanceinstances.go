package consumer

import (
	"cmp"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/adapter"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// instanceIDs maps member ids to instance ids, which Sarama does not pass to a
// strategy. If the lookup fails, instanceIDs logs the error.
func (s *saramaStrategy) instanceIDs() map[string]string {
	if s.client == nil || s.group == "" {
		return nil
	}
	ids, done := map[string]string{}, make(chan error, 1)
	go func() { done <- lookUpInstances(s.client, s.group, ids) }() // Sarama's calls cannot be cancelled
	var err error
	select {
	case err = <-done:
	case <-time.After(cmp.Or(s.timeout, adapter.DefaultTimeout)):
		err = errors.New("timed out")
	}
	if err != nil {
		s.host.Logger().Warn("looking up instance ids failed", "group", s.group, "error", err)
		return nil
	}
	return ids
}

func lookUpInstances(client sarama.Client, group string, ids map[string]string) error {
	if version := client.Config().Version; !version.IsAtLeast(sarama.V2_4_0_0) {
		return errors.New("the Version of BalanceOptions.Client is below 2.4" + conn.VersionHint(version))
	}
	if err := client.RefreshCoordinator(group); err != nil {
		return err
	}
	broker, err := client.Coordinator(group)
	if err != nil {
		return err
	}
	response, err := broker.DescribeGroups(&sarama.DescribeGroupsRequest{Version: 4, Groups: []string{group}})
	if err != nil {
		_ = broker.Close() // stop Sarama from reusing the broken connection
		return err
	}
	for _, g := range response.Groups {
		if g.ErrorCode != 0 {
			return sarama.KError(g.ErrorCode)
		}
		for id, m := range g.Members {
			if m.GroupInstanceId != nil {
				ids[id] = *m.GroupInstanceId
			}
		}
	}
	return nil
}
