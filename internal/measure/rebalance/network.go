package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	franzscram "github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/assignkit/assignkit/internal/kafka/scram"
	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// networkName names the scenario with a restart and a join over a [link].
const networkName = "network"

var roundTrips = []time.Duration{2 * time.Millisecond, 20 * time.Millisecond, 80 * time.Millisecond}

// A trip is one client at one round trip time.
type trip struct {
	client    string
	roundTrip time.Duration
}

// measureNetwork warms up the brokers with one run of each client. Then clients
// and round trip times take turns.
func (r *runner) measureNetwork(ctx context.Context, cluster *kafkatest.Cluster) ([]table, error) {
	list := r.choose(assignkitClient, saramaEager, franzClient)
	for _, c := range list {
		if _, err := r.runOverLink(ctx, cluster, c, 0, 0); err != nil {
			return nil, fmt.Errorf("warming up the brokers: %w", err)
		}
	}

	results := map[trip][]result{}
	for run := range r.runs {
		for _, roundTrip := range roundTrips {
			for _, c := range list {
				measured, err := r.runOverLink(ctx, cluster, c, roundTrip, run)
				if err != nil {
					return nil, err
				}
				key := trip{c.name, roundTrip}
				results[key] = append(results[key], measured)
			}
		}
	}
	columns := r.choose(assignkitClient, franzClient, saramaEager)
	return []table{networkTable(stringsOf(columns), results)}, nil
}

// networkTable returns a row for each measure and round trip time, and a column
// for each client.
func networkTable(clients []string, results map[trip][]result) table {
	t := table{append([]string{"measure", "round trip"}, clients...)}
	add := func(measure string, figure func(result) float64) {
		for _, roundTrip := range roundTrips {
			row := []string{measure, fmt.Sprintf("%.0f ms", ms(roundTrip))}
			for _, name := range clients {
				row = append(row, fmt.Sprintf("%.0f ms", stats.MedianOf(results[trip{name, roundTrip}], figure)))
			}
			t = append(t, row)
		}
	}
	add("restart to first record", func(r result) float64 { return ms(r.restart) })
	add("pause of a moved partition", func(r result) float64 { return stats.Median(r.windows[0].moved) })
	return t
}

// runOverLink restarts a lone member, and then lets a second member join.
func (r *runner) runOverLink(
	ctx context.Context, cluster *kafkatest.Cluster, c client, roundTrip time.Duration, run int,
) (result, error) {
	l, err := newLink(cluster, roundTrip)
	if err != nil {
		return result{}, err
	}
	defer l.proxy.Disconnect()

	sc := scenario{name: fmt.Sprint(networkName, " at ", roundTrip)}
	sc.adapt = func(s *settings) { s.quiet = time.Second }
	sc.play = func(g *stage, run int) error {
		if err := g.restartOver(l); err != nil {
			return err
		}
		if err := g.form(run); err != nil {
			return err
		}
		return g.watch(func() error { return g.start("b") })
	}
	measured, err := r.runOnce(ctx, cluster.Addrs(), sc, c, run)
	if err == nil && len(measured.windows[0].moved) == 0 {
		err = fmt.Errorf("%s, %s: no partition moved in the join", sc, c)
	}
	return measured, err
}

// restartOver starts a lone member of a group with committed offsets, and notes
// the time to its first record. It and all later members use the link.
func (s *stage) restartOver(l *link) error {
	committed, err := s.commitAndLeave()
	if err != nil {
		return err
	}
	s.link = l
	before := s.journal.delivered()
	started := time.Now()
	if err := s.start("a"); err != nil {
		return err
	}
	if err := s.until("the restarted member reads", func() bool { return s.journal.delivered() > before }); err != nil {
		return err
	}
	first := s.journal.deliveredSince(before)[0]
	if want := committed[first.partition]; first.offset != want {
		return fmt.Errorf("partition %d resumed at offset %d, want %d", first.partition, first.offset, want)
	}
	s.result.restart = first.at.Sub(started)
	return nil
}

// commitAndLeave runs a member that reads every partition and leaves. It
// returns the committed offsets once each partition has a later record.
func (s *stage) commitAndLeave() ([]int64, error) {
	const name = "predecessor"
	if err := s.start(name); err != nil {
		return nil, err
	}
	if err := s.settle(); err != nil {
		return nil, err
	}
	if err := s.stop(name); err != nil {
		return nil, err
	}

	response, err := s.admin.ListConsumerGroupOffsets(s.topic, nil) // nil asks for all partitions
	if err != nil {
		return nil, err
	}
	committed := make([]int64, s.settings.partitions)
	for p := range s.settings.partitions {
		block := response.GetBlock(s.topic, p)
		if block == nil || block.Offset <= 0 {
			return nil, fmt.Errorf("partition %d has no committed offset before the restart", p)
		}
		committed[p] = block.Offset
	}
	return committed, s.until("new records exist", func() bool { return s.producer.fewest() > slices.Max(committed) })
}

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
