package groupclient_test

import (
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// start starts a cluster with the topics orders, of 6 partitions, and payments, of 2.
func start(t *testing.T, brokers int, fake ...kfake.Opt) *embedded.Cluster {
	t.Helper()
	return embeddedtest.Start(t, embedded.Options{Brokers: brokers, Fake: fake},
		embedded.Topic{Name: "orders", Partitions: 6}, embedded.Topic{Name: "payments", Partitions: 2})
}

func connect(t *testing.T, addrs []string, conf *sarama.Config) sarama.Client {
	t.Helper()
	client, err := sarama.NewClient(addrs, conf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// open returns a client for the group billing, and a channel of its deliveries.
// It drops Held deliveries, which any slow JoinGroup or SyncGroup causes.
func open(t *testing.T, client sarama.Client) (*groupclient.Client, <-chan groupclient.Delivery) {
	t.Helper()
	arrived := make(chan groupclient.Delivery, 100)
	deliver := func(d groupclient.Delivery) {
		if !d.Held {
			arrived <- d
		}
	}
	l := groupclient.New(groupclient.Config{Sarama: client.Config(), Brokers: directory(client), Group: "billing",
		Rebalance: time.Minute, Request: 10 * time.Second}, deliver)
	t.Cleanup(l.Close)
	return l, arrived
}

// next returns what is delivered next.
func next(t *testing.T, arrived <-chan groupclient.Delivery) groupclient.Delivery {
	t.Helper()
	select {
	case d := <-arrived:
		return d
	case <-time.After(embeddedtest.Patience):
		t.Fatal("nothing is delivered")
		return groupclient.Delivery{}
	}
}

// ask sends a request and returns the reply, which has to be of the type given.
func ask[R wire.Reply](
	t *testing.T, l *groupclient.Client, arrived <-chan groupclient.Delivery, r membership.Request,
) R {
	t.Helper()
	l.Send(r)
	d := next(t, arrived)
	replied, ok := d.Input.(membership.Replied)
	if !ok {
		t.Fatalf("%s: %T: %v", wire.Describe(r.Body), d.Input, l.LastError())
	}
	reply, ok := replied.Body.(R)
	if !ok || replied.ID != r.ID || !l.Current(d) {
		t.Fatalf("%s is answered by %+v, current %v", wire.Describe(r.Body), replied, l.Current(d))
	}
	return reply
}

// locate finds the coordinator.
func locate(t *testing.T, l *groupclient.Client, arrived <-chan groupclient.Delivery) int32 {
	t.Helper()
	reply := ask[wire.FindCoordinatorReply](t, l, arrived, membership.Request{ID: 1, Lane: membership.Any, Node: -1, Body: wire.FindCoordinator{Group: "billing"}})
	if reply.Code != wire.None {
		t.Fatalf("finding the coordinator: %v", reply.Code)
	}
	return reply.Node
}

// broke waits until the client reports that the given connection has failed.
func broke(t *testing.T, arrived <-chan groupclient.Delivery, lane membership.Lane) {
	t.Helper()
	if d := next(t, arrived); d.Input != (membership.Disconnected{Lane: lane}) {
		t.Fatalf("delivered: %+v", d.Input)
	}
}

// directory returns the broker addresses that a Sarama client knows.
func directory(client sarama.Client) *conn.Directory {
	d := conn.NewDirectory(nil)
	for _, b := range client.Brokers() {
		d.Set(b.ID(), b.Addr())
	}
	return d
}
