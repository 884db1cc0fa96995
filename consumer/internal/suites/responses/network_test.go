package responses

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// Net.Proxy needs no test of its own, because these tests can reach the cluster
// only through the proxy dialer.

// firstTrouble waits for a BrokerTrouble, and returns how long that took.
func (s *stage) firstTrouble() time.Duration {
	s.T.Helper()
	began := time.Now()
	s.await(func() error {
		if len(events[consumer.BrokerTrouble](s)) == 0 {
			return errors.New("no BrokerTrouble")
		}
		return nil
	})
	return time.Since(began)
}

// A deafDialer makes connections on which writes block while the deaf flag is
// set.
type deafDialer struct {
	*faultnet.Proxy
	deaf atomic.Bool
}

type deafConn struct {
	net.Conn
	dialer  *deafDialer
	blocked net.Conn // a pipe that nobody reads
}

func (d *deafDialer) Dial(network, addr string) (net.Conn, error) {
	c, err := d.Proxy.Dial(network, addr)
	if err != nil {
		return nil, err
	}
	blocked, _ := net.Pipe()
	return &deafConn{c, d, blocked}, nil
}

func (c *deafConn) Write(b []byte) (int, error) {
	if c.dialer.deaf.Load() {
		return c.blocked.Write(b)
	}
	return c.Conn.Write(b)
}

func (c *deafConn) SetDeadline(t time.Time) error {
	return errors.Join(c.blocked.SetDeadline(t), c.Conn.SetDeadline(t))
}

func (c *deafConn) SetWriteDeadline(t time.Time) error {
	return errors.Join(c.blocked.SetWriteDeadline(t), c.Conn.SetWriteDeadline(t))
}

func (c *deafConn) Close() error { return errors.Join(c.blocked.Close(), c.Conn.Close()) }

func TestTimeoutSettings(t *testing.T) {
	slowDial := func(d time.Duration) func(string) error {
		return func(string) error { time.Sleep(d); return nil }
	}
	for _, takes := range []time.Duration{4 * time.Second, 20 * time.Second} {
		setting(t, fmt.Sprint("DialTimeout allows ", takes), func(_ *testing.T, s *stage, _ *sarama.Config) {
			s.SetOnDial(slowDial(takes)) // the default is 30 s
			s.start()
			s.await(s.settled)
			s.checkRecords(false)
		})
	}
	setting(t, "DialTimeout bounds the first dials", func(t *testing.T, s *stage, c *sarama.Config) {
		c.Net.DialTimeout = time.Second
		s.SetOnDial(slowDial(2 * time.Second))
		s.start()
		time.Sleep(time.Minute)
		if !s.Ended() || s.Result() == nil || len(s.Sent(always)) > 0 {
			t.Errorf("%d requests were sent; Ready: %v", len(s.Sent(always)), s.Ready())
		}
	})
	setting(t, "DialTimeout bounds later dials", func(t *testing.T, s *stage, c *sarama.Config) {
		c.Net.DialTimeout = time.Second
		s.read()
		s.SetOnDial(slowDial(2 * time.Second))
		s.Disconnect()
		time.Sleep(time.Millisecond)
		began := time.Now()
		time.Sleep(20 * time.Second)
		if len(s.Sent(began)) > 0 {
			t.Errorf("%d requests were sent", len(s.Sent(began)))
		}
		s.SetOnDial(nil)
		s.produce()
		s.await(s.settled)
	})
	slow := func(d time.Duration) fault {
		return fault{edit: func(_ *stage, x *exchange) { x.Forward(); x.Wait(d) }}
	}
	for _, key := range []kmsg.Key{
		kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetFetch, kmsg.OffsetCommit, kmsg.FindCoordinator,
	} {
		setting(t, "ReadTimeout allows a slow "+key.Name(), func(_ *testing.T, s *stage, _ *sarama.Config) {
			s.inject(key, slow(12*time.Second), 0) // the default is 30 s
			s.start()
			s.await(s.settled)
			s.checkRecords(false)
		})
	}
	setting(t, "ReadTimeout bounds a fetch", func(t *testing.T, s *stage, c *sarama.Config) {
		c.Net.ReadTimeout = time.Second
		s.read()
		s.inject(kmsg.Fetch, slow(2*time.Second), 0)
		if took := s.firstTrouble(); took > 5*time.Second {
			t.Errorf("reported after %v", took)
		}
		time.Sleep(5 * time.Second)
		before := s.position(victim)
		s.produceFor(time.Minute)
		if s.position(victim) != before {
			t.Error("a response was taken after the timeout")
		}
	})
	setting(t, "WriteTimeout", func(t *testing.T, s *stage, c *sarama.Config) {
		dialer := &deafDialer{Proxy: s.Proxy}
		c.Net.WriteTimeout, c.Net.Proxy.Dialer = 200*time.Millisecond, dialer
		s.read()
		dialer.deaf.Store(true)
		if took := s.firstTrouble(); took > 1500*time.Millisecond {
			t.Errorf("reported after %v", took)
		}
		dialer.deaf.Store(false)
		s.produce()
		s.await(s.settled)
	})
}

