package groupclient_test

import (
	"context"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A hostFault is what the target's host does with a dial.
type hostFault int

const (
	logsInSlowly hostFault = iota
	hangs                  // after it has accepted the connection
	hasVanished
)

const slowLogin = 1500 * time.Millisecond

// The coordinator moves from one broker to the next.
const (
	formerNode int32 = iota
	newNode
	otherNode
)

// A failoverRig is a client that has lost its coordinator, and the client's
// dialer. Lookups name the node in named.
type failoverRig struct {
	t       *testing.T
	client  *groupclient.Client
	arrived <-chan groupclient.Delivery
	named   atomic.Int32

	upstream conn.Dialer
	fault    hostFault
	target   int32  // the node that is dialled
	faulty   string // its address
	failing  atomic.Bool
}

func newFailoverRig(t *testing.T, target int32, fault hostFault) *failoverRig {
	c := start(t, 3)
	conf := c.Config("test")
	client := connect(t, c.Addrs(), conf)
	brokers := directory(client)
	r := &failoverRig{t: t, upstream: conf.Net.Proxy.Dialer, fault: fault}
	r.target, r.faulty = target, brokers.Addr(target)
	conf.Net.Proxy.Dialer = r
	r.client, r.arrived = open(t, client)

	embeddedtest.Control(t, c.Fake(), kmsg.FindCoordinator, func(q kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		node := r.named.Load()
		host, port, _ := net.SplitHostPort(brokers.Addr(node))
		number, _ := strconv.Atoi(port)
		response := q.ResponseKind().(*kmsg.FindCoordinatorResponse)
		response.NodeID = node
		response.Host, response.Port = host, int32(number)
		response.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{
			{Key: "billing", NodeID: node, Host: host, Port: int32(number)},
		}
		return response, nil, true
	})

	locate(t, r.client, r.arrived)
	ask[wire.HeartbeatReply](t, r.client, r.arrived, group(2, formerNode, wire.Heartbeat{Group: "billing"}))
	synctest.Wait() // the first lookup's early dial must not pass for one after the loss
	return r
}

func (r *failoverRig) Dial(network, addr string) (net.Conn, error) {
	return r.DialContext(context.Background(), network, addr)
}

func (r *failoverRig) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if addr != r.faulty || !r.failing.Load() {
		return r.upstream.Dial(network, addr)
	}

	switch r.fault {
	case hasVanished:
		<-ctx.Done()
		return nil, ctx.Err()
	case hangs:
		near, _ := net.Pipe()
		return near, nil
	default:
		c, err := r.upstream.Dial(network, addr)
		return &slowConn{Conn: c}, err
	}
}

// A slowConn delays its first response.
type slowConn struct {
	net.Conn
	first sync.Once
}

func (c *slowConn) Read(b []byte) (int, error) {
	c.first.Do(func() { time.Sleep(slowLogin) })
	return c.Conn.Read(b)
}

// wantDial finds the target, and sends it a heartbeat while the brokers
// name another node.
func (r *failoverRig) wantDial(named int32, wantReply bool) {
	r.t.Helper()
	r.failing.Store(false)
	r.named.Store(r.target)
	locate(r.t, r.client, r.arrived)

	r.failing.Store(true)
	r.named.Store(named)
	began := time.Now()
	r.client.Send(group(3, r.target, wire.Heartbeat{Group: "billing"}))
	_, replied := next(r.t, r.arrived).Input.(membership.Replied)

	if took := time.Since(began); replied != wantReply || took > slowLogin {
		r.t.Errorf("got reply = %v after %v, want %v within %v", replied, took, wantReply, slowLogin)
	}
}

func TestDialDuringAFailover(t *testing.T) {
	embeddedtest.RunVirtual(t, "the former coordinator cancels no slow login", func(t *testing.T) {
		newFailoverRig(t, newNode, logsInSlowly).wantDial(formerNode, true)
	})

	embeddedtest.RunVirtual(t, "another stale name cancels only one", func(t *testing.T) {
		r := newFailoverRig(t, newNode, logsInSlowly)
		r.wantDial(otherNode, false)
		r.wantDial(otherNode, true)
	})

	embeddedtest.RunVirtual(t, "a host that accepts and hangs is left", func(t *testing.T) {
		newFailoverRig(t, newNode, hangs).wantDial(otherNode, false)
	})

	embeddedtest.RunVirtual(t, "the former coordinator is always left", func(t *testing.T) {
		r := newFailoverRig(t, formerNode, hangs)
		r.client.Break(membership.Group)
		r.wantDial(newNode, false)
		r.wantDial(newNode, false)
	})

	embeddedtest.RunVirtual(t, "a vanished host is always left", func(t *testing.T) {
		r := newFailoverRig(t, newNode, hasVanished)
		r.wantDial(formerNode, false)
		r.wantDial(otherNode, false)
		r.wantDial(otherNode, false)
	})
}
