package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/assignortest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// odd is an assignor that fails in the way that its value names, such as
// "panic" or "deadline".
type odd string

func init() {
	strategy.Register("odd", strategy.Definition{
		Summary: "misbehaves", Argument: "HOW",
		New: func(s strategy.Spec) (strategy.Assignor, error) { return odd(s.Argument), nil },
	})
}

func (odd) Name() string                { return "odd" }
func (odd) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (o odd) HostTraits() call.Traits { return (&assignortest.Plugin{OnStart: o.start}).Traits() }

func (o odd) start(context.Context) error {
	if o == "start" {
		return errors.New("the plugin did not start")
	}
	return nil
}

func (o odd) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	switch o {
	case "panic":
		panic("oops")
	case "deadline":
		<-ctx.Done()
		return strategy.Assignment{}, ctx.Err()
	case "error":
		return strategy.Assignment{}, errors.New("oops")
	case "invalid":
		return strategy.Assignment{}, nil
	case "restless": // whoever has most gives up all
		g = g.Clone()
		most := slices.MaxFunc(g.Members, func(a, b strategy.Member) int {
			return strategy.Count(a.Owned) - strategy.Count(b.Owned)
		})
		for i := range g.Members {
			g.Members[i].Draining = g.Members[i].ID == most.ID
		}
	}
	return strategy.Cooperative(sticky.Assignor{}).Assign(ctx, g)
}

// A process is a running serve command, with the pipes that the Java assignor
// would use.
type process struct {
	t        testing.TB
	in       io.Writer
	out      io.Reader
	greeting []byte
}

func execute(in io.Reader, out io.Writer, args ...string) error {
	o := &options{io: &iostreams.Streams{Name: "assignctl", In: in, Out: iostreams.NewWriter(out), Err: io.Discard}}
	cmd := newCommand(o)
	if slices.ContainsFunc(args, embeddedtest.InMemory) {
		o.connect.UseNetwork(embeddedtest.Dialer{})
	}
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(append([]string{}, args...))
	return cmd.Execute()
}

