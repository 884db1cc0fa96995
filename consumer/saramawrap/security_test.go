package saramawrap_test

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/internal/kafka/scram"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

const saslUser, saslPassword = "billing", "secret"

var saslMechanisms = []sarama.SASLMechanism{
	sarama.SASLTypePlaintext, sarama.SASLTypeSCRAMSHA256, sarama.SASLTypeSCRAMSHA512,
}

// securely returns a change of the configuration that turns on TLS and SASL.
func (r *rig) securely(authority *kafkatest.Authority, mechanism sarama.SASLMechanism) func(*sarama.Config) {
	certificate, err := os.ReadFile(authority.File)
	r.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)

	return func(c *sarama.Config) {
		c.Net.TLS.Enable = true
		c.Net.TLS.Config = &tls.Config{RootCAs: roots, ServerName: "localhost"}
		c.Net.SASL.Enable = true
		c.Net.SASL.Mechanism = mechanism
		c.Net.SASL.User, c.Net.SASL.Password = saslUser, saslPassword
		c.Net.SASL.SCRAMClientGeneratorFunc = scram.For(mechanism)
	}
}

// rejoinInTurn starts a cooperative group, in which the leader and the follower
// call Rejoin. Each call must cost one generation, no callback and no session.
func (r *rig) rejoinInTurn(adjust func(*sarama.Config)) (leader, follower *app) {
	s := adjusted(with(cooperativeSticky), func(c *sarama.Config) {
		c.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
		adjust(c)
	})
	leader = r.start("a", s)
	r.settle(leader)
	follower = r.start("b", s)
	r.awaitEqualShares(leader, follower)
	follower.WaitOwned(r.partitions / 2)
	follower.waitFor("setup")
	steps := leader.steps() + ", " + follower.steps()

	_, first := r.settle(leader, follower)
	callers := []*app{leader, follower, follower, leader}
	for i, caller := range callers {
		r.must(caller.rejoin())
		r.awaitGeneration(first+int32(i)+1, leader, follower)
	}

	if got := leader.steps() + ", " + follower.steps(); got != steps {
		r.Errorf("got %q after Rejoin, want still %q", got, steps)
	}
	if _, got := r.settle(leader, follower); got != first+int32(len(callers)) {
		r.Errorf("%d calls of Rejoin cost %d generations, want one each", len(callers), got-first)
	}
	return leader, follower
}

// The brokers are on an in-memory network, which only the configured proxy
// dialer reaches. So the coordinator's connection and the temporary ones work
// only if they use the proxy, TLS and SASL.
func TestEveryConnectionUsesTheProxyTLSAndSASL(t *testing.T) {
	for _, mechanism := range saslMechanisms {
		t.Run(string(mechanism), func(t *testing.T) {
			t.Parallel()
			r := &rig{T: t, name: "orders", partitions: 2, handled: map[string]int{}}
			authority := kafkatest.NewAuthority(t)
			files := authority.Issue(t, "broker", time.Time{}, "localhost")
			certificate, err := tls.LoadX509KeyPair(files.Cert, files.Key)
			r.must(err)

			fake, err := kfake.NewCluster(
				kfake.NumBrokers(1), kfake.SeedTopics(2, r.name), kfake.ListenFn(embeddedtest.ListenInMemory),
				kfake.TLS(&tls.Config{Certificates: []tls.Certificate{certificate}}),
				kfake.EnableSASL(), kfake.Superuser(string(mechanism), saslUser, saslPassword),
			)
			r.must(err)
			t.Cleanup(fake.Close)
			r.addrs = fake.ListenAddrs()

			secure := r.securely(authority, mechanism)
			r.rejoinInTurn(func(c *sarama.Config) {
				secure(c)
				c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, embeddedtest.Dialer{}
			})
		})
	}
}
