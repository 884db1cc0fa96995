package transact

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fencingVersion is the first version of TxnOffsetCommit that names the member.
const fencingVersion = 3

// A fencingClient gives Sarama's producer a group coordinator only if that
// broker can fence. To any other, Sarama would silently send the offsets
// without their member.
type fencingClient struct {
	sarama.Client
	checked atomic.Pointer[sarama.Broker]
}

func (c *fencingClient) Coordinator(group string) (*sarama.Broker, error) {
	broker, err := c.Client.Coordinator(group)
	if err != nil || broker == c.checked.Load() {
		return broker, err
	}
	response, err := broker.ApiVersions(&sarama.ApiVersionsRequest{})
	if err == nil && response.ErrorCode != 0 {
		err = sarama.KError(response.ErrorCode)
	}
	if err != nil {
		// Prepare Sarama's next attempt, which reports its own errors.
		_ = broker.Close()
		_ = c.RefreshCoordinator(group)
		return nil, fmt.Errorf("asking coordinator %s for its versions: %w", broker.Addr(), err)
	}
	if !slices.ContainsFunc(response.ApiKeys, fences) {
		return nil, fmt.Errorf("%w (coordinator %s)", ErrOldBrokers, broker.Addr())
	}
	c.checked.Store(broker)
	return broker, nil
}

// RefreshCoordinator forgets the check, as the broker may have been replaced.
func (c *fencingClient) RefreshCoordinator(group string) error {
	c.checked.Store(nil)
	return c.Client.RefreshCoordinator(group)
}

func fences(key sarama.ApiVersionsResponseKey) bool {
	return key.ApiKey == kmsg.TxnOffsetCommit.Int16() && key.MaxVersion >= fencingVersion
}