func start(t testing.TB, args ...string) *process {
	t.Helper()
	stdin, in := io.Pipe()
	out, stdout := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := execute(stdin, stdout, args...)
		stdout.CloseWithError(err)
		done <- err
	}()
	t.Cleanup(func() {
		in.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	p := &process{t: t, in: in, out: out}
	p.greeting = p.read()
	return p
}

func (p *process) read() []byte {
	body, err := pipe.Read(p.out)
	if err != nil {
		p.t.Fatal(err)
	}
	return body
}

func (p *process) ask(q *pipe.Request) *pipe.Response {
	p.in.Write(q.Encode())
	response, err := pipe.DecodeResponse(p.read(), q)
	if err != nil {
		p.t.Fatal(err)
	}
	return response
}

// expect checks the members' partition counts by topic, as in "[6 0] [2 4]".
func (p *process) expect(q *pipe.Request, counts, warning string) *pipe.Response {
	p.t.Helper()
	r := p.ask(q)
	var list []string
	for _, m := range r.Members {
		byTopic := make([]int, len(q.Topics))
		for _, tp := range m.Partitions {
			byTopic[tp.Topic] = len(tp.Numbers)
		}
		list = append(list, fmt.Sprint(byTopic))
	}
	got := strings.Join(list, " ")
	if r.Error != "" || got != counts || !strings.Contains(r.Warning, warning) || warning == "" && r.Warning != "" {
		p.t.Errorf("got %s, warning %q, error %q; want %s, warning %q", got, r.Warning, r.Error, counts, warning)
	}
	return r
}

func (p *process) expectError(q *pipe.Request, want string) {
	p.t.Helper()
	if r := p.ask(q); !strings.Contains(r.Error, want) {
		p.t.Errorf("got %+v, want the error %q", r, want)
	}
}

func write(t testing.TB, path, text string) string {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const goldRules = `{name: gold, eligible: 'partition.topic != "payments" || member.labels.tier == "gold"'}`

func policy(t testing.TB) (spec, table string) {
	dir := t.TempDir()
	return "rules:" + write(t, filepath.Join(dir, "rules.yaml"), goldRules) + "?cooperative",
		write(t, filepath.Join(dir, "members.yaml"),
			"members: [{instance: gold-*, labels: {tier: gold}}, {rack: big, capacity: 2}]")
}

// request returns a request with unsorted topics and members, as a broker may
// send them.
func request(c *embedded.Cluster) *pipe.Request {
	q := &pipe.Request{
		Kind: pipe.Classic, Timeout: time.Minute,
		Topics: []pipe.Topic{{Name: "payments", Partitions: 4}, {Name: "orders", Partitions: 8}},
		Members: []pipe.Member{
			{ID: "z", Rack: "big", Generation: -1, Subscribed: []int32{0, 1}},
			{ID: "a", InstanceID: "gold-1", Generation: -1, Subscribed: []int32{1, 0}},
		},
	}
	if c != nil {
		q.Kind = pipe.Broker
		for i, t := range q.Topics {
			q.Topics[i].Name, q.Topics[i].ID = "", c.Fake().TopicInfo(t.Name).TopicID
		}
	}
	return q
}

var allOrders = []pipe.Partitions{{Topic: 1, Numbers: []int32{7, 6, 5, 4, 3, 2, 1, 0}}}

func cluster(t testing.TB) *embedded.Cluster { return clusterWith(t, embedded.Options{}) }

func clusterWith(t testing.TB, options embedded.Options) *embedded.Cluster {
	return embeddedtest.Start(t, options,
		embedded.Topic{Name: "payments", Partitions: 4}, embedded.Topic{Name: "orders", Partitions: 8})
}

func TestLeader(t *testing.T) {
	spec, _ := policy(t)
	p := start(t, "-s", spec)
	greeting := pipe.Greeting{Protocol: "cooperative-gold", Cooperative: true, Polls: true}
	if want := greeting.Encode()[4:]; !bytes.Equal(p.greeting, want) {
		t.Errorf("greeting = %q, want %q", p.greeting, want)
	}

	gold := memberRequest(pipe.Describe, "auto", "tier = gold")
	gold.Capacity = 3
	data := p.askMember(gold).UserData
	want, _ := (&protocol.UserData{Labels: map[string]string{"tier": "gold"}, Capacity: 3}).AppendBinary(nil)
	if !bytes.Equal(data, want) {
		t.Errorf("user data = %q, want %q", data, want)
	}

	q := request(nil)
	p.expect(q, "[0 4] [0 4]", "4 ineligible")
	q.Members[1].UserData = data
	r := p.expect(q, "[0 3] [4 5]", "")
	if u, _, _ := protocol.DecodeUserData(r.Members[1].UserData); u.Checksum == 0 {
		t.Error("the static member got no checksum")
	}
	q.Members[0].Owned, q.Members[0].Generation = allOrders, 1
	p.expect(q, "[0 3] [4 0]", "")
}

func TestRacks(t *testing.T) {
	for kind, leaders := range map[pipe.Kind][]string{pipe.Classic: {"b", "", ""}, pipe.Broker: nil} {
		got := topicOf(pipe.Topic{Partitions: 3, Racks: [][]string{{"b", "a", "b"}, {"", "c"}, nil}}, kind)
		if fmt.Sprint(got.Racks) != "[[a b] [c] []]" || !slices.Equal(got.LeaderRacks, leaders) {
			t.Errorf("kind %d: %+v", kind, got)
		}
	}
}

func TestStaleClaimIsWithheld(t *testing.T) {
	p, q := start(t, "-s", "sticky?cooperative"), request(nil)
	q.Members[0].Owned, q.Members[0].Generation = []pipe.Partitions{{Topic: 0, Numbers: []int32{0}}}, 5
	q.Members[1].Owned, q.Members[1].Generation = allOrders, 1
	q.Members[0].Subscribed, q.Members[1].Subscribed = []int32{0, 1}, nil
	if r := p.ask(q); r.Error != "" || slices.ContainsFunc(r.Members[0].Partitions,
		func(tp pipe.Partitions) bool { return tp.Topic == 1 && len(tp.Numbers) > 0 }) {
		t.Errorf("got %+v", r)
	}
	q.Members[1].Owned = nil
	p.expect(q, "[4 8] [0 0]", "")
}

func TestEagerStickyKeepsPartitions(t *testing.T) {
	p, q := start(t, "-s", "sticky"), request(nil)
	first := p.ask(q)
	slices.Reverse(first.Members)
	q.Members[0].UserData, q.Members[1].UserData = first.Members[0].UserData, first.Members[1].UserData
	if got := p.ask(q).Members[0].Partitions; !reflect.DeepEqual(got, first.Members[0].Partitions) {
		t.Errorf("got %v, want %v", got, first.Members[0].Partitions)
	}
}

func TestTableAndReloading(t *testing.T) {
	embeddedtest.Virtual(t, testTableAndReloading)
}

func testTableAndReloading(t *testing.T) {
	spec, table := policy(t)
	c := cluster(t)
	for _, q := range []*pipe.Request{request(nil), request(c)} {
		write(t, table, "members: [{instance: gold-*, labels: {tier: gold}}, {rack: big, capacity: 2}]")
		p := start(t, "-s", spec, "--member-table", table, "--brokers", c.Addrs()[0])
		p.expect(q, "[0 8] [4 0]", "")
		write(t, table, "")
		p.expect(q, "[0 8] [4 0]", "reloading the member table failed")
		write(t, table, "members: []")
		p.expect(q, "[0 4] [0 4]", "partitions without an owner")
	}
}

func TestBrokerGetsFinalAssignment(t *testing.T) {
	embeddedtest.Virtual(t, testBrokerGetsFinalAssignment)
}

func testBrokerGetsFinalAssignment(t *testing.T) {
	c := cluster(t)
	q := request(c)
	q.Members[0].Owned = allOrders
	q.Members[0].Subscribed = []int32{1}
	q.Members[1].Subscribed = []int32{1}
	for _, spec := range []string{"sticky?cooperative", "odd:cooperative"} {
		start(t, "-s", spec, "--brokers", c.Addrs()[0]).expect(q, "[0 4] [0 4]", "")
	}
}

func TestEmptyGroups(t *testing.T) {
	spec, _ := policy(t)
	p := start(t, "-s", spec, "--brokers", embeddedtest.Nobody(t))
	for _, kind := range []pipe.Kind{pipe.Classic, pipe.Broker} {
		p.expect(&pipe.Request{Kind: kind, Timeout: time.Minute}, "", "")
		p.expect(&pipe.Request{Kind: kind, Timeout: time.Minute, Members: []pipe.Member{{ID: "a"}}}, "[]", "")
		p.expect(&pipe.Request{Kind: kind, Timeout: time.Minute, Topics: request(nil).Topics}, "", "")
	}
}

func TestFailures(t *testing.T) {
	for cause, want := range map[string]string{
		"panic": "oops", "error": "odd failed: oops", "invalid": "odd failed: ", "deadline": "odd timed out",
	} {
		embeddedtest.RunVirtual(t, cause, func(t *testing.T) {
			c := cluster(t)
			p := start(t, "-s", "odd:"+cause, "--brokers", c.Addrs()[0])
			classic, broker := request(nil), request(c)
			if cause == "deadline" {
				broker.Topics = classic.Topics // supply the topic names, so that no name lookup can time out first
				classic.Timeout, broker.Timeout = 50*time.Millisecond, 50*time.Millisecond
			}
			p.expect(classic, "[2 4] [2 4]", "odd failed ("+cause)
			p.expectError(broker, want)
		})
	}
}

// A deadPlugin has constraints, and cannot start.
type deadPlugin struct{ odd }

func init() {
	strategy.Register("dead", strategy.Definition{
		Summary: "fails",
		New: func(strategy.Spec) (strategy.Assignor, error) {
			return strategy.Fallback(deadPlugin{"error"}, sticky.Assignor{}), nil
		},
	})
}

func (deadPlugin) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, errors.New("oops")
}

func TestUnassignedWarningNamesTheFailure(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := cluster(t)
		p := start(t, "-s", "dead", "--brokers", c.Addrs()[0])
		for _, q := range []*pipe.Request{request(nil), request(c)} {
			got := p.expect(q, "[0 0] [0 0]", "partitions without an owner").Warning
			if want := "more; assignor odd failed (oops)"; !strings.HasSuffix(got, want) {
				t.Errorf("the warning is %q, want it to end with %q", got, want)
			}
		}
	})
}

