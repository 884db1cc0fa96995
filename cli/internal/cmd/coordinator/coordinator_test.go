package coordinator

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// execute runs the command and returns its output. It replaces broker addresses
// with ADDR, because the ports vary between runs.
func execute(args ...string) (string, error) {
	streams, out, _ := iostreams.Test("")
	o := &options{io: streams}
	cmd := newCommand(o)
	if slices.ContainsFunc(args, embeddedtest.InMemory) {
		o.connect.UseNetwork(embeddedtest.Dialer{})
	}
	cmd.SetArgs(args)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err := cmd.ExecuteContext(context.Background())
	_ = streams.Out.Flush()
	text := out.String()
	for _, as := range [][2]string{{`\d+\.0\.0\.1:\d+ (\(\d\)) +`, "ADDR $1  "}, {`\d+\.0\.0\.1:\d+`, "ADDR"}, {`COORDINATOR +`, "COORDINATOR  "}} {
		text = regexp.MustCompile(as[0]).ReplaceAllString(text, as[1])
	}
	return text, err
}

// one starts a single-broker cluster with records in the offsets topic.
func one(t *testing.T) *embedded.Cluster {
	t.Helper()
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: grouplog.Topic, Partitions: 50})
	write := func(group string, key, value []byte) {
		m := &sarama.ProducerMessage{Topic: grouplog.Topic, Partition: grouplog.Partition(group, 50), Key: sarama.ByteEncoder(key), Timestamp: time.UnixMilli(1_700_000_000_789)}
		if value != nil {
			m.Value = sarama.ByteEncoder(value)
		}
		embeddedtest.Send(t, c.Addrs(), c.Config("writer"), m)
	}
	commit := func(group string, partition int32, offset int64) {
		k := kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: "orders", Partition: partition}
		v := kmsg.OffsetCommitValue{Version: 3, Offset: offset, LeaderEpoch: int32(offset) - 41, Metadata: "m", CommitTimestamp: 1_700_000_000_123}
		write(group, k.AppendTo(nil), v.AppendTo(nil))
	}
	commit("billing", 1, 41)
	commit("billing", 0, 40)
	commit("billing", 1, 43)
	commit("coord-g1", 0, 1)
	given := protocol.Assignment{Version: 1, Partitions: []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{1, 0}}}}
	assignment, err := given.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	says := protocol.Subscription{Topics: []string{"orders"}}
	subscription, err := says.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	name, leader := "range", "m1"
	k := kmsg.GroupMetadataKey{Version: 2, Group: "billing"}
	v := kmsg.GroupMetadataValue{
		Version: 3, ProtocolType: "consumer", Generation: 7, Protocol: &name, Leader: &leader, CurrentStateTimestamp: 1_700_000_000_456,
		Members: []kmsg.GroupMetadataValueMember{
			{MemberID: "m2", ClientHost: "/10.0.0.2", SessionTimeoutMillis: 45_000, Subscription: subscription, Assignment: []byte{7}},
			{MemberID: "m1", ClientHost: "/10.0.0.1", SessionTimeoutMillis: 45_000, Subscription: subscription, Assignment: assignment},
		},
	}
	write("billing", k.AppendTo(nil), v.AppendTo(nil))
	stray := kmsg.OffsetCommitKey{Version: 1, Group: "coord-g2", Topic: "orders"}
	write("billing", stray.AppendTo(nil), nil)
	write("billing", []byte("\x00\x0a\x00\x07billing"), []byte{0, 0})
	write("billing", []byte{0, 99}, nil)
	write("billing", []byte{0}, nil)
	return c
}

func TestRecords(t *testing.T) {
	embeddedtest.Virtual(t, testRecords)
}

func testRecords(t *testing.T) {
	c := one(t)
	got, err := execute("-g", "billing", "-g", "biling", "--records", "--brokers", c.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "testdata/records.txt", got)
	for _, format := range []string{"json", "yaml"} {
		got, err = execute("-g", "billing", "-g", "biling", "--records", "--brokers", c.Addrs()[0], "-o", format)
		if err != nil {
			t.Fatal(err)
		}
		golden.Check(t, "testdata/records."+format, got)
	}
}

// The sample cluster has an offsets topic, so the command works without Kafka.
func TestSample(t *testing.T) {
	got, err := execute("-g", "billing", "--brokers", "embedded")
	if err != nil {
		t.Fatal(err)
	}
	want := `
GROUP          HASH  PARTITION  LEADER  REPLICAS  IN-SYNC  COORDINATOR  AGREES
billing  -109829509          9       0  0         0        ADDR (0)  yes

HASH: Java hash code of the group name
PARTITION: the group's partition of __consumer_offsets
LEADER, REPLICAS, IN-SYNC: broker IDs for that partition
AGREES: whether the coordinator that the cluster reports is that leader
`
	if got != want[1:] {
		t.Errorf("got:\n%s", got)
	}
}