// certificate returns a server's TLS configuration, and a CA pool that trusts
// its certificate.
func certificate(s *stage) (*tls.Config, *x509.CertPool) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	s.must(err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	s.must(err)
	leaf, err := x509.ParseCertificate(der)
	s.must(err)
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}, roots
}

func TestSecuritySettings(t *testing.T) {
	setting(t, "TLS", func(_ *testing.T, s *stage, c *sarama.Config) {
		server, roots := certificate(s)
		server.ClientAuth = tls.RequireAnyClientCert
		s.TLS = server
		c.Net.TLS.Enable, c.Net.TLS.Config = true, &tls.Config{RootCAs: roots, Certificates: server.Certificates}
		s.read()
		s.checkRecords(false)
	})
	setting(t, "TLS verifies the broker", func(t *testing.T, s *stage, c *sarama.Config) {
		s.TLS, _ = certificate(s)
		c.Net.TLS.Enable, c.Net.TLS.Config = true, &tls.Config{RootCAs: x509.NewCertPool()}
		s.start()
		time.Sleep(time.Minute)
		s.checkFatal(row{says: "certificate"})
		if n := len(s.Sent(always)); n > 0 {
			t.Errorf("%d requests were sent", n)
		}
	})
	for _, secure := range []bool{false, true} {
		bubble(t, fmt.Sprintf("SASL re-authentication, TLS %t", secure), func(t *testing.T) {
			const lifetime = 10 * time.Second
			s := newExpiringStage(t, lifetime, secure)
			s.read()
			s.produceFor(time.Minute)
			s.await(s.settled)
			s.checkRecords(false)
			s.checkLogins(lifetime)
		})
	}
}

// newExpiringStage returns a stage whose SASL sessions expire. A secure one uses
// TLS too.
func newExpiringStage(t *testing.T, lifetime time.Duration, secure bool) *stage {
	s := newSecureStage(t, []kgo.Opt{kgo.SASL(plain.Auth{User: "alice", Pass: "pw"}.AsMechanism())},
		kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "pw"),
		kfake.BrokerConfigs(map[string]string{
			"connections.max.reauth.ms": strconv.FormatInt(lifetime.Milliseconds(), 10),
		}))
	c := s.config.Sarama
	c.Net.SASL.Enable = true
	c.Net.SASL.User = "alice"
	c.Net.SASL.Password = "pw"
	if secure {
		c.Net.TLS.Enable, c.Net.TLS.Config = true, &tls.Config{}
		s.TLS, c.Net.TLS.Config.RootCAs = certificate(s)
	}
	return s
}

// checkLogins checks that no request was sent in an expired SASL session, and
// that a fetch connection has re-authenticated several times.
func (s *stage) checkLogins(lifetime time.Duration) {
	logins, renewed := map[int][]time.Time{}, false
	for _, r := range s.Sent(always) {
		key, times := kmsg.Key(r.Key()), logins[r.Link]
		switch {
		case key == kmsg.SASLAuthenticate:
			logins[r.Link] = append(times, r.At)
		case key == kmsg.ApiVersions, key == kmsg.SASLHandshake:
		case len(times) == 0 || r.At.Sub(times[len(times)-1]) >= lifetime:
			s.T.Fatalf("%s was sent at %v, after logins at %v", key.Name(), r.At, times)
		case key == kmsg.Fetch && len(times) > 3:
			renewed = true
		}
	}
	if got := events[consumer.BrokerTrouble](s); !renewed || len(got) > 0 {
		s.T.Errorf("a fetch connection has renewed its login: %t; BrokerTrouble: %v", renewed, got)
	}
}

// This test runs in real time, because the resolver reads the hosts file. Any
// DNS query would go to the proxy, which can reach only the fake cluster.
func TestResolveCanonicalBootstrapServers(t *testing.T) {
	offline := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("no DNS in this test")
	}}
	names, err := offline.LookupAddr(t.Context(), "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.TrimSuffix(names[0], ".") + ":9092"
	s := newStage(t)
	s.config.Brokers = []string{"127.0.0.1:9092"}
	s.config.Sarama.Net.ResolveCanonicalBootstrapServers = true
	s.start()
	s.await(func() error {
		if len(s.Dialled(always)) == 0 {
			return errors.New("nothing was dialled")
		}
		return nil
	})
	if got := s.Dialled(always)[0].Addr; got != want {
		t.Errorf("the first dial went to %s, want %s", got, want)
	}
}
