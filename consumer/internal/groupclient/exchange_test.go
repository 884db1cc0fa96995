package groupclient_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The tests in this file cover old and misbehaving brokers.

// openConsumer returns a KIP-848 client that already has the address of broker
// 0.
func openConsumer(
	t *testing.T, c *embedded.Cluster, conf *sarama.Config, request time.Duration,
) (*groupclient.Client, <-chan groupclient.Delivery) {
	t.Helper()
	arrived, brokers := make(chan groupclient.Delivery, 10), conn.NewDirectory(nil)
	brokers.Set(0, c.Addrs()[0])
	conf.Version = sarama.V4_0_0_0
	l := groupclient.New(groupclient.Config{
		Sarama: conf, Brokers: brokers, Group: "billing", Request: request,
	}, func(d groupclient.Delivery) { arrived <- d })
	t.Cleanup(l.Close)
	return l, arrived
}

func TestConsumerProtocolOnOldBroker(t *testing.T) {
	embeddedtest.Virtual(t, testConsumerProtocolOnOldBroker)
}

func testConsumerProtocolOnOldBroker(t *testing.T) {
	c := start(t, 1, kfake.MaxVersions(kversion.V3_4_0()))
	l, arrived := openConsumer(t, c, c.Config("test"), time.Minute)
	beat := ask[wire.ConsumerHeartbeatReply](t, l, arrived, group(1, 0, wire.ConsumerHeartbeat{}))
	described := ask[wire.ConsumerDescribeReply](t, l, arrived, group(2, 0, wire.ConsumerDescribe{}))
	if beat.Code != wire.UnsupportedVersion || described.Code != wire.UnsupportedVersion {
		t.Errorf("heartbeat: %v, describe: %v", beat.Code, described.Code)
	}
}

func TestConsumerProtocolEmptyResponses(t *testing.T) {
	embeddedtest.Virtual(t, testConsumerProtocolEmptyResponses)
}

func testConsumerProtocolEmptyResponses(t *testing.T) {
	c := start(t, 1)
	for _, key := range []kmsg.Key{kmsg.OffsetCommit, kmsg.ConsumerGroupDescribe} {
		embeddedtest.Control(t, c.Fake(), key, func(r kmsg.Request) (kmsg.Response, error, bool) {
			return r.ResponseKind(), nil, true
		})
	}
	l, arrived := openConsumer(t, c, c.Config("test"), time.Minute)
	commit := wire.Commit{Group: "billing", Offsets: []wire.Offset{at("orders", 0, 1)}}
	codes := ask[wire.CommitReply](t, l, arrived, offsets(1, 0, commit)).Codes
	if !slices.Equal(codes, []wire.Code{wire.NetworkException}) {
		t.Errorf("commit: %v", codes)
	}
	l.Send(group(2, 0, wire.ConsumerDescribe{Group: "billing"}))
	broke(t, arrived, membership.Group)
	if !strings.Contains(l.LastError().Error(), "0 groups") {
		t.Error(l.LastError())
	}
}

func TestConsumerProtocolUnknownBroker(t *testing.T) {
	embeddedtest.Virtual(t, testConsumerProtocolUnknownBroker)
}

func testConsumerProtocolUnknownBroker(t *testing.T) {
	c := start(t, 1)
	l, arrived := openConsumer(t, c, c.Config("test"), time.Minute)
	l.Send(group(1, 99, wire.ConsumerHeartbeat{}))
	broke(t, arrived, membership.Group)
	if !strings.Contains(l.LastError().Error(), "broker 99 is not known") {
		t.Error(l.LastError())
	}
}

// A patientDialer ignores deadlines, so that a stall cannot fail a dial.
type patientDialer struct{ embeddedtest.Dialer }

func (d patientDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return d.Dialer.DialContext(context.WithoutCancel(ctx), network, addr)
}

// This test needs real time, as Sarama holds a mutex while it authenticates.
func TestConsumerProtocolSilentAuthentication(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	silence(t, c, kmsg.SASLHandshake)
	conf := c.Config("test")
	conf.Net.SASL.Enable = true
	conf.Net.SASL.User = "alice"
	conf.Net.SASL.Password = "password"
	conf.Net.DialTimeout = time.Millisecond
	conf.Net.ReadTimeout = time.Hour
	conf.Net.Proxy.Enable = true
	conf.Net.Proxy.Dialer = patientDialer{}
	l, arrived := openConsumer(t, c, conf, 200*time.Millisecond)
	l.Send(group(1, 0, wire.ConsumerHeartbeat{}))
	broke(t, arrived, membership.Group)
	if !errors.Is(l.LastError(), conn.ErrSilent) {
		t.Error(l.LastError())
	}
}
