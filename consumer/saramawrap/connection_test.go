package saramawrap_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

func TestCoordinatorsConnectionCarriesNoFetches(t *testing.T) {
	r := newRig(t, 1, 1)
	var proxy *faultnet.Proxy
	a := r.start("a", setup{adjust: func(c *sarama.Config) { proxy = faultnet.Through(c) }})
	a.WaitRecords(1)
	a.stop()

	fetches := map[int]bool{}
	for _, request := range proxy.Sent(time.Time{}) {
		fetches[request.Link] = fetches[request.Link] || request.Key() == kmsg.Fetch.Int16()
	}
	for _, request := range proxy.Sent(time.Time{}) {
		switch key := kmsg.Key(request.Key()); key {
		case kmsg.JoinGroup, kmsg.Heartbeat, kmsg.OffsetCommit:
			if fetches[request.Link] {
				t.Fatalf("%s shares a connection with fetches, want one of its own", key.Name())
			}
		}
	}
}

// Sarama's commits keep the old coordinator's connection for a while.
func TestMovingCoordinatorCostsNoError(t *testing.T) {
	t.Parallel()
	r := startRig(t, 3, 1, 0)
	var beats atomic.Int32
	s := through(setup{}, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.Heartbeat.Int16() && x.Forward().(*kmsg.HeartbeatResponse).ErrorCode == 0 {
			beats.Add(1)
		}
	})
	a := r.start("a", adjusted(s, func(c *sarama.Config) { c.Consumer.Return.Errors = true }))
	r.settle(a)

	for moves := 1; moves <= 4; moves++ {
		fake := r.cluster.Fake()
		for old := fake.CoordinatorFor(r.name); fake.CoordinatorFor(r.name) == old; {
			fake.RehashCoordinators()
		}
		before := beats.Load()
		embeddedtest.Eventually(t, "heartbeats reach the coordinator", func() bool { return beats.Load() > before+1 })

		embeddedtest.Produce(t, r.cluster, r.name, 0, 1)
		a.WaitRecords(moves)
		embeddedtest.Eventually(t, "the record is committed", func() bool {
			(*a.session.Load()).Commit()
			return r.committed(0).Offset == int64(moves)
		})
	}

	a.expectSteps("assign setup")
	if len(a.group.Errors()) > 0 {
		t.Errorf("got %v, want no error", <-a.group.Errors())
	}
}

func TestClosingTheGroupKeepsTheMetricsOfItsClient(t *testing.T) {
	r := newRig(t, 1, 1)
	config := r.config()
	client, err := sarama.NewClient(r.addrs, config)
	r.must(err)
	defer client.Close()
	open := func([]string, string, *sarama.Config) (sarama.ConsumerGroup, error) {
		return saramawrap.Options{}.NewConsumerGroupFromClient(r.name, client)
	}
	a := r.start("a", setup{unwatched: true, open: open})
	a.WaitRecords(1)
	own := saramawrap.CoordinatorOf(a.group)

	a.stop()
	embeddedtest.Eventually(t, "the group's connection closes", func() bool {
		connected, _ := own.Connected()
		return !connected
	})

	if config.MetricRegistry.Get("request-rate") == nil {
		t.Error("the client's metric request-rate is gone, want it kept")
	}
}

func TestConnectionThatClosesBetweenSessionsCostsNoError(t *testing.T) {
	r := newRig(t, 1, 0)
	var proxy *faultnet.Proxy
	var calls atomic.Int32
	a := r.start("a", setup{
		adjust: func(c *sarama.Config) { proxy = faultnet.Through(c) },
		consume: func() {
			if calls.Add(1) == 2 {
				proxy.Disconnect()
				time.Sleep(200 * time.Millisecond) // the application's pause
			}
		},
	})
	a.waitFor("setup")

	a.interrupt(nil)

	a.expectLog("assign orders-0", "setup", "cleanup", "revoke orders-0", "assign orders-0", "setup")
}

func TestClosingOnlyTheClientLeavesNoConnection(t *testing.T) {
	r := newRig(t, 1, 1)
	config := r.config()
	config.Consumer.Group.Session.Timeout = shortSession
	client, err := sarama.NewClient(r.addrs, config)
	r.must(err)
	open := func([]string, string, *sarama.Config) (sarama.ConsumerGroup, error) {
		return saramawrap.Options{}.NewConsumerGroupFromClient(r.name, client)
	}
	a := r.start("a", setup{unwatched: true, once: true, open: open})
	a.WaitRecords(1)
	own := saramawrap.CoordinatorOf(a.group)

	a.interrupt(nil)
	r.must(a.Result())
	r.must(client.Close())

	embeddedtest.Eventually(t, "the group's connection closes", func() bool {
		connected, _ := own.Connected()
		return !connected
	})
}

// The program's dialer or token provider may have ended with its context.
func TestCloseLeavesWithoutANewConnection(t *testing.T) {
	r := newRig(t, 1, 1)
	var proxy *faultnet.Proxy
	a := r.start("a", setup{once: true, adjust: func(c *sarama.Config) { proxy = faultnet.Through(c) }})
	a.WaitRecords(1)
	a.interrupt(nil)
	r.must(a.Result())
	proxy.SetOnDial(func(string) error { return errStore })
	time.Sleep(300 * time.Millisecond) // the application's flush

	r.must(a.group.Close())

	if members := r.cluster.Fake().GroupInfo(r.name).Members; len(members) > 0 {
		t.Errorf("the group has the members %v, want none", members)
	}
}

func TestCooperativeGroupOnEventHubsIsRefusedWithTheCause(t *testing.T) {
	r := newRig(t, 1, 0)
	config := r.config()
	addrs := embeddedtest.AsEventHubs(config, r.addrs[0])
	eager, err := saramawrap.Options{}.NewConsumerGroup(addrs, r.name, config)
	r.must(err)
	r.must(eager.Close())
	cooperatively(setup{}).adjust(config)

	_, created := saramawrap.Options{}.NewConsumerGroup(addrs, r.name, config)
	_, attached := saramawrap.Options{}.Attach(addrs, r.name, config)

	for _, err := range []error{created, attached} {
		if err == nil || !strings.Contains(err.Error(), "Event Hubs") || !strings.Contains(err.Error(), "eager") {
			t.Errorf("got %v, want an error that names Event Hubs and the fix", err)
		}
	}
}
