//go:build e2e

package conformance

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/cli"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

const (
	rack      = "krack" // the rack of every embedded broker
	heartbeat = 20 * time.Millisecond
	patience  = embeddedtest.Patience
	wrapper   = "`saramawrap`"
)

// A host is a client, broker or command that can run an assignor. Its start
// function starts one static member with every assignor input that the host
// supports. It also sets cell.rejoin and cell.stop.
type host struct {
	name  string
	start func(*cell)
}

var hosts = []host{
	{"Consumer", startConsumer}, {"franz-go", startFranz}, {wrapper, startWrapper},
	{"Sarama", startSarama}, {"Java", startJava}, {"Broker", startBroker}, {"simulate", startSimulate},
}

// signals returns the application's signals. It also writes a record with a
// recent timestamp, which the first measurement of the rate needs.
func (c *cell) signals() strategy.Signals {
	if c.unmeasured {
		return strategy.Signals{}
	}
	recent := &sarama.ProducerMessage{Topic: c.topic, Timestamp: time.Now().Add(time.Minute)}
	embeddedtest.Send(c.T, c.brokers(), sarama.NewConfig(), recent)

	zeros := func(context.Context, []strategy.Topic) (map[string][]float64, error) {
		return map[string][]float64{c.topic: make([]float64, partitions)}, nil
	}
	cpu := func(_ context.Context, members []strategy.Member) (map[string]float64, error) {
		return map[string]float64{members[0].ID: 7}, nil
	}
	return strategy.Signals{Timeout: 10 * time.Second, Measure: []strategy.Signal{
		{Name: "active", Partitions: zeros}, {Name: "heat", Partitions: zeros}, {Name: "cpu", Members: cpu},
	}}
}

func startConsumer(c *cell) {
	cfg := consumer.Config{
		Brokers: c.brokers(), Group: "g", Topics: []string{c.topic}, Assignors: []strategy.Assignor{c.assignor()},
		InstanceID: "i", Rack: rack, Labels: c.labels(), Capacity: 2, Conversion: consumer.Conversion(c.conversion),
		Logger: c.logger(), HeartbeatInterval: heartbeat, Signals: c.signals(),
	}
	if c.besideEager {
		cfg.Assignors = append(cfg.Assignors, roundrobin.Assignor{})
	}
	var decision atomic.Pointer[consumer.Decision]
	cfg.Observer = consumer.ObserverFunc(func(e consumer.Event) {
		if r, ok := e.(consumer.RebalanceEnded); ok && r.Decision != nil {
			decision.Store(r.Decision)
		}
	})
	c.explain = func() {
		c.await(func() bool { return decision.Load() != nil })
		e, err := decision.Load().Explain(c.Context(), strategy.TopicPartition{Topic: c.topic})
		fmt.Fprintln(c, e.Notes, err)
	}
	member, err := consumer.New(cfg)
	c.must(err)
	c.background(func(ctx context.Context) {
		member.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
	})
	c.rejoin = func() { member.Rejoin("test") }
}

func startFranz(c *cell) {
	b, err := franzbalancer.New(c.assignor(), franzbalancer.Options{
		Labels: c.labels(), Capacity: 2, Conversion: c.conversion, Logger: c.logger(), Timeout: patience,
		Signals: c.signals(),
	})
	c.must(err)
	balancers := []kgo.GroupBalancer{b}
	if c.besideEager {
		balancers = append(balancers, kgo.RangeBalancer())
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers()...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics(c.topic),
		kgo.Balancers(balancers...), kgo.WithHooks(b), kgo.InstanceID("i"), kgo.Rack(rack),
		kgo.HeartbeatInterval(heartbeat), kgo.FetchMaxWait(heartbeat), kgo.DisableClientMetrics())
	c.must(err)
	c.rejoin, c.stop = client.ForceRebalance, sync.OnceFunc(client.Close)
}

