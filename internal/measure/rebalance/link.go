package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	franzscram "github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/assignkit/assignkit/internal/kafka/scram"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

const (
	linkUser     = "bench"
	linkPassword = "bench-password"
)

// A link connects members to brokers through a delaying proxy. TLS ends at the
// proxy, and SCRAM at the broker. franz-go cannot cache SCRAM's keys, so every
// client derives them for each connection.
type link struct {
	brokers []string
	proxy   *faultnet.Proxy
	tls     *tls.Config // for clients
}

// newLink returns a link to a cluster that was started with SASL.
func newLink(cluster *kafkatest.Cluster, roundTrip time.Duration) (*link, error) {
	keystore := cluster.Keystore(0)
	cert, err := tls.LoadX509KeyPair(keystore, keystore)
	if err != nil {
		return nil, err
	}
	proxy := faultnet.New(new(net.Dialer).DialContext)
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	proxy.SetRoundTrip(roundTrip)
	roots := x509.NewCertPool()
	roots.AddCert(cert.Leaf)
	return &link{cluster.SecureAddrs(), proxy, &tls.Config{RootCAs: roots, ServerName: "localhost"}}, nil
}

// install makes Sarama or assignkit use the link.
func (l *link) install(conf *sarama.Config) {
	conf.Net.Proxy.Enable = true
	conf.Net.Proxy.Dialer = l.proxy
	conf.Net.TLS.Enable = true
	conf.Net.TLS.Config = l.tls
	conf.Net.SASL.Enable = true
	conf.Net.SASL.User = linkUser
	conf.Net.SASL.Password = linkPassword
	conf.Net.SASL.Mechanism = sarama.SASLTypeSCRAMSHA256
	conf.Net.SASL.SCRAMClientGeneratorFunc = scram.For(sarama.SASLTypeSCRAMSHA256)
}

// franzOptions returns the options that make franz-go use the link.
func (l *link) franzOptions() []kgo.Opt {
	auth := franzscram.Auth{User: linkUser, Pass: linkPassword}
	return []kgo.Opt{kgo.Dialer(l.dialTLS), kgo.SASL(auth.AsSha256Mechanism())}
}

// dialTLS leaves the handshake to the first write, as Sarama does.
func (l *link) dialTLS(_ context.Context, network, addr string) (net.Conn, error) {
	conn, err := l.proxy.Dial(network, addr)
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, l.tls), nil
}