func TestBadRequests(t *testing.T) {
	p, q := start(t, "-s", "range"), request(nil)
	p.expectError(&pipe.Request{Kind: 9}, "unknown kind 9")
	p.expectError(&pipe.Request{Kind: pipe.Broker, Timeout: time.Second}, "without --brokers")
	q.Topics[0].Partitions = -1
	p.expectError(q, `topic "payments"`)
	p.expect(request(nil), "[2 4] [2 4]", "")
}

func TestNewTopic(t *testing.T) {
	embeddedtest.Virtual(t, testNewTopic)
}

func testNewTopic(t *testing.T) {
	c := cluster(t)
	p, q := start(t, "-s", "range", "--brokers", c.Addrs()[0]), request(c)
	p.expect(q, "[2 4] [2 4]", "")
	if err := c.Create(t.Context(), embedded.Topic{Name: "new", Partitions: 2}); err != nil {
		t.Fatal(err)
	}
	q.Topics[0] = pipe.Topic{ID: c.Fake().TopicInfo("new").TopicID, Partitions: 2}
	var lookups atomic.Int32
	embeddedtest.Control(t, c.Fake(), kmsg.Metadata, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		asked := r.(*kmsg.MetadataRequest).Topics
		if len(asked) == 0 || asked[0].Topic != nil || lookups.Add(1) > 2 {
			return nil, nil, false
		}
		lagging := r.ResponseKind().(*kmsg.MetadataResponse)
		lagging.Topics = []kmsg.MetadataResponseTopic{{TopicID: asked[0].TopicID, ErrorCode: 100}}
		return lagging, nil, true
	})
	p.expect(q, "[1 4] [1 4]", "")
	p.expect(q, "[1 4] [1 4]", "")
	if n := lookups.Load(); n != 5 {
		t.Errorf("%d lookups, want two that fail, one for the name, and one per request for racks", n)
	}
}

