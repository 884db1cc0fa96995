package groupclient_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func joining(id string) wire.Join {
	return wire.Join{Group: "billing", MemberID: id, Session: 10 * time.Second, Rebalance: time.Minute, Offers: []wire.Offer{{Name: "any", Metadata: []byte("x")}}}
}

func group(id uint64, node int32, body wire.Request) membership.Request {
	return membership.Request{ID: id, Lane: membership.Group, Node: node, Body: body}
}

func offsets(id uint64, node int32, body wire.Request) membership.Request {
	return membership.Request{ID: id, Lane: membership.Offsets, Node: node, Body: body}
}

// silence makes the cluster ignore requests with the given key. The returned
// channel receives a value for each such request.
func silence(t *testing.T, c *embedded.Cluster, key kmsg.Key) <-chan struct{} {
	came := make(chan struct{}, 100)
	embeddedtest.Control(t, c.Fake(), key, func(kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		came <- struct{}{}
		return nil, nil, true
	})
	return came
}

// Member metadata and assignments arrive unchanged and in order.
func TestBytesComeThrough(t *testing.T) { embeddedtest.Virtual(t, testBytesComeThrough) }

func testBytesComeThrough(t *testing.T) {
	c := start(t, 1)
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	odd := [][]byte{{}, {0xff, 0xff, 0xff, 0xff, 0, 1}, bytes.Repeat([]byte{0, 0x80}, 40_000)}
	body := joining("")
	body.InstanceID = "billing-1"
	body.ClientID = "test"
	body.Reason = "why not"
	body.Offers = nil
	for i, name := range []string{"zebra", "apple", "mango"} {
		body.Offers = append(body.Offers, wire.Offer{Name: name, Metadata: odd[2-i]})
	}
	var seen *kmsg.JoinGroupRequest
	c.Fake().ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		seen = r.(*kmsg.JoinGroupRequest)
		return nil, nil, false
	})
	joined := ask[wire.JoinReply](t, l, arrived, group(2, node, body))
	if joined.Code != wire.None || joined.Protocol != "zebra" || joined.Leader != joined.MemberID || len(joined.Members) != 1 {
		t.Fatalf("joined: %+v", joined)
	}
	if m := joined.Members[0]; m.ID != joined.MemberID || m.InstanceID != "billing-1" || !bytes.Equal(m.Metadata, odd[2]) {
		t.Errorf("the member: %s %s, %d bytes", m.ID, m.InstanceID, len(m.Metadata))
	}
	if seen.SessionTimeoutMillis != 10_000 || seen.RebalanceTimeoutMillis != 60_000 || seen.ProtocolType != "consumer" || seen.Reason == nil || *seen.Reason != "why not" {
		t.Errorf("the broker saw %+v", seen)
	}
	for i, p := range seen.Protocols {
		if p.Name != body.Offers[i].Name || !bytes.Equal(p.Metadata, body.Offers[i].Metadata) {
			t.Errorf("offer %d is %s with %d bytes", i, p.Name, len(p.Metadata))
		}
	}
	for i, given := range odd[1:] { // skip the empty assignment, which the fake cluster would replace
		synced := ask[wire.SyncReply](t, l, arrived, group(uint64(3+2*i), node, wire.Sync{Group: "billing", MemberID: joined.MemberID, InstanceID: "billing-1", Generation: joined.Generation,
			Assignments: []protocol.MemberAssignment{{ID: joined.MemberID, Assignment: given}}}))
		if synced.Code != wire.None || !bytes.Equal(synced.Assignment, given) {
			t.Errorf("synced: %v, %d bytes", synced.Code, len(synced.Assignment))
		}
		rejoin := body
		rejoin.MemberID, rejoin.Reason = joined.MemberID, ""
		rejoin.Offers = []wire.Offer{{Name: "zebra", Metadata: []byte{byte(i)}}}
		joined = ask[wire.JoinReply](t, l, arrived, group(uint64(4+2*i), node, rejoin))
	}
}

// Kafka error codes are delivered as replies, wherever the response carries
// them.
func TestCodes(t *testing.T) { embeddedtest.Virtual(t, testCodes) }

