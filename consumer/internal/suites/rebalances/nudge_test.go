package rebalances

import (
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/group/nudge"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// nudgedConfig configures a member that listens for nudges: UDP datagrams that
// announce a rebalance. Its heartbeat interval is longer than the test.
func nudgedConfig(brokers []string) consumer.Config {
	cfg := config(brokers, "g", "orders")
	cfg.HeartbeatInterval = 4 * time.Minute
	cfg.SessionTimeout = 5 * time.Minute
	cfg.Nudge.Listen = "127.0.0.1:0"
	return cfg
}

// countHeartbeats counts the heartbeats that a cluster receives.
func countHeartbeats(c *kfake.Cluster) *atomic.Int64 {
	n := &atomic.Int64{}
	c.ControlKey(int16(kmsg.Heartbeat), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		n.Add(1)
		return nil, nil, false
	})
	return n
}

// addSecondMember starts member b, and makes member a rejoin so that the
// rebalance completes.
func addSecondMember(a, b *member) {
	a.T.Helper()
	b.StartHandler(nil)
	a.Polls("a rebalance", func() bool { return a.Rejoin("a member has joined") == nil && b.Ready() == nil })

	b.WaitOwned(2)
	a.WaitOwned(2)
}

func freeUDPAddr(t *testing.T) string {
	t.Helper()
	l, err := nudge.Listen("127.0.0.1:0", func(nudge.Key) {})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// The remaining member rebalances at once, although its heartbeats are minutes
// apart.
func TestLeavingMemberNudgesItsPeers(t *testing.T) {
	t.Parallel()
	ways := map[string]func(*member){
		"without hand-over": func(m *member) { m.Cancel() },
		"with hand-over":    func(m *member) { go func() { _ = m.Close() }() },
	}

	for name, leave := range ways {
		t.Run(name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
			a := start(t, "a", nudgedConfig(cluster.Addrs()), nil)
			a.WaitOwned(4)
			cfg := nudgedConfig(cluster.Addrs())
			cfg.CloseTimeout = 5 * time.Minute // a hand-over may take a third of CloseTimeout
			b := newMember(t, "b", cfg)
			addSecondMember(a, b)

			leave(b)

			a.WaitOwned(4)
			if err := b.Result(); err != nil {
				t.Errorf("Run = %v, want nil", err)
			}
		})
	}
}

func TestNudgesFromOutsideTheGroupAreIgnored(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
	heartbeats := countHeartbeats(cluster.Fake())
	cfg := nudgedConfig(cluster.Addrs())
	cfg.Nudge.Listen = freeUDPAddr(t)
	a := start(t, "a", cfg, nil)
	a.WaitOwned(4)
	to := []netip.AddrPort{netip.MustParseAddrPort(cfg.Nudge.Listen)}
	sendWrongKeys := func() {
		for i := range 100 {
			nudge.Send(to, nudge.Key{byte(i)})
		}
	}

	// The member is alone, so no peer's nudge can cause a heartbeat.
	sendWrongKeys()
	time.Sleep(300 * time.Millisecond) // nudges cause at most one heartbeat in 200 ms
	if n := heartbeats.Load(); n != 0 {
		t.Fatalf("%d heartbeats followed the datagrams, want 0", n)
	}

	// A peer's nudge still works when it follows such datagrams.
	b := newMember(t, "b", nudgedConfig(cluster.Addrs()))
	addSecondMember(a, b)
	sendWrongKeys()
	b.Cancel()
	a.WaitOwned(4)
}

func TestMemberRunsIfItsNudgePortIsInUse(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		taken, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer taken.Close()
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Nudge.Listen = taken.LocalAddr().String()
		cfg.Nudge.Advertise = taken.LocalAddr().String()

		a := start(t, "a", cfg, nil)
		a.WaitOwned(4)

		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitOwned(2)
		a.Closes()
		b.WaitOwned(4)
	})
}

func TestNewChecksNudgeAddresses(t *testing.T) {
	tests := map[string]struct {
		listen, advertise string
		want              string // a part of the error's text; "" for no error
	}{
		"off":                       {},
		"loopback":                  {listen: "127.0.0.1:0"},
		"wildcard, advertised":      {listen: "0.0.0.0:9777", advertise: "10.0.0.7:9777"},
		"advertised without a port": {listen: ":9777", advertise: "10.0.0.7:0"},
		"only advertised":           {advertise: "10.0.0.7:1", want: "Nudge.Advertise needs Nudge.Listen"},
		"no colon":                  {listen: "9777", want: `invalid address "9777"`},
		"no host":                   {listen: ":9777", want: "set Nudge.Advertise"},
		"IPv4 wildcard":             {listen: "0.0.0.0:0", want: "set Nudge.Advertise"},
		"IPv6 wildcard":             {listen: "[::]:0", want: "set Nudge.Advertise"},
		"advertised host name": {
			listen: "127.0.0.1:0", advertise: "some-host:9777", want: "use an IP address and port",
		},
	}

	for name, test := range tests {
		cfg := config([]string{"127.0.0.1:1"}, "g", "orders") // New neither connects nor listens
		cfg.Nudge = consumer.Nudge{Listen: test.listen, Advertise: test.advertise}

		_, err := consumer.New(cfg)

		if test.want == "" && err != nil {
			t.Errorf("%s: New = %v, want nil", name, err)
		}
		if test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%s: New = %v, want an error with %q", name, err, test.want)
		}
	}
}
