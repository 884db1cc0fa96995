package main

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A client takes the coordinator's address from a response. Its requests to
// that address must still go through the proxy.
func TestProxySeesRequestsToTheCoordinator(t *testing.T) {
	p, err := startProxy(embeddedtest.Start(t, embedded.Options{Brokers: 1}).Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	client, err := kgo.NewClient(kgo.SeedBrokers(p.addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	describe := func() {
		req := &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}
		if _, err := client.Request(t.Context(), req); err != nil {
			t.Fatal(err)
		}
	}
	describe()
	from := time.Now()
	describe()
	list := p.during(window{from, time.Now()})
	if countRequests(list).Describes != 1 || list[len(list)-1].pause == 0 {
		t.Errorf("got %v, want the second describe request, with its pause", list)
	}
}

func TestCountExtra(t *testing.T) {
	const beat = kmsg.ConsumerGroupHeartbeat
	got := countExtra([]request{
		{key: beat}, {key: beat, pause: brokerInterval}, {key: beat, pause: 2 * brokerInterval},
		{key: beat, pause: brokerInterval / 4}, {key: beat, pause: brokerInterval * 3 / 4},
		{key: kmsg.ConsumerGroupDescribe}, {key: kmsg.Metadata}, {key: kmsg.Fetch}, {key: kmsg.OffsetCommit},
	})
	if want := (Count{Heartbeats: 2, Describes: 1, Others: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestProtocolReport(t *testing.T) {
	failed := experiment{client: &client{name: ours}, err: errors.New("it hangs")}
	r := &Report{Rows: failed.rows(), Requests: []Requests{
		{Client: ours, Members: 3, Stable: Count{Heartbeats: 1}, Joins: []Count{{10, 2, 0}, {30, 4, 0}}},
		{Client: ours, Members: 50, Stable: Count{Heartbeats: 1, Describes: 0.01}},
		{Client: ours, Members: 7, Stable: Count{Heartbeats: 1.25}},
		{Client: ours, Members: 8, Problem: "no broker"},
	}}
	r.Verdicts = r.check()
	var page strings.Builder
	if err := r.writeMarkdown(&page, ""); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"heartbeats each 5s", "| assignkit | 3 | 2 + 0 | 20 / 30 | 3 / 4 | – | – |", "| **missed** | it hangs |",
		"group of 3 | reached |", "| **missed** | 1.00 heartbeats, 0.01 describes |",
		"| **missed** | 1.25 heartbeats", "| **missed** | no broker |",
	} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("%q is not in the page:\n%s", want, &page)
		}
	}
}
