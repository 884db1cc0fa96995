package transact_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// forbidUnfencedCommits fails the test if a transaction's offsets lack a member.
func forbidUnfencedCommits(t *testing.T, c *embedded.Cluster) {
	c.Fake().ControlKey(int16(kmsg.TxnOffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if r.(*kmsg.TxnOffsetCommitRequest).MemberID == "" {
			t.Errorf("TxnOffsetCommit version %d names no member", r.GetVersion())
		}
		return nil, nil, false
	})
}

func TestFencedOnEventHubs(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 10)
		forbidUnfencedCommits(t, c)
		cfg := config(c, "a")
		cfg.Consumer.Brokers = embeddedtest.AsEventHubs(cfg.Consumer.Sarama, c.Addrs()[0])
		a := start(t, cfg, copying)
		waitCommitted(t, c, 1, 10)
		a.closes()
		once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 10})
	})
}

// The application's own client has lowered the version of a shared configuration.
func TestOverwrittenVersionIsExplained(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 0)
		cfg := config(c, "a")
		cfg.Consumer.Brokers = embeddedtest.AsEventHubs(cfg.Consumer.Sarama, c.Addrs()[0])
		client, err := sarama.NewClient(cfg.Consumer.Brokers, cfg.Consumer.Sarama)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		_, sessionErr := transact.New(cfg)
		_, consumerErr := consumer.New(cfg.Consumer)
		for _, err := range []error{sessionErr, consumerErr} {
			if err == nil || !strings.Contains(err.Error(), "Event Hubs") {
				t.Errorf("New returned %v", err)
			}
		}
	})
}

// During an upgrade, the bootstrap broker can be newer than the coordinator.
func TestOldCoordinator(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 10)
		forbidUnfencedCommits(t, c)
		var requests atomic.Int64
		embeddedtest.Control(t, c.Fake(), kmsg.ApiVersions, func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.Fake().KeepControl()
			response := r.ResponseKind().(*kmsg.ApiVersionsResponse)
			kversion.V2_4_0().EachMaxKeyVersion(func(key, version int16) {
				response.ApiKeys = append(response.ApiKeys,
					kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
			})
			return response, nil, requests.Add(1) > 1
		})
		if err := start(t, config(c, "a"), copying).Result(); !errors.Is(err, transact.ErrOldBrokers) {
			t.Errorf("Run returned %v", err)
		}
		if results := read(t, c.Addrs(), c.Config("reader"), sarama.ReadCommitted); len(results) > 0 {
			t.Errorf("committed %q", results)
		}
	})
}
