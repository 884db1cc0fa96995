package serve

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestBrokerWarnsOfOptionalLabelsOnlyWithoutATable(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := cluster(t)
		const text = `{name: x, eligible: '(member.labels.tier ?? "a") != "x"'}`
		spec := "rules:" + write(t, filepath.Join(t.TempDir(), "rules.yaml"), text)
		table := write(t, filepath.Join(t.TempDir(), "members.yaml"), "members: []")

		start(t, "-s", spec, "--brokers", c.Addrs()[0]).expect(request(c), "[2 4] [2 4]", "member.labels.tier")
		start(t, "-s", spec, "--brokers", c.Addrs()[0], "--member-table", table).expect(request(c), "[2 4] [2 4]", "")
	})
}

func init() {
	strategy.Register("chained", strategy.Definition{
		Summary: "nests fallbacks as a plugin's specification does", Argument: "SPECS",
		New: func(s strategy.Spec) (strategy.Assignor, error) {
			head, rest, more := strings.Cut(s.Argument, ",")
			first, err := strategy.Parse(head)
			if err != nil || !more {
				return first, err
			}
			next, err := strategy.Parse("chained:" + rest)
			return strategy.Fallback(first, next), err
		},
	})
}

func TestBrokerHonoursFallback(t *testing.T) {
	embeddedtest.Virtual(t, testBrokerHonoursFallback)
}

func testBrokerHonoursFallback(t *testing.T) {
	c := cluster(t)
	q := request(c)
	q.Members[0].Owned = allOrders
	serve := func(specs string) *process { return start(t, "-s", "chained:"+specs, "--brokers", c.Addrs()[0]) }
	serve("odd:error,range").expect(q, "[2 4] [2 4]", "odd failed (error), so its fallback")
	serve("odd:panic,odd:invalid,range?cooperative").expect(q, "[2 4] [2 4]", "odd failed (invalid)")
	serve("range,odd:start").expect(q, "[2 4] [2 4]", "")
	serve("odd:start,range").ask(q)
	serve("odd:invalid,odd:panic,odd:error").expectError(q, "odd failed: oops")

	// A cooperative fallback causes a second round, in which the constraints still hold.
	const failing = `{name: x, eligible: 'partition.topic == "orders"', capacity: 'int(member.id)'}`
	rules := write(t, filepath.Join(t.TempDir(), "rules.yaml"), failing)
	serve("rules:"+rules+",odd:error,sticky").expect(q, "[0 4] [0 4]", "last resort")
}

func TestBrokerCompletesTheFirstRound(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := cluster(t)
		q := request(c)
		q.Members[0].Owned = allOrders
		start(t, "-s", "odd:restless", "--brokers", c.Addrs()[0]).expect(q, "[0 0] [4 8]", "")
	})
}

func TestBrokerWarnsOnceOfMissingInputs(t *testing.T) {
	embeddedtest.Virtual(t, testBrokerWarnsOnceOfMissingInputs)
}

func testBrokerWarnsOnceOfMissingInputs(t *testing.T) {
	c := cluster(t)
	rules := write(t, filepath.Join(t.TempDir(), "rules.yaml"), `{name: x, eligible: 'member.labels.tier != "x"'}`)
	p := start(t, "-s", "rules:"+rules, "--brokers", c.Addrs()[0])
	p.expect(request(c), "[2 4] [2 4]", strategy.InputLabels)
	p.expect(request(c), "[2 4] [2 4]", "")
}

func init() {
	oneUnit := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Together: func(int) string { return "all" }}
	})
	strategy.Register("one-unit", strategy.Definition{
		Summary: "keeps all partitions together",
		New:     func(strategy.Spec) (strategy.Assignor, error) { return sticky.Assignor{Within: oneUnit}, nil },
	})
}

func TestBrokerWarnsOnceOfSplitUnits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := cluster(t)
		q := request(c)
		q.Members[0].Subscribed = []int32{0}
		q.Members[1].Subscribed = []int32{1}
		p := start(t, "-s", "one-unit", "--brokers", c.Addrs()[0])

		p.expect(q, "[4 0] [0 8]", "no member subscribes to both orders and payments")
		p.expect(q, "[4 0] [0 8]", "")
	})
}

func TestBrokerRacksFollowMetadata(t *testing.T) {
	embeddedtest.Virtual(t, testBrokerRacksFollowMetadata)
}

func testBrokerRacksFollowMetadata(t *testing.T) {
	c := cluster(t)
	q := request(c)
	q.Topics = q.Topics[:1]
	for i, rack := range []string{"a", "b"} {
		q.Members[i].Rack, q.Members[i].Subscribed = rack, []int32{0}
	}
	var leader atomic.Int32 // the leader's broker ID; a negative value makes the request fail
	embeddedtest.Control(t, c.Fake(), kmsg.Metadata, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		topic := kmsg.MetadataResponseTopic{TopicID: q.Topics[0].ID, Topic: new("payments")}
		for p := range q.Topics[0].Partitions {
			topic.Partitions = append(topic.Partitions,
				kmsg.MetadataResponseTopicPartition{Partition: p, Leader: leader.Load(), Replicas: []int32{0, 1}})
		}
		if leader.Load() < 0 && len(r.(*kmsg.MetadataRequest).Topics) > 0 {
			topic = kmsg.MetadataResponseTopic{TopicID: topic.TopicID, ErrorCode: 100}
		}
		response := r.ResponseKind().(*kmsg.MetadataResponse)
		response.Topics = []kmsg.MetadataResponseTopic{topic}
		response.Brokers = []kmsg.MetadataResponseBroker{
			{NodeID: 0, Rack: new("a")}, {NodeID: 1, Rack: new("b")},
		}
		return response, nil, true
	})
	rules := write(t, filepath.Join(t.TempDir(), "rules.yaml"),
		`{name: near, eligible: 'member.rack in partition.racks && member.rack == partition.leader_rack'}`)
	p := start(t, "-s", "rules:"+rules, "--brokers", c.Addrs()[0])
	p.expect(q, "[4] [0]", "")
	leader.Store(1)
	p.expect(q, "[0] [4]", "")
	leader.Store(-1)
	p.expect(q, "[0] [4]", "the last known ones apply")
}
