package transact_test

import (
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// withLogin returns a configuration with SASL. The brokers refuse its logins
// while refuse is set.
func withLogin(t *testing.T, c *embedded.Cluster, refuse *atomic.Bool) transact.Config {
	answer(t, c, kmsg.SASLHandshake, 1<<30, kmsg.Request.ResponseKind)
	answer(t, c, kmsg.SASLAuthenticate, 1<<30, func(r kmsg.Request) kmsg.Response {
		response := r.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		if refuse.Load() {
			response.ErrorCode = kerr.SaslAuthenticationFailed.Code
		}
		return response
	})
	cfg := config(c, "a")
	sasl := &cfg.Consumer.Sarama.Net.SASL
	sasl.Enable, sasl.Mechanism = true, sarama.SASLTypePlaintext
	sasl.User, sasl.Password = "user", "password"
	return cfg
}

func TestRefusedLoginPasses(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 5)
		var refuse atomic.Bool
		a := start(t, withLogin(t, c, &refuse), copying)
		waitCommitted(t, c, 1, 5)
		refuse.Store(true)
		answer(t, c, kmsg.EndTxn, 1, endTxn(kerr.ProducerFenced)) // the session needs a new producer
		embeddedtest.Produce(t, c, in, 0, 5)
		a.awaitUnready("SASL")
		refuse.Store(false)
		waitCommitted(t, c, 1, 10)
		a.closes()
		once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 10})
	})
}

func TestRefusedFirstLoginEndsRun(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		var refuse atomic.Bool
		refuse.Store(true)
		cfg := withLogin(t, startCluster(t, 1, 0), &refuse)
		began := time.Now()
		err := start(t, cfg, copying).Result()
		if !errors.Is(err, sarama.ErrSASLAuthenticationFailed) || time.Since(began) > time.Second {
			t.Errorf("Run returned %v after %v", err, time.Since(began))
		}
	})
}

// A lateDialer refuses connections until a time.
type lateDialer struct{ from time.Time }

func (d lateDialer) Dial(network, addr string) (net.Conn, error) {
	if time.Now().Before(d.from) {
		return nil, syscall.ECONNREFUSED
	}
	return embeddedtest.Dialer{}.Dial(network, addr)
}

func TestBrokersStartLate(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 5)
		cfg := config(c, "a")
		cfg.Consumer.Sarama.Net.Proxy.Dialer = lateDialer{time.Now().Add(3 * time.Second)}
		a := start(t, cfg, copying)
		waitCommitted(t, c, 1, 5)
		a.closes()
	})
}

func TestOutcomeCheckIsRetried(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 5)
		a := start(t, config(c, "a"), copying)
		waitCommitted(t, c, 1, 5)
		fault := embeddedtest.Inject(t, c.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: in, Err: kerr.UnknownTopicOrPartition, Count: -1,
		})
		answer(t, c, kmsg.EndTxn, 1, endTxn(kerr.ProducerFenced))
		embeddedtest.Produce(t, c, in, 0, 5)
		a.awaitUnready("does not exist")
		fault.Remove()
		waitCommitted(t, c, 1, 10)
		a.closes()
		once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 10})
	})
}

// Event Hubs answers a throttled write with POLICY_VIOLATION.
func TestWriteFailsWhileThrottled(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 1)
		answer(t, c, kmsg.Produce, 3, produce(kerr.PolicyViolation))
		a := start(t, config(c, "a"), copying)
		waitCommitted(t, c, 1, 1)
		a.closes()
	})
}