func testCodes(t *testing.T) {
	c := start(t, 1)
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	first := ask[wire.JoinReply](t, l, arrived, group(2, node, joining("")))
	if first.Code != wire.MemberIDRequired || first.MemberID == "" {
		t.Fatalf("a first join: %+v", first)
	}
	joined := ask[wire.JoinReply](t, l, arrived, group(3, node, joining(first.MemberID)))
	if joined.Code != wire.None {
		t.Fatalf("joined: %+v", joined)
	}
	if r := ask[wire.SyncReply](t, l, arrived, group(4, node, wire.Sync{Group: "billing", MemberID: first.MemberID, Generation: joined.Generation})); r.Code != wire.None {
		t.Errorf("sync: %v", r.Code)
	}
	if r := ask[wire.HeartbeatReply](t, l, arrived, group(5, node, wire.Heartbeat{Group: "billing", MemberID: first.MemberID, Generation: joined.Generation + 1})); r.Code != wire.IllegalGeneration {
		t.Errorf("heartbeat: %v", r.Code)
	}
	commit := wire.Commit{Group: "billing", MemberID: first.MemberID, Generation: joined.Generation, Offsets: []wire.Offset{at("payments", 1, 5), at("nowhere", 7, 5), at("orders", 0, 5)}}
	r := ask[wire.CommitReply](t, l, arrived, offsets(6, node, commit))
	if len(r.Codes) != 3 || r.Codes[0] != wire.None || r.Codes[1] != wire.UnknownTopicOrPartition || r.Codes[2] != wire.None {
		t.Errorf("commit: %v", r.Codes)
	}
	embeddedtest.Control(t, c.Fake(), kmsg.OffsetCommit, func(r kmsg.Request) (kmsg.Response, error, bool) {
		return r.ResponseKind(), nil, true
	})
	commit.Offsets = commit.Offsets[:1]
	if r := ask[wire.CommitReply](t, l, arrived, offsets(9, node, commit)); len(r.Codes) != 1 || r.Codes[0] != wire.NetworkException {
		t.Errorf("a commit whose answer is empty: %v", r.Codes)
	}
	long := strings.Repeat("é", 200) // 400 bytes; the limit falls inside a character
	var reason string
	c.Fake().ControlKey(int16(kmsg.LeaveGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		reason = *r.(*kmsg.LeaveGroupRequest).Members[0].Reason
		return nil, nil, false
	})
	if r := ask[wire.LeaveReply](t, l, arrived, offsets(7, node, wire.Leave{Group: "billing", MemberID: "nobody", Reason: long})); r.Code != wire.UnknownMemberID {
		t.Errorf("leaving as somebody else: %v", r.Code)
	}
	if len(reason) != 254 || !utf8.ValidString(reason) {
		t.Errorf("the reason has %d bytes", len(reason))
	}
	if r := ask[wire.LeaveReply](t, l, arrived, offsets(8, node, wire.Leave{Group: "billing", MemberID: first.MemberID, Reason: "done"})); r.Code != wire.None {
		t.Errorf("leaving: %v", r.Code)
	}
}

// Break cancels an unanswered JoinGroup immediately and delivers nothing. The
// next request reconnects.
func TestBreakEndsAJoin(t *testing.T) { embeddedtest.Virtual(t, testBreakEndsAJoin) }

func testBreakEndsAJoin(t *testing.T) {
	c := start(t, 1)
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	came := silence(t, c, kmsg.JoinGroup)
	l.Send(group(2, node, joining("")))
	<-came
	l.Send(group(3, node, joining(""))) // this request queues behind the first, and Break drops both
	l.Break(membership.Group)
	c.Fake().ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, nil, false })
	ask[wire.HeartbeatReply](t, l, arrived, group(4, node, wire.Heartbeat{Group: "billing", MemberID: "nobody"}))
	if len(came) != 0 {
		t.Error("the second join was sent")
	}
}

// A throttle time of an hour delays neither Break nor Close.
func TestThrottled(t *testing.T) { embeddedtest.Virtual(t, testThrottled) }

func testThrottled(t *testing.T) {
	embeddedtest.Throttled(t)
	c := start(t, 1)
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	embeddedtest.Control(t, c.Fake(), kmsg.Heartbeat, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		resp := r.ResponseKind().(*kmsg.HeartbeatResponse)
		resp.ThrottleMillis = 3_600_000
		return resp, nil, true
	})
	beat := wire.Heartbeat{Group: "billing", MemberID: "nobody"}
	ask[wire.HeartbeatReply](t, l, arrived, group(2, node, beat))
	l.Send(group(3, node, beat))
	time.Sleep(20 * time.Millisecond) // let the throttle begin; the test also passes if it has not
	l.Break(membership.Group)
	ask[wire.HeartbeatReply](t, l, arrived, group(4, node, beat))
	l.Send(group(5, node, beat))
	time.Sleep(20 * time.Millisecond)
	l.Close()
}

// Close cancels the requests on every connection, and nothing is delivered
// afterwards.
func TestCloseEndsAll(t *testing.T) { embeddedtest.Virtual(t, testCloseEndsAll) }

