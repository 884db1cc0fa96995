package health_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

func get(h http.Handler, accept string) (code int, body string) {
	request, response := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
	request.Header.Set("Accept", accept)
	h.ServeHTTP(response, request)
	return response.Code, response.Body.String()
}

func TestConsumerProtocol(t *testing.T) { embeddedtest.Rerun(t, TestProbesFollowAMember) }

func TestProbesFollowAMember(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
		conf, history := cluster.Config("a"), health.NewHistory(nil)
		network := faultnet.Through(conf)
		c, err := consumer.New(consumer.Config{
			Brokers: cluster.Addrs(), Group: "g", Topics: []string{"orders"}, Sarama: conf,
			Observer: history, Logger: slog.New(slog.DiscardHandler),
			GroupProtocol: consumer.GroupProtocol(embeddedtest.Protocol(t)),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		expect := func(when string, live, ready int) {
			t.Helper()
			time.Sleep(15 * time.Second)
			gotLive, _ := get(health.Live(c), "")
			if gotReady, why := get(health.Ready(c), ""); gotLive != live || gotReady != ready {
				t.Fatalf("%s: live %d, ready %d (%s); want %d and %d", when, gotLive, gotReady, why, live, ready)
			}
		}
		expect("before Run", 200, 503)
		go func() {
			_ = c.Run(t.Context(), func(context.Context, *consumer.Message) error { return errors.New("no disk") })
		}()
		expect("in the group", 200, 200)
		if _, body := get(health.Status(c, history), ""); !strings.Contains(body, `"added":{"orders":[0]}`) {
			t.Errorf("the status lacks the first rebalance: %s", body)
		}
		network.Break(cluster.Addrs()[0], true)
		expect("in an outage", 200, 503)
		network.Break(cluster.Addrs()[0], false)
		expect("after the outage", 200, 200)
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		expect("after a failure", 503, 503)
		if _, body := get(health.Live(c), ""); !strings.Contains(body, "handling orders-0 at offset 0") {
			t.Errorf("liveness does not say why: %s", body)
		}
	})
}

// fixed is a [health.Source] that always returns the same values.
type fixed struct {
	stats consumer.Stats
	err   error
}

func (f fixed) Stats() consumer.Stats { return f.stats }
func (f fixed) Ready() error          { return f.err }

// statusWith returns a status handler in which every externally controlled
// field holds the given text.
func statusWith(text string) http.Handler {
	owned := []strategy.TopicPartitions{{Topic: text, Partitions: []int32{0, 1}}}
	history := health.NewHistory(nil)
	history.Observe(consumer.RebalanceEnded{
		Generation: 7, Cause: text, Reason: text, Assignor: text, Leader: true, Added: owned,
		Began: time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC), Took: time.Second / 2,
	})
	return health.Status(fixed{consumer.Stats{
		Group: text, Member: text, Generation: 7, State: "stable", Owned: owned,
		Partitions: []consumer.PartitionStats{
			{Partition: strategy.TopicPartition{Topic: text}, Position: 5, End: 47, Pending: 3, Paused: true},
			{
				Partition: strategy.TopicPartition{Topic: text, Partition: 1},
				Position:  -1, Committed: -1, End: -1, Err: errors.New(text),
			},
		},
	}, errors.Join(errors.New(text), errors.New("other"))}, history)
}

func TestStatusJSON(t *testing.T) {
	want := `{"group":"x","member":"x","generation":7,"state":"stable","ready":false,"problems":["x","other"],` +
		`"owned":{"x":[0,1]},"partitions":[` +
		`{"topic":"x","partition":0,"position":5,"committed":0,"end":47,"lag":42,"pending":3,"paused":true},` +
		`{"topic":"x","partition":1,"position":null,"committed":null,"end":null,"lag":null,"pending":0,` +
		`"paused":false,"error":"x"}],` +
		`"rebalances":[{"began":"2026-01-31T12:00:00Z","cause":"x","reason":"x","generation":7,"seconds":0.5,` +
		`"assignor":"x","leader":true,"added":{"x":[0,1]},"removed":{}}]}` + "\n"
	if code, got := get(statusWith("x"), "*/*"); code != 200 || got != want {
		t.Errorf("%d\n%swant\n%s", code, got, want)
	}
	if _, got := get(health.Status(fixed{}, nil), ""); strings.Contains(got, "null") {
		t.Errorf("an empty status has null: %s", got)
	}
}

func TestStatusHTML(t *testing.T) {
	_, got := get(statusWith("<b>"), "text/html,*/*")
	for _, want := range []string{"<h1>&lt;b&gt;: not ready", ">42\n", `>0<td class="n">47`, "12:00:00", "</html>"} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(got, "<b>") || t.Failed() {
		t.Errorf("page:\n%s", got)
	}
}

func TestHistoryKeepsTheLastRebalances(t *testing.T) {
	forwarded := 0
	history := health.NewHistory(consumer.ObserverFunc(func(consumer.Event) { forwarded++ }))
	for n := range int32(25) {
		history.Observe(consumer.RebalanceEnded{Generation: n + 1})
	}
	history.Observe(consumer.RebalanceBegan{Reason: "a member left"})
	var got struct {
		Rebalancing struct{ Reason string }
		Rebalances  []struct{ Generation int }
	}
	_, body := get(health.Status(fixed{}, history), "")
	if err := json.Unmarshal([]byte(body), &got); err != nil {
		t.Fatal(err)
	}
	if list := got.Rebalances; len(list) != 20 || list[0].Generation != 25 || list[19].Generation != 6 ||
		got.Rebalancing.Reason != "a member left" || forwarded != 26 {
		t.Errorf("%+v, with %d events forwarded", got, forwarded)
	}
	if _, page := get(health.Status(fixed{}, history), "text/html"); !strings.Contains(page, "a member left") {
		t.Errorf("the page lacks the running rebalance:\n%s", page)
	}
}
