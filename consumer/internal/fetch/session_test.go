package fetch_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// emptiedSession returns a fetcher whose session had only partition 0 of
// "orders". That was closed while the next request waited for a connection.
func emptiedSession(t *testing.T) (*embedded.Cluster, *faultnet.Proxy, *setup) {
	c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: 2})
	conf := c.Config("test")
	proxy := faultnet.Through(conf)
	proxy.Brakes = true
	s := fetcher(t, conf, c.Addrs(), fetch.Config{Refresh: time.Hour})
	last := s.open("orders", 0, earliest)
	time.Sleep(2 * time.Second)

	// A throttle of 15 s outlasts the 10 s for which idle connections are kept,
	// which forces a dial.
	proxy.SetEdit(func(x *faultnet.Exchange) {
		if r, ok := x.Forward().(*kmsg.FetchResponse); ok {
			r.ThrottleMillis = 15_000
		}
	})
	var closed atomic.Bool
	proxy.SetOnDial(func(string) error {
		last.Close()
		closed.Store(true)
		return nil
	})
	time.Sleep(20 * time.Second)
	if !closed.Load() {
		t.Fatal("no dial after the throttle, want one")
	}
	proxy.SetEdit(nil)
	return c, proxy, s
}

// Until a request forgets it, a broker repeats the partition in every response.
func TestSessionForgetsItsLastPartition(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, proxy, s := emptiedSession(t)
		var bytes atomic.Int64
		proxy.SetEdit(func(x *faultnet.Exchange) {
			if r, ok := x.Forward().(*kmsg.FetchResponse); ok {
				for _, topic := range r.Topics {
					for _, p := range topic.Partitions {
						bytes.Add(int64(len(p.RecordBatches)))
					}
				}
			}
		})
		embeddedtest.Produce(t, c, "orders", 0, 1)
		s.open("orders", 1, earliest)
		time.Sleep(2 * time.Second)
		if got := bytes.Load(); got != 0 {
			t.Errorf("bytes fetched of the closed partition = %d, want 0", got)
		}
	})
}

// A broker drops a partition that one request both adds and forgets.
func TestSessionKeepsReopenedPartition(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c, proxy, s := emptiedSession(t)
		began := time.Now()
		p := s.open("orders", 0, earliest)
		time.Sleep(2 * time.Second)
		for _, sent := range proxy.Sent(began) {
			if r, ok := sent.Request.(*kmsg.FetchRequest); ok && len(r.ForgottenTopics) > 0 {
				t.Errorf("ForgottenTopics = %+v, want none", r.ForgottenTopics)
			}
		}
		embeddedtest.Produce(t, c, "orders", 0, 1)
		wantOffsets(t, offsets(t, p, 1), 0, 1)
	})
}