// startFollower adds a second member. Its assignor has the same protocol name
// as the [probe], but does not log its calls.
func (c *cell) startFollower() {
	a, err := strategy.Parse(c.rules("true") + "?cooperative")
	c.must(err)
	b, err := franzbalancer.New(a, franzbalancer.Options{Logger: c.logger()})
	c.must(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers()...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics(c.topic),
		kgo.Balancers(b), kgo.HeartbeatInterval(heartbeat), kgo.FetchMaxWait(heartbeat), kgo.DisableClientMetrics())
	c.must(err)
	c.Cleanup(client.Close)
}

// startSarama stands for a library without a hook for its handler.
func startSarama(c *cell) {
	conf := c.saramaConfig()
	attachment, err := c.wrapperOptions().Attach(c.brokers(), "g", conf)
	c.must(err)
	group, err := sarama.NewConsumerGroup(c.brokers(), "g", conf)
	c.must(err)
	c.consume(attachedGroup{group, attachment})
}

// An attachedGroup closes its attachment too.
type attachedGroup struct {
	sarama.ConsumerGroup
	attachment *saramawrap.Attachment
}

func (g attachedGroup) Close() error {
	defer g.attachment.Close()
	return g.ConsumerGroup.Close()
}

func startWrapper(c *cell) {
	group, err := c.wrapperOptions().NewConsumerGroup(c.brokers(), "g", c.saramaConfig())
	c.must(err)
	c.consume(group)
}

func (c *cell) wrapperOptions() saramawrap.Options {
	return saramawrap.Options{
		Assignors: []strategy.Assignor{c.assignor()}, Bridge: c.besideEager,
		Rack: rack, Labels: c.labels(), Capacity: 2, Logger: c.logger(), Signals: c.signals(),
	}
}

func (c *cell) saramaConfig() *sarama.Config {
	conf := sarama.NewConfig()
	conf.Version, conf.Consumer.MaxWaitTime = sarama.V3_2_0_0, time.Millisecond
	conf.Consumer.Group.InstanceId = "i"
	conf.Consumer.Group.Heartbeat.Interval = heartbeat
	if strings.HasSuffix(c.policy, "?cooperative") && !c.besideEager && !c.eagerSarama {
		conf.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	}
	return conf
}

// consume runs the usual loop around a Sarama group.
func (c *cell) consume(group sarama.ConsumerGroup) {
	var endSession atomic.Pointer[context.CancelFunc] // set once the session has its assignment
	c.background(func(ctx context.Context) {
		defer group.Close()
		for ctx.Err() == nil {
			session, cancel := context.WithCancel(ctx)
			group.Consume(session, []string{c.topic}, idleHandler{setUp: func() { endSession.Store(&cancel) }})
			endSession.Store(nil)
			cancel()
		}
	})
	c.rejoin = func() {
		c.await(func() bool {
			end := endSession.Load()
			if end != nil {
				(*end)()
			}
			return end != nil
		})
	}
}

type idleHandler struct{ setUp func() }

func (h idleHandler) Setup(sarama.ConsumerGroupSession) error {
	h.setUp()
	return nil
}

func (idleHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (idleHandler) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for range claim.Messages() {
	}
	return nil
}

// serve starts the serve command as the Java assignor does.
func (c *cell) serve(args ...string) (exchange func([]byte) []byte) {
	stdin, in := io.Pipe()
	out, stdout := io.Pipe()
	c.background(func(ctx context.Context) {
		defer stdout.Close()
		context.AfterFunc(ctx, func() { in.Close() })
		cli.Main(context.WithoutCancel(ctx), append([]string{"serve", "-s", c.spec}, args...),
			cli.Streams{In: stdin, Out: stdout, Err: c})
	})
	greeting, err := pipe.Read(out)
	c.must(err)
	c.update(func() { c.offered = string(greeting) })
	return func(request []byte) []byte {
		in.Write(request)
		body, err := pipe.Read(out)
		c.must(err)
		return body
	}
}

func (c *cell) ask(exchange func([]byte) []byte, q *pipe.Request, userData []byte) {
	q.Timeout = patience
	q.Members = append(q.Members,
		pipe.Member{ID: "m", InstanceID: "i", Rack: rack, Subscribed: []int32{0}, UserData: userData})
	response, err := pipe.DecodeResponse(exchange(q.Encode()), q)
	c.must(err)
	fmt.Fprintln(c, response.Error, response.Warning)
	c.noteBytes("join", userData)
	c.noteBytes("assignment", (&pipe.Response{Members: response.Members, Degraded: response.Degraded}).Encode())
	var a protocol.Assignment
	for _, m := range response.Members {
		a.UserData = m.UserData
		for _, p := range m.Partitions {
			a.Partitions = append(a.Partitions, strategy.TopicPartitions{Topic: c.topic, Partitions: p.Numbers})
		}
	}
	c.record(c.last().generation+1, a)
}