func testCloseEndsAll(t *testing.T) {
	c := start(t, 1)
	client := connect(t, c.Addrs(), c.Config("test"))
	l, arrived := open(t, client)
	node := locate(t, l, arrived)
	joins := silence(t, c, kmsg.JoinGroup)
	commits := silence(t, c, kmsg.OffsetCommit)
	finds := silence(t, c, kmsg.FindCoordinator)
	embeddedtest.Forbid(t, c.Fake(), kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}})
	l.Send(group(2, node, joining("")))
	l.Send(offsets(3, node, wire.Commit{Group: "billing", Offsets: []wire.Offset{at("orders", 0, 1)}}))
	l.Send(membership.Request{ID: 4, Lane: membership.Any, Node: -1, Body: wire.FindCoordinator{Group: "billing"}})
	<-joins
	<-commits
	<-finds
	l.Close()
	l.Send(group(5, node, joining("")))
	if len(arrived) != 0 {
		t.Errorf("delivered: %+v", (<-arrived).Input)
	}
	if _, err := l.Committed(t.Context(), parts("orders", 1)); err == nil {
		t.Errorf("a fetch after the end: %v", err)
	}
	l.Close()
}

// A broken connection fails all its queued requests, and the next request
// reconnects. Break invalidates earlier deliveries.
func TestDisconnected(t *testing.T) { embeddedtest.Virtual(t, testDisconnected) }

func testDisconnected(t *testing.T) {
	c := start(t, 1)
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	beat := wire.Heartbeat{Group: "billing", MemberID: "nobody"}
	came, both := make(chan struct{}), make(chan struct{})
	embeddedtest.Control(t, c.Fake(), kmsg.Heartbeat, func(kmsg.Request) (kmsg.Response, error, bool) {
		close(came)
		<-both
		return nil, context.Canceled, true
	})
	l.Send(group(2, node, beat))
	<-came
	l.Send(group(3, node, beat))
	close(both)
	broke(t, arrived, membership.Group)
	if err := l.LastError(); err == nil || !strings.Contains(err.Error(), c.Addrs()[0]) {
		t.Errorf("the error is %v", err)
	}
	// the reply must be for request 4, because request 3 was dropped
	ask[wire.HeartbeatReply](t, l, arrived, group(4, node, beat))
	if err := l.LastError(); err != nil {
		t.Errorf("it works again, and the error is %v", err)
	}
	l.Send(group(5, node, beat))
	d := next(t, arrived)
	l.Break(membership.Offsets)
	if !l.Current(d) {
		t.Error("another lane's end made it stale")
	}
	l.Break(membership.Group)
	if l.Current(d) {
		t.Error("an answer from before the lane was broken is current")
	}
}

// If the broker has closed an idle connection, the client resends the commit on
// a new connection.
func TestIdleConnectionClosed(t *testing.T) { embeddedtest.Virtual(t, testIdleConnectionClosed) }

func testIdleConnectionClosed(t *testing.T) {
	c := start(t, 1)
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	body := wire.Commit{Group: "billing", Generation: -1, Offsets: []wire.Offset{at("orders", 0, 1)}}
	ask[wire.CommitReply](t, l, arrived, offsets(2, node, body))
	embeddedtest.Control(t, c.Fake(), kmsg.OffsetCommit, func(kmsg.Request) (kmsg.Response, error, bool) {
		return nil, context.Canceled, true
	})
	if r := ask[wire.CommitReply](t, l, arrived, offsets(3, node, body)); r.Codes[0] != wire.None {
		t.Errorf("commit: %v", r.Codes)
	}
}

// A first JoinGroup must not be resent, as the coordinator would create a
// second member.
func TestJoinIsSentOnce(t *testing.T) { embeddedtest.Virtual(t, testJoinIsSentOnce) }

func testJoinIsSentOnce(t *testing.T) {
	c := start(t, 1)
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	ask[wire.HeartbeatReply](t, l, arrived, group(2, node, wire.Heartbeat{Group: "billing", MemberID: "nobody"}))
	joins := make(chan struct{}, 10)
	embeddedtest.Control(t, c.Fake(), kmsg.JoinGroup, func(kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		joins <- struct{}{}
		return nil, context.Canceled, true
	})
	l.Send(group(3, node, joining("")))
	broke(t, arrived, membership.Group)
	if len(joins) != 1 {
		t.Errorf("%d joins were sent", len(joins))
	}
}

// Warm opens the connection before the first request.
func TestWarm(t *testing.T) { embeddedtest.Virtual(t, testWarm) }

