package responses

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/wait"
)

// These tests cover the connection for offset fetches, which a member opens while
// it joins.

func TestCoordinatorMovesDuringTheFirstJoin(t *testing.T) {
	for _, protocol := range protocols {
		setting(t, fmt.Sprint(protocol), func(t *testing.T, s *stage, _ *sarama.Config) {
			s.config.GroupProtocol = protocol
			s.delay(true)
			move := sync.OnceFunc(func() {
				for old := s.cluster.CoordinatorFor(group); s.cluster.CoordinatorFor(group) == old; {
					s.cluster.RehashCoordinators()
				}
			})
			s.SetEdit(func(x *exchange) {
				if key := kmsg.Key(x.Request.Key()); key == kmsg.JoinGroup || key == kmsg.ConsumerGroupHeartbeat {
					move()
				}
			})
			s.timeRestart()
			s.checkRecords(false)
			if fetches, _ := sentOf[*kmsg.OffsetFetchRequest](s, always); len(fetches) != 1 {
				t.Errorf("%d OffsetFetch requests, want one, to the new coordinator", len(fetches))
			}
		})
	}
}

func TestMemberWithoutPartitionsKeepsNoOffsetConnection(t *testing.T) {
	// Both have one for metadata and one for heartbeats. A classic member also has one for commits.
	for protocol, want := range map[consumer.GroupProtocol]int{
		consumer.GroupProtocolClassic: 3, consumer.GroupProtocolConsumer: 2,
	} {
		setting(t, fmt.Sprint(protocol), func(t *testing.T, s *stage, _ *sarama.Config) {
			s.config.GroupProtocol = protocol
			s.config.Topics = []string{"missing"}
			var mu sync.Mutex
			var links []<-chan struct{}
			s.SetEdit(func(x *exchange) {
				mu.Lock()
				defer mu.Unlock()
				if !slices.Contains(links, x.Closed()) {
					links = append(links, x.Closed())
				}
			})
			s.start()
			time.Sleep(25 * time.Second)
			mu.Lock()
			defer mu.Unlock()
			if got := len(slices.DeleteFunc(links, wait.Closed)); got != want {
				t.Errorf("%d connections are open, want %d", got, want)
			}
		})
	}
}