// The command sends no FindCoordinator request if the offsets topic is missing,
// because that request would create the topic.
func TestNobodyAskedYet(t *testing.T) {
	embeddedtest.Virtual(t, testNobodyAskedYet)
}

func testNobodyAskedYet(t *testing.T) {
	c := embeddedtest.Start(t, embedded.Options{})
	got, err := execute("-g", "billing", "--brokers", c.Addrs()[0], "-o", "wide")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(got, "\nbilling  -109829509          9\n") ||
		!strings.Contains(got, "__consumer_offsets does not exist yet") || !strings.Contains(got, "; assuming 50") {
		t.Errorf("got:\n%s", got)
	}
	got, err = execute("-g", "billing", "--brokers", c.Addrs()[0], "--partitions", "4,50", "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	want := `{"partitions":4,"groups":[{"group":"billing","hash":-109829509,"partition":1,"changes":[{"partitions":50,"partition":9,"lost":true}],` +
		`"cluster":{"leader":null,"replicas":[],"in_sync":[],"coordinator":null,"agrees":null,"listed":false}}],` +
		`"remarks":["the topic __consumer_offsets does not exist`
	if !strings.HasPrefix(got, want) {
		t.Errorf("got:\n%s", got)
	}
}

// If the coordinator does not lead the group's partition, the command prints
// its output and then fails.
func TestContradiction(t *testing.T) {
	embeddedtest.Virtual(t, testContradiction)
}

func testContradiction(t *testing.T) {
	c := embeddedtest.Start(t, embedded.Options{Brokers: 2}, embedded.Topic{Name: grouplog.Topic, Partitions: 1})
	embeddedtest.Control(t, c.Fake(), kmsg.FindCoordinator, func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.Fake().KeepControl()
		resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
		resp.NodeID = 1
		resp.Host = "127.0.0.1"
		resp.Port = 1
		return resp, nil, true
	})
	embeddedtest.Move(t, c, grouplog.Topic, 0, 0)
	got, err := execute("-g", "billing", "--brokers", c.Addrs()[0], "-o", "wide")
	var wrong *cmdutil.AssertionError
	if !errors.As(err, &wrong) || !strings.Contains(err.Error(),
		`broker 1 is reported as the coordinator of group "billing", but broker 0 leads its partition 0`) {
		t.Errorf("%v", err)
	}
	if !strings.Contains(got, "ADDR (1)  NO\n") {
		t.Error(got)
	}
}

// Without the Describe ACL on the topic, the user must give the partition
// count.
func TestDenied(t *testing.T) {
	embeddedtest.Virtual(t, testDenied)
}

func testDenied(t *testing.T) {
	c := one(t)
	embeddedtest.Inject(t, c.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.Metadata}, Topic: grouplog.Topic, Err: kerr.TopicAuthorizationFailed, Count: -1,
	})
	for _, args := range [][]string{{}, {"--records", "--partitions", "50"}} {
		out, err := execute(append(args, "-g", "billing", "--brokers", c.Addrs()[0])...)
		if !errors.Is(err, connect.ErrDenied) || !strings.Contains(err.Error(), "Describe on Topic "+
			"__consumer_offsets; alternatively, give the partition count with --partitions") || out != "" {
			t.Errorf("%q: %v\n%s", args, err, out)
		}
	}
	got, err := execute("-g", "billing", "--brokers", c.Addrs()[0], "--partitions", "50,100")
	if err != nil || !strings.Contains(got, "billing  -109829509      9       9       -  -         -        ADDR "+
		"(0)  -\n") || !strings.Contains(got, "assuming 50") {
		t.Errorf("%v\n%s", err, got)
	}
}

func TestRemarks(t *testing.T) {
	names := make([]string, 7)
	for i := range names {
		names[i] = fmt.Sprint("g", i)
	}
	if got, want := quoted(names), `"g0", "g1", "g2", "g3", "g4" and 2 more`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestHiddenOffsetsTopic(t *testing.T) {
	embeddedtest.Virtual(t, testHiddenOffsetsTopic)
}

func testHiddenOffsetsTopic(t *testing.T) {
	c := embeddedtest.Start(t, embedded.Options{})
	embeddedtest.Control(t, c.Fake(), kmsg.ListGroups, func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
		resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g"}}
		return resp, nil, true
	})
	got, err := execute("-g", "g", "--brokers", c.Addrs()[0])
	if err != nil || !strings.Contains(got, "has groups but hides the topic") {
		t.Errorf("%v\n%s", err, got)
	}
}