func testWarm(t *testing.T) {
	c := start(t, 1)
	l, arrived := open(t, connect(t, c.Addrs(), c.Config("test")))
	node := locate(t, l, arrived)
	synctest.Wait() // for the early connection of offset fetches
	connections := make(chan struct{}, 10)
	c.Fake().ControlKey(int16(kmsg.ApiVersions), func(kmsg.Request) (kmsg.Response, error, bool) {
		connections <- struct{}{}
		return nil, nil, false
	})
	l.Warm(node)
	<-connections
	body := wire.Commit{Group: "billing", Generation: -1, Offsets: []wire.Offset{at("orders", 0, 1)}}
	if r := ask[wire.CommitReply](t, l, arrived, offsets(2, node, body)); r.Codes[0] != wire.None {
		t.Errorf("commit: %v", r.Codes)
	}
	if len(connections) != 0 {
		t.Error("the commit has made a connection")
	}
	l.Warm(node + 100) // an unknown broker
	if r := ask[wire.CommitReply](t, l, arrived, offsets(3, node, body)); r.Codes[0] != wire.None {
		t.Errorf("commit: %v", r.Codes)
	}
}

// The client finds the coordinator even if some brokers refuse connections or
// never respond.
func TestFindPassesOver(t *testing.T) { embeddedtest.Virtual(t, testFindPassesOver) }

func testFindPassesOver(t *testing.T) {
	c := start(t, 1)
	seeds := []string{embeddedtest.Silent(t), embeddedtest.Nobody(t)}
	arrived := make(chan groupclient.Delivery, 10)
	l := groupclient.New(groupclient.Config{Sarama: c.Config("test"),
		Brokers: conn.NewDirectory(append(seeds, c.Addrs()...)),
		Group:   "billing", Rebalance: time.Hour, Request: time.Hour},
		func(d groupclient.Delivery) { arrived <- d })
	defer l.Close()
	for range 3 { // each iteration starts with a different broker
		locate(t, l, arrived)
	}
}

// The client finds and connects to a coordinator whose node id it did not know
// before.
func TestCoordinatorUnknownToClient(t *testing.T) {
	embeddedtest.Virtual(t, testCoordinatorUnknownToClient)
}

func testCoordinatorUnknownToClient(t *testing.T) {
	c := start(t, 1)
	client := connect(t, c.Addrs(), c.Config("test"))
	arrived := make(chan groupclient.Delivery, 10)
	l := groupclient.New(groupclient.Config{Sarama: client.Config(), Brokers: conn.NewDirectory(c.Addrs()),
		Group:     "billing",
		Rebalance: time.Minute, Request: 10 * time.Second},
		func(d groupclient.Delivery) { arrived <- d })
	defer l.Close()
	node := locate(t, l, arrived)
	ask[wire.HeartbeatReply](t, l, arrived, group(2, node, wire.Heartbeat{Group: "billing", MemberID: "nobody"}))
}

// answering starts a listener that reads from each connection once, writes the
// given text and closes the connection.
func answering(t *testing.T, says string) string {
	t.Helper()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Read(make([]byte, 1024))
			_, _ = c.Write([]byte(says))
			c.Close()
		}
	}()
	return l.Addr().String()
}

// Connection errors name their likely cause.
func TestErrorsExplain(t *testing.T) {
	client := connect(t, start(t, 1).Addrs(), nil)
	secure := *client.Config()
	secure.Net.TLS.Enable, secure.Net.TLS.Config = true, &tls.Config{ServerName: "localhost", MinVersion: tls.VersionTLS12}
	for _, test := range []struct {
		name, says string
		conf       *sarama.Config
		want       string
	}{
		{"TLS with somebody who speaks plainly", "HTTP/1.1 400 Bad Request\r\n\r\n", &secure, "turn Net.TLS off"},
		{"TLS with a broker's plain port", "", &secure, "may not use TLS"},
		{"without TLS on a port for TLS", "", client.Config(), "may require TLS"},
		{"without TLS on a port for TLS that says so", "\x15\x03\x03\x00\x02\x02\x50", client.Config(),
			"may require TLS"},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			arrived := make(chan groupclient.Delivery, 10)
			l := groupclient.New(groupclient.Config{Sarama: test.conf,
				Brokers: conn.NewDirectory([]string{answering(t, test.says)}), Group: "billing", Rebalance: time.Minute,
				Request: 10 * time.Second},
				func(d groupclient.Delivery) { arrived <- d })
			defer l.Close()
			l.Send(membership.Request{ID: 1, Lane: membership.Any, Node: -1, Body: wire.FindCoordinator{Group: "billing"}})
			broke(t, arrived, membership.Any)
			if got := l.LastError().Error(); !strings.Contains(got, test.want) {
				t.Error(got)
			}
		})
	}
	embeddedtest.RunVirtual(t, "unknown node", func(t *testing.T) {
		l, arrived := open(t, client)
		l.Send(group(1, 99, joining("")))
		broke(t, arrived, membership.Group)
		if got := l.LastError().Error(); !strings.Contains(got, "broker 99 is not known") {
			t.Error(got)
		}
	})
}
