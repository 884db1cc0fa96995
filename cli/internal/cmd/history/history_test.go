package history

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// cluster starts a cluster with a history for group g, which reads two
// partitions.
func cluster(t *testing.T, generations ...embedded.Generation) *embedded.Cluster {
	t.Helper()
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: grouplog.Topic, Partitions: 3})
	if err := c.Store(t.Context(), embedded.StoredGroup{Group: "g", Topic: embedded.Topic{Name: "t", Partitions: 2},
		Generations: generations}); err != nil {
		t.Fatal(err)
	}
	return c
}

// execute returns what the command prints of g, as one line.
func execute(t *testing.T, c *embedded.Cluster) (string, error) {
	return executeOn(t, c.Addrs(), "")
}

func executeArgs(t *testing.T, stdin string, args ...string) (string, error) {
	return executeOn(t, nil, stdin, args...)
}

// executeOn runs the command, with the given in-memory brokers if any.
func executeOn(t *testing.T, brokers []string, stdin string, args ...string) (string, error) {
	streams, out, _ := iostreams.Test(stdin)
	o := &options{io: streams, now: time.Now}
	cmd := newCommand(o)
	if brokers != nil {
		o.connect.UseNetwork(embeddedtest.Dialer{})
		args = append(args, "--brokers", strings.Join(brokers, ","))
	}
	cmd.SetArgs(append(args, "-g", "g"))
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	err := errors.Join(cmd.ExecuteContext(t.Context()), streams.Out.Flush())
	return strings.Join(strings.Fields(out.String()), " "), err
}

func says(t *testing.T, c *embedded.Cluster, texts ...string) {
	t.Helper()
	got, err := execute(t, c)
	for _, want := range texts {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("no %q in %q, %v", want, got, err)
		}
	}
}

func TestOddRecords(t *testing.T) {
	embeddedtest.Virtual(t, testOddRecords)
}

func testOddRecords(t *testing.T) {
	c := cluster(t, embedded.Generation{Number: 7, At: time.Hour, Members: []string{"a-1"}},
		embedded.Generation{Number: 8, At: time.Minute, Members: []string{"a-1", "b\x1b[2J-1"}})
	key := (&kmsg.GroupMetadataKey{Version: 2, Group: "g"}).AppendTo(nil)
	for _, value := range [][]byte{{0, 99}, {0, 99}, {0, 3, 0}, nil} {
		if err := c.StoreRecord("g", key, value); err != nil {
			t.Fatal(err)
		}
	}
	says(t, c, "skipped 2 records", "a newer Kafka", "skipped 1 record that cannot be decoded",
		"starts at generation 7, 2025-01-01T01:00:00.000Z",
		"with a timestamp earlier than the previous one, by up to 59m0s", "deleted")
	if got, _ := execute(t, c); strings.Contains(got, "\x1b") {
		t.Errorf("a member's id steers the terminal: %q", got)
	}
}

func TestMuchIsSummedUp(t *testing.T) {
	embeddedtest.Virtual(t, testMuchIsSummedUp)
}

func testMuchIsSummedUp(t *testing.T) {
	var list []embedded.Generation
	var members []string
	for n := range int32(30) {
		members = append(members, fmt.Sprintf("m%02d-1", n))
		list = append(list, embedded.Generation{Number: n + 1, At: time.Duration(n) * time.Second, Members: members})
	}
	says(t, cluster(t, list...), "storm: 30 generations from generation 1 to 30, in 29s, 60 a minute",
		"idle: and 23 more", "10 earlier generations not shown")
}

func TestDenied(t *testing.T) {
	embeddedtest.Virtual(t, testDenied)
}

func testDenied(t *testing.T) {
	for key, acl := range map[kmsg.Key]string{kmsg.Metadata: "Describe", kmsg.Fetch: "Read"} {
		c := cluster(t, embedded.Generation{Number: 1})
		embeddedtest.Inject(t, c.Fake(), kfake.Fault{
			Keys: []kmsg.Key{key}, Topic: grouplog.Topic, Err: kerr.TopicAuthorizationFailed, Count: -1,
		})
		if out, err := execute(t, c); !errors.Is(err, connect.ErrDenied) ||
			!strings.Contains(err.Error(), acl+" on Topic __consumer_offsets") || out != "" {
			t.Errorf("%s: %v\n%s", key.Name(), err, out)
		}
	}
}

func TestEnvironment(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("ASSIGNKIT_BROKERS", cluster(t, embedded.Generation{Number: 7, Members: []string{"a-1"}}).Addrs()[0])
	if got, err := executeArgs(t, ""); err != nil || !strings.Contains(got, "generation 7") {
		t.Errorf("brokers: %q, %v", got, err)
	}
	t.Setenv("ASSIGNKIT_BROKERS", "")
	t.Setenv("ASSIGNKIT_PROFILE", "staging")
	if _, err := executeArgs(t, ""); err == nil || !strings.Contains(err.Error(), "staging") {
		t.Errorf("missing profile: %v", err)
	}
	const log = "2026-03-02 10:00:01 INFO Stabilized group g generation 5"
	if _, err := executeArgs(t, log, "--broker-log", "-"); err != nil {
		t.Errorf("a log needs no cluster: %v", err)
	}
}

func TestLogsWithoutCause(t *testing.T) {
	for line, want := range map[string]string{
		"[GroupCoordinator 1]: Loading group metadata for g with generation 4": "show no rebalance",
		"[GroupCoordinator 1]: Stabilized group g.2 generation 4":              "do not mention",
		"polling, group: g":               "a client's log",
		"Stabilized group g generation 4": "cause not recorded",
		"Static member i joins group g in Stable state. Replacing previously mapped member a": "returned 1 time",
	} {
		got := fmt.Sprint(executeArgs(t, "2026-03-02 10:00:01 INFO "+line, "--broker-log", "-"))
		if !strings.Contains(got, want) {
			t.Errorf("%s: no %q in %q", line, want, got)
		}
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
	// Only the first listing has a group.
	for _, want := range []string{"has groups but hides the topic", "or the cluster hides it"} {
		_, err := execute(t, c)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in %v", want, err)
		}
	}
}
