package cli

import (
	"bytes"
	"context"
	"log/slog"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

// A reportingGroup is the group "g", whose only member reads the 4 partitions
// of topic "t". The test itself writes the member's load reports.
type reportingGroup struct {
	t       *testing.T
	cluster *embedded.Cluster
	member  string

	asked  atomic.Int32 // number of OffsetFetch requests for the load reports
	denied atomic.Bool
}

const reportGroup = "g" + workload.GroupSuffix

// namedLoad wraps the "load" assignor and keeps its name, but does not turn on
// load measurement in the member.
type namedLoad struct{ strategy.Assignor }

func startReportingGroup(t *testing.T, cfg consumer.Config) *reportingGroup {
	t.Helper()
	c := embeddedtest.Start(t, embedded.Options{Brokers: 3}, embedded.Topic{Name: "t", Partitions: 4})
	cfg.Brokers = c.Addrs()
	cfg.Group = "g"
	cfg.Topics = []string{"t"}
	cfg.Sarama = c.Config("a")
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.HeartbeatInterval = 100 * time.Millisecond
	cfg.CommitInterval = time.Hour // a commit would change the description
	m, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	go func() { _ = m.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }) }()
	embeddedtest.Eventually(t, "the member owns t", func() bool { return strategy.Count(m.Stats().Owned) == 4 })
	g := &reportingGroup{t: t, cluster: c, member: m.Stats().Member}
	if cfg.GroupProtocol == consumer.GroupProtocolConsumer {
		c.Fake().ControlKey(int16(kmsg.ConsumerGroupDescribe), g.describe)
	}
	c.Fake().ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		req := r.(*kmsg.OffsetFetchRequest)
		if len(req.Groups) != 1 || req.Groups[0].Group != reportGroup {
			return nil, nil, false
		}
		g.asked.Add(1)
		if !g.denied.Load() {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.Groups = []kmsg.OffsetFetchResponseGroup{
			{Group: reportGroup, ErrorCode: kerr.GroupAuthorizationFailed.Code},
		}
		return resp, nil, true
	})
	return g
}

// describe handles ConsumerGroupDescribe, because the fake broker's own
// response omits the names of assigned topics.
func (g *reportingGroup) describe(r kmsg.Request) (kmsg.Response, error, bool) {
	g.cluster.Fake().KeepControl()
	resp := r.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
	owned := []kmsg.AssignmentTopicPartition{{Topic: "t", Partitions: []int32{0, 1, 2, 3}}}
	for _, name := range r.(*kmsg.ConsumerGroupDescribeRequest).Groups {
		d := kmsg.ConsumerGroupDescribeResponseGroup{Group: name, ErrorCode: kerr.GroupIDNotFound.Code}
		if name == "g" {
			d.ErrorCode = 0
			d.State = "Stable"
			d.AssignorName = "uniform"
			d.Members = []kmsg.ConsumerGroupDescribeResponseGroupMember{{
				MemberID: g.member, SubscribedTopics: []string{"t"}, MemberType: 1,
				Assignment: kmsg.Assignment{TopicPartitions: owned},
			}}
		}
		resp.Groups = append(resp.Groups, d)
	}
	return resp, nil, true
}

func reportOf(member string, work float64) string {
	r := workload.Report{
		Writer: workload.WriterOf(member, ""), At: time.Now(), Arrivals: 100 * work, Cost: 0.01,
		Slowness: 1, Slowdown: 1, Slots: 1, PartitionSlots: 1,
	}
	return r.Encode()
}

// store commits metadata for the first partitions. The first gets the offset
// -1, which readers must accept too.
func (g *reportingGroup) store(metadata ...string) {
	g.t.Helper()
	offsets := map[int32]sarama.OffsetAndMetadata{}
	for p, text := range metadata {
		offsets[int32(p)] = sarama.OffsetAndMetadata{Offset: int64(p) - 1, Metadata: text}
	}
	byTopic := map[string]map[int32]sarama.OffsetAndMetadata{"t": offsets}
	if _, err := embeddedtest.Admin(g.t, g.cluster).AlterConsumerGroupOffsets(reportGroup, byTopic, nil); err != nil {
		g.t.Fatal(err)
	}
}