func startJava(c *cell) {
	exchange := c.serve()
	member := func(kind pipe.Kind) *pipe.MemberResponse {
		last := c.last()
		response, err := pipe.DecodeMemberResponse(exchange((&pipe.MemberRequest{
			Kind: kind, Timeout: patience, Labels: []string{"host=h", "tier=" + c.tier}, Capacity: 2, Rack: rack,
			Conversion: cmp.Or(c.conversion, "auto"), Topics: []string{c.topic},
			Group: "g", Member: "m", Generation: last.generation, Partitions: last.Partitions, UserData: last.UserData,
		}).Encode()))
		c.must(err)
		return response
	}
	var others []pipe.Member
	c.grow = func() {
		others = []pipe.Member{{ID: "follower", Subscribed: []int32{0}}}
		c.rejoin()
	}
	c.rejoin = func() {
		u, _, _ := protocol.DecodeUserData(member(pipe.Join).UserData)
		if last := c.last(); last.generation > 0 {
			u.Previous = &protocol.Previous{Generation: last.generation, Partitions: last.Partitions}
		}
		data, err := u.AppendBinary(nil)
		c.must(err)
		topic := pipe.Topic{Name: c.topic, Partitions: partitions, Racks: [][]string{{rack}, {rack}, {rack}, {rack}}}
		q := &pipe.Request{Kind: pipe.Classic, Group: "g", Topics: []pipe.Topic{topic}, Members: others}
		c.ask(exchange, q, data)
		member(pipe.Assigned)
	}
	if restarted := c.last().generation > 0; !restarted || member(pipe.Assigned).Changed {
		c.rejoin()
	}
}

// startBroker acts as a broker-side assignor. Like Kafka 4.0, it passes no
// partition racks.
func startBroker(c *cell) {
	table := c.write("members.yaml", "members: [{instance: i, capacity: 2, labels: {host: h, tier: gold}}]")
	exchange := c.serve("--brokers", c.brokers()[0], "--member-table", table)
	topic := pipe.Topic{ID: c.cluster.Fake().TopicInfo(c.topic).TopicID, Partitions: partitions}
	c.rejoin = func() { c.ask(exchange, &pipe.Request{Kind: pipe.Broker, Topics: []pipe.Topic{topic}}, nil) }
	c.rejoin()
}

const scenario = `group: g
topics:
  %s: {partitions: 4, racks: [[krack]], leader_racks: [krack], weights: [5],
    signals: {lag: [0], rate: [0], active: [0], heat: [0]}}
members:
  - {id: m, instance: i, rack: krack, capacity: 2, labels: {host: h, tier: gold}, uptime: 1m, signals: {cpu: 7}}
`

func startSimulate(c *cell) {
	var out bytes.Buffer
	var doc struct {
		Results []struct {
			Steps []struct{ Assignment map[string]map[string][]int32 }
		}
	}
	var a protocol.Assignment
	args := []string{"simulate", c.write("group.yaml", fmt.Sprintf(scenario, c.topic)), "-s", c.spec, "-o", "json"}
	c.refused = cli.Main(c.Context(), args, cli.Streams{Out: &out, Err: c}) != 0
	if !c.refused {
		c.must(json.Unmarshal(out.Bytes(), &doc))
		owned := doc.Results[0].Steps[0].Assignment["m"][c.topic]
		a.Partitions = []strategy.TopicPartitions{{Topic: c.topic, Partitions: owned}}
	}
	c.record(1, a)
	c.stop = func() {}
	again := func(flag string) func() {
		return func() { cli.Main(c.Context(), append(args, flag), cli.Streams{Out: c, Err: c}) }
	}
	c.grow, c.explain = again("--join=1"), again("--explain=t:0")
}
