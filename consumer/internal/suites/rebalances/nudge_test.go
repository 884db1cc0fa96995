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

// seldom configures a member whose heartbeat interval is longer than the test.
func seldom(brokers []string) consumer.Config {
	cfg := config(brokers, "g", "orders")
	cfg.HeartbeatInterval, cfg.SessionTimeout = 4*time.Minute, 5*time.Minute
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

// A leaving member notifies the others by UDP, with or without hand-over. They
// rebalance at once, although their heartbeats are minutes apart.
func TestNudgedByWhoLeaves(t *testing.T) {
	t.Parallel()
	for _, prompt := range []bool{true, false} {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		a := start(t, "a", seldom(cluster.Addrs()), nil)
		a.WaitOwned(4)
		quick := seldom(cluster.Addrs())
		quick.CloseTimeout = 5 * time.Minute // a hand-over may take a third of CloseTimeout
		b := newMember(t, "b", quick)
		joinBeside(t, a, b)
		if prompt {
			b.Cancel()
		} else {
			go func() { _ = b.Close() }()
		}
		a.WaitOwned(4)
		if err := b.Result(); err != nil {
			t.Error(err)
		}
	}
}

// joinBeside starts member b, and makes member a rejoin so that the rebalance
// completes.
func joinBeside(t *testing.T, a, b *member) {
	t.Helper()
	b.StartHandler(nil)
	a.Polls("a round", func() bool { return a.Rejoin("somebody has come") == nil && b.Ready() == nil })
	b.WaitOwned(2)
	a.WaitOwned(2)
}

// Datagrams from outside the group are ignored.
func TestNudgesOfStrangers(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
	beats := countHeartbeats(cluster.Fake())
	cfg := seldom(cluster.Addrs())
	cfg.Nudge.Listen = freeUDP(t)
	a := start(t, "a", cfg, nil)
	a.WaitOwned(4)
	to := []netip.AddrPort{netip.MustParseAddrPort(cfg.Nudge.Listen)}
	flood := func() {
		for i := range 100 {
			nudge.Send(to, nudge.Key{byte(i)})
		}
	}
	// The member is alone, so no peer's nudge can cause a heartbeat.
	flood()
	time.Sleep(300 * time.Millisecond) // nudges cause at most one heartbeat in 200 ms
	if n := beats.Load(); n != 0 {
		t.Fatalf("%d heartbeats followed the datagrams", n)
	}
	b := newMember(t, "b", seldom(cluster.Addrs()))
	joinBeside(t, a, b)
	flood()
	b.Cancel() // when member a gets b's leave notification, it has received all earlier datagrams
	a.WaitOwned(4)
}

func freeUDP(t *testing.T) string {
	t.Helper()
	l, err := nudge.Listen("127.0.0.1:0", func(nudge.Key) {})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// A member still consumes if the UDP port in Nudge.Listen is already in use.
func TestNudgesUnheard(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		cfg := config(cluster.Addrs(), "g", "orders")
		taken, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer taken.Close()
		cfg.Nudge.Listen, cfg.Nudge.Advertise = taken.LocalAddr().String(), taken.LocalAddr().String()
		a := start(t, "a", cfg, nil)
		a.WaitOwned(4)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitOwned(2)
		a.Closes()
		b.WaitOwned(4)
	})
}

func TestNudgeConfig(t *testing.T) {
	for _, test := range []struct{ listen, advertise, want string }{
		{"", "", ""},
		{"127.0.0.1:0", "", ""},
		{"0.0.0.0:9777", "10.0.0.7:9777", ""},
		{":9777", "10.0.0.7:0", ""},
		{"", "10.0.0.7:1", "Nudge.Advertise needs Nudge.Listen"},
		{"9777", "", `invalid address "9777"`},
		{":9777", "", "set Nudge.Advertise"},
		{"0.0.0.0:0", "", "set Nudge.Advertise"},
		{"[::]:0", "", "set Nudge.Advertise"},
		{"127.0.0.1:0", "some-host:9777", "use an IP address and port"},
	} {
		cfg := config([]string{"127.0.0.1:1"}, "g", "orders")
		cfg.Nudge = consumer.Nudge{Listen: test.listen, Advertise: test.advertise}
		_, err := consumer.New(cfg)
		if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%+v: %v", cfg.Nudge, err)
		}
	}
}