func TestTopicNotAuthorized(t *testing.T) {
	embeddedtest.Virtual(t, testTopicNotAuthorized)
}

func testTopicNotAuthorized(t *testing.T) {
	c := cluster(t)
	q := request(c)
	embeddedtest.Control(t, c.Fake(), kmsg.Metadata, func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		response := r.ResponseKind().(*kmsg.MetadataResponse)
		for _, topic := range r.(*kmsg.MetadataRequest).Topics {
			response.Topics = append(response.Topics, kmsg.MetadataResponseTopic{TopicID: topic.TopicID, ErrorCode: 29})
		}
		return response, nil, true
	})
	start(t, "-s", "range", "--brokers", c.Addrs()[0]).expectError(q, "needs the Describe ACL")
}

func TestClusterStartsLater(t *testing.T) {
	embeddedtest.Virtual(t, testClusterStartsLater)
}

func testClusterStartsLater(t *testing.T) {
	listener := embeddedtest.Listen(t)
	p := start(t, "-s", "range", "--brokers", listener.Addr().String())
	q := request(nil)
	q.Kind = pipe.Broker
	q.Timeout = 50 * time.Millisecond
	q.Topics[0].Name = ""
	p.expectError(q, "topic ID AAAAAAAAAAAAAAAAAAAAAA timed out")
	c := clusterWith(t, embedded.Options{Listen: func(_, _ string) (net.Listener, error) { return listener, nil }})
	p.expect(request(c), "[2 4] [2 4]", "")
}

func TestCannotStart(t *testing.T) {
	for args, want := range map[string]string{
		"":                                  "--strategy is missing",
		"-s odd:start":                      "did not start",
		"-s nonsense":                       "nonsense",
		"-s rules:missing.yaml":             "missing.yaml",
		"-s range --member-table missing":   "member table: open missing",
		"-s range --command-config missing": "missing",
		"-s range --brokers embedded":       "does not support",
	} {
		var out bytes.Buffer
		err := execute(strings.NewReader(""), &out, strings.Fields(args)...)
		if err == nil || !strings.Contains(err.Error(), want) || out.Len() > 0 {
			t.Errorf("%s: got %v and %q, want %s", args, err, &out, want)
		}
	}
}

// BenchmarkServe measures a round trip for 1,000 members and 10,000 partitions,
// in which one member has left.
func BenchmarkServe(b *testing.B) {
	for _, topics := range []int{2, 10, 100} {
		for name, kind := range map[string]pipe.Kind{"broker": pipe.Broker, "leader": pipe.Classic} {
			b.Run(fmt.Sprintf("%s/topics=%d", name, topics), func(b *testing.B) {
				spec, table := policy(b)
				p := start(b, "-s", spec, "--member-table", table, "--brokers", cluster(b).Addrs()[0])
				q := largeRequest(kind, topics)
				for i, m := range p.ask(q).Members {
					q.Members[i].Owned = m.Partitions
				}
				q.Members = q.Members[1:]
				if r := p.ask(q); r.Error+r.Warning != "" {
					b.Fatal(r.Error, r.Warning)
				}
				message := q.Encode()
				var took []float64
				for b.Loop() {
					began := time.Now()
					p.in.Write(message)
					p.read()
					took = append(took, time.Since(began).Seconds()*1000)
				}
				slices.Sort(took)
				b.ReportMetric(took[0], "min-ms")
				b.ReportMetric(took[len(took)/2], "median-ms")
			})
		}
	}
}

func largeRequest(kind pipe.Kind, topics int) *pipe.Request {
	q := &pipe.Request{Kind: kind, Timeout: time.Minute}
	var all []int32
	for i := range topics {
		n := 10_000 / topics
		racks := slices.Repeat([][]string{{"a", "b", "big"}}, n)
		q.Topics = append(q.Topics, pipe.Topic{Name: fmt.Sprint("topic-", i), Partitions: int32(n), Racks: racks})
		all = append(all, int32(i))
	}
	q.Topics[0].Name = "payments"
	for i := range 1001 {
		q.Members = append(q.Members, pipe.Member{
			ID: fmt.Sprint("member-", i), InstanceID: fmt.Sprint([]string{"gold-", "plain-"}[i%2], i),
			Rack: []string{"a", "b", "big"}[i%3], Generation: -1, Subscribed: all,
		})
	}
	return q
}