// prints runs a command, whose combined stderr and stdout must match every
// pattern.
func (g *reportingGroup) prints(command string, patterns ...string) string {
	g.t.Helper()
	var out, errs bytes.Buffer
	args := append(strings.Fields(command), "--brokers", g.cluster.Addrs()[0])
	code := Main(g.t.Context(), args, Streams{In: strings.NewReader(""), Out: &out, Err: &errs})
	text := errs.String() + out.String()
	if code != 0 {
		g.t.Errorf("%s: exit code %d:\n%s", command, code, text)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(text), " ")) {
			g.t.Errorf("%s: the output lacks %q:\n%s", command, pattern, text)
		}
	}
	return text
}

func TestCommandsShowLoadReports(t *testing.T) {
	t.Parallel()
	for _, protocol := range []consumer.GroupProtocol{consumer.GroupProtocolClassic, consumer.GroupProtocolConsumer} {
		t.Run(string(protocol), func(t *testing.T) {
			t.Parallel()
			testCommandsShowLoadReports(t, startReportingGroup(t, consumer.Config{GroupProtocol: protocol}))
		})
	}
}

func testCommandsShowLoadReports(t *testing.T, g *reportingGroup) {
	const describe = "group describe g"
	plain := g.prints(describe)
	g.prints("simulate --group g --strategy load", "assigns as sticky does.*Config.MeasureLoad")
	g.denied.Store(true)
	g.prints("simulate --group g --strategy load -o json", "reading load reports failed.*"+reportGroup)
	if g.prints(describe) != plain {
		t.Error("a missing ACL changes the description")
	}
	g.denied.Store(false)
	g.store(reportOf("gone", 0.5))
	if g.prints(describe) != plain {
		t.Error("the report of a former member changes the description")
	}

	g.store(reportOf(g.member, 0))
	g.prints(describe, "needs 1.0 members", " 0% t:")

	g.store(strings.Replace(reportOf(g.member, 1), " 0.01 ", " 0 ", 1) + " unmeasured")
	if strings.Contains(g.prints(describe, "untimed records: 1"), "needs") {
		t.Error("an unknown cost counts as no work")
	}

	g.store(reportOf(g.member, 1.2), reportOf(g.member, 0.2), reportOf(g.member, 0.1), "junk")
	g.prints(describe, "needs 2.0 members", "TOO HOT for any member: t:0; .*Workers", " 180% t:",
		` 120% t 1 .* 20% t 2 .* 10% t 3 - 0 - \S+ -`, "unreadable load reports .*: 1; the first is of t-3")
	g.prints(describe+" -o json", `"utilisation":1\.[78]`, `"share":1.2`, `"too_hot":\{"t":\[0\]\},"advice"`)
	g.prints("simulate --group g --strategy load --join 1 -o wide",
		"NOW BEFORE AFTER", "180% 180% (80|100)%", "TOO HOT")
	g.prints("explain --group g --strategy load --join 1 --topic t:0", "no member can keep up")

	g.prints("group list", "stores the load reports of group NAME")
	g.prints("group describe "+reportGroup, `only stores the load reports of group "g"`)
	g.prints("group check", "1 group checked, 0 findings")
	before := g.asked.Load()
	g.prints("group check g")
	if g.asked.Load() != before {
		t.Error("group check reads load reports")
	}
}

func TestDescribeRemarksDeniedReportsOfALoadGroup(t *testing.T) {
	t.Parallel()
	g := startReportingGroup(t, consumer.Config{Assignors: []strategy.Assignor{namedLoad{load.Assignor{}}}})
	g.denied.Store(true)
	g.prints("group describe g", "remark: reading load reports failed.*"+reportGroup)
}
