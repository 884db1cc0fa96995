package brokerlog_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/assignkit/assignkit/cli/internal/history/brokerlog"
)

func read(t *testing.T, text string) *brokerlog.Log {
	t.Helper()
	l := brokerlog.New("g", time.UTC)
	if err := l.Read("log", strings.NewReader(text)); err != nil {
		t.Errorf("%s: %v", text, err)
	}
	return l
}

func TestLayouts(t *testing.T) {
	const (
		message = "[GroupCoordinator 1]: Preparing to rebalance group g in state Stable with old generation 4 " +
			"(__consumer_offsets-7) (reason: Adding new member m with group instance id None; client reason: a, (b))"
		standard = "[2026-03-02 10:00:01,000] INFO MSG (kafka.coordinator.group.GroupCoordinator)"
	)
	for _, layout := range []string{
		standard,
		"2026-03-02 10:00:01 INFO  [processor-0] GroupMetadataManager:100 - MSG.",
		"2026-03-02 10:00:01,000 INFO MSG (kafka.coordinator.group.GroupCoordinator) [executor-Rebalance]",
		"[INFO] 2026-03-02 10:00:01,000 [processor-1] kafka.coordinator.group.GroupCoordinator info - MSG",
		"2026-03-02 10:00:01,000 | INFO | [handler-5] | MSG | kafka.coordinator.GroupCoordinator (Logging.scala:68)",
		"02 Mar 2026 11:00:01,000 +0100 INFO MSG",
		"Mar 02, 2026 3:30:01 PM +05:30 MSG",
		"02.03.2026 10:00:01 MSG",
		"20260302 10:00:01 INFO MSG",
		"Mar 02, 2026 10:00:01 AM kafka.utils.Logging info\nINFO: MSG",
		`{"data":{"result":[{"values":[["1772445601000000000","MSG"]]}]}}`,
		"kafka-1  | " + standard,
		"[pod/kafka-0/kafka] 2026-03-02T10:00:09.123456789Z " + standard,
		"2026-03-02T10:00:09.123456789Z stdout F " + standard,
		"2026-03-02T10:00:01Z stdout F MSG",
		"Mar  2 11:00:09 host kafka-server-start.sh[812]: " + standard,
		"server.log.2026-03-02-10:17:" + standard,
		`{"@timestamp":"2026-03-02T11:00:01+01:00","mdc":{"group":"g"},"message":"MSG"}`,
		`{"instant":{"epochSecond":1772445601,"nanoOfSecond":0},"level":"INFO","message":"MSG"}`,
		`kafka-1 | {"timeMillis":1772445601000,"message":"MSG"}`,
		`{"ts":1772445601.0,"msg":"MSG"}`,
		`{"__REALTIME_TIMESTAMP":"1772445601000000","MESSAGE":"MSG"}`,
		`{"log":"` + standard + `\n","stream":"stdout","time":"2026-03-02T10:00:09Z"}`,
		`{"log":"{\"time\":\"2026-03-02T10:00:01Z\",\"message\":\"MSG\"}\n","time":"2026-03-02T10:00:09Z"}`,
		`[{"timestamp":"2026-03-02T10:00:01Z","jsonPayload":{"message":"MSG"}}]`,
		"[\n{\n  \"message\" : \"MSG\",\n  \"instant\" : {\n    \"epochSecond\" : 1772445601\n  }\n}\n]",
		"{\n  \"events\": [\n    {\n      \"timestamp\": 1772445601000,\n      \"message\": \"MSG\"\n    }\n  ]\n}",
		"{\n" + standard,
		`time="2026-03-02T10:00:01Z" level=info msg="MSG" pod=kafka-0`,
		"time,message\n" + `"Mar 2, 2026 @ 10:00:01.000","MSG"`,
		`"MSG";host;2026-03-02 10:00:01`,
		`1772445609000,"{""time"":""2026-03-02T10:00:01Z"",""message"":""MSG""}"`,
		"1772445601000\tMSG\thost (a)",
	} {
		l := read(t, strings.Replace(layout, "MSG", message, 1))
		notes := l.Notes()
		const want = "5 10:00:01.000 count -1 unfinished " +
			"because Adding new member m with group instance id None; client reason: a, (b) +m\n"
		if got := render(notes); got != want || l.Unclear != 0 || notes[0].Time.Format(time.DateOnly) != "2026-03-02" {
			t.Errorf("%s: %d lines not understood, got %s", layout, l.Unclear, got)
		}
	}
}

func TestMessages(t *testing.T) {
	const stable = "Stabilized group g generation 5"
	for _, test := range []struct{ messages, want string }{
		{"Preparing to restabilize group g with old generation 4\n" + stable, "5 count -1"},
		{"Preparing to restabilize group g with old generation 4\n" +
			"Group g generation 4 is dead and removed", "5 count 0"},
		{"Preparing to rebalance group g with old generation 4 (__consumer_offsets-7)", "5 count -1 unfinished"},
		{"Member my app-1 in group g has left, removing it from the group\n" + stable, "5 count -1 -my app-1 left ()"},
		{
			"Group g remove dynamic members who haven't joined: Set(a, b)\n" + stable,
			"5 count -1 -a lost (rebalance timeout) -b lost (rebalance timeout)",
		},
		{"Group g removed dynamic members who haven't joined: [a[1]]\n" + stable,
			"5 count -1 -a[1] lost (rebalance timeout)"},
		{
			"Preparing to rebalance group g in state X with old generation 4 " +
				"(reason: Removing HashSet(a) on pending sync request expiration)\n" + stable,
			"5 count -1 because Removing HashSet(a) on pending sync request expiration -a lost (no SyncGroup in time)",
		},
		{
			"Preparing to rebalance group g in state X with old generation 4 " +
				"(reason: explicit `LeaveGroup` request for (a, b) members.).\n" + stable,
			"5 count -1 because explicit `LeaveGroup` request for (a, b) members -a left () -b left ()",
		},
		{
			"[GroupId g] Static member a with instance id i has left group through explicit `LeaveGroup` request; " +
				"client reason: closed\n[GroupId g] Bumped group epoch to 5.",
			"5 count -1 -a left (closed)",
		},
		{
			"Pending dynamic member with id a joins group g in Stable state. Adding to the group now.\n" +
				"Preparing to rebalance group g in state X with old generation 4 (reason: Adding new member a)\n" +
				"Static member with groupInstanceId=i and unknown member id joins group g in X state. " +
				"Created a new member id b for this member and add to the group.\n" + stable + "\n" +
				"Assignment received from leader a for group g for generation 5. " +
				"The group has 2 members, 1 of which are static.",
			"5 count 2 because Adding new member a +a +b",
		},
		{
			"[GroupId g] Static member a with instance id i temporarily left the consumer group.\n" +
				"[GroupId g] Static member with instance id i re-joins the consumer group " +
				"using the consumer protocol.\n" +
				"[GroupId g] Computed a new target assignment for epoch 4 with 'range' assignor in 2ms.\n" +
				"[GroupId g] Bumped group epoch to 5.\n[GroupId g] Bumped group epoch to 6.\n" +
				"[GroupId g] Computed a new target assignment for epoch 5 with 'uniform' assignor in 2ms.",
			"4 count -1 by range; 5 count -1 by uniform; 6 count -1",
		},
		{ // a log excerpt that lacks the lines that complete its rebalances
			"Preparing to rebalance group g with old generation 2\n" +
				"Member a in group g has failed, removing it from the group\n" +
				"Preparing to rebalance group g with old generation 3 " +
				"(reason: removing member a on heartbeat expiration)",
			"3 count -1 unfinished; 4 count -1 unfinished because removing member a on heartbeat expiration " +
				"-a lost (heartbeat expiration)",
		},
		{
			stable + "\nMember a in group g has failed, removing it from the group",
			"5 count -1; 6 count -1 unfinished -a lost (heartbeat expiration)",
		},
		{ // Kafka 3.x logs a LeaveGroup after the rebalance that it causes
			"Preparing to rebalance group g with old generation 4 (reason: Removing member a on LeaveGroup)\n" +
				"Group g with generation 5 is now empty\n" + leave + "; client reason: closed",
			"5 count 0 because Removing member a on LeaveGroup -a left (closed)",
		},
		{stable + "\n" + leave + "\nStabilized group g generation 6", "5 count -1 -a left (); 6 count -1"},
		{stable + "\nPreparing to rebalance group g with old generation 5\n" + leave,
			"5 count -1; 6 count -1 unfinished -a left ()"},
		{target(4, "a") + "\n" + target(5, "b", "a") + "\n" + target(6, "b"),
			"4 count 1; 5 count 2 +b; 6 count 1 -a  ()"},
		{
			target(4, "a", "b") + "\n[GroupId g] Member a left the consumer group.\n" +
				"[GroupId g] Bumped group epoch to 5.\n[GroupId g] Bumped group epoch to 6.\n" + target(6, "b", "c"),
			"4 count 2; 5 count -1 -a left (); 6 count 2 +c",
		},
		{
			target(4, "a") + "\n[GroupId g] Static member with instance id i re-joins the consumer group using the " +
				"consumer protocol. Created a new member b to replace the existing member a.\n" + target(5, "b"),
			"4 count 1; 5 count 1",
		},
		{target(4, "a") + "\n" + target(1, "b"), "4 count 1; 1 count 1"}, // the group was recreated
		{strings.TrimSuffix(target(4, "a", "b"), "}."), "4 count -1"},    // the line is truncated
		{stable + "\nPending member a in group g has been removed after session timeout expiration.", "5 count -1"},
	} {
		l := read(t, "[2026-03-02 10:00:01,000] INFO "+
			strings.ReplaceAll(test.messages, "\n", "\n[2026-03-02 10:00:01,000] INFO "))
		got := strings.NewReplacer(" 10:00:01.000", "", "\n", "; ").Replace(strings.TrimSpace(render(l.Notes())))
		if got != test.want || l.Unclear != 0 {
			t.Errorf("%s\n%d lines not understood\n got %s\nwant %s", test.messages, l.Unclear, got, test.want)
		}
	}
}

const leave = "Member MemberMetadata(memberId=a, clientId=c) has left group g through explicit `LeaveGroup`"

func target(epoch int, ids ...string) string {
	const partitions = "=MemberAssignment(partitions={t=[0, 1], u=[2]})"
	return fmt.Sprintf("[GroupId g] Computed a new target assignment for epoch %d: {%s}.", epoch,
		strings.Join(ids, partitions+", ")+partitions)
}

type endless struct{}

func (endless) Read(p []byte) (int, error) { return copy(p, strings.Repeat(".", 999)+"\n"), nil }

func TestEndlessInput(t *testing.T) {
	if err := brokerlog.New("g", time.UTC).Read("pipe", endless{}); !errors.Is(err, brokerlog.ErrFormat) {
		t.Error(err)
	}
}

func TestNewestFirst(t *testing.T) {
	lines := []string{
		"2026-03-02 10:00:01 INFO Preparing to rebalance group g with old generation 4 (reason: r)",
		"2026-03-02 10:00:01 INFO Stabilized group g generation 5",
		"2026-03-02 10:00:02 INFO Group g with generation 6 is now empty",
	}
	want := render(read(t, strings.Join(lines, "\n")).Notes())
	slices.Reverse(lines)
	if got := render(read(t, strings.Join(lines, "\n")).Notes()); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestNoBreakSpaces(t *testing.T) {
	l := read(t, strings.ReplaceAll("2026-03-02 10:00:01 INFO Stabilized group g generation 5", " ", "\u00a0"))
	if got := render(l.Notes()); got != "5 10:00:01.000 count -1\n" {
		t.Errorf("got %q", got)
	}
}

func TestSyslogYear(t *testing.T) {
	yesterday := time.Now().UTC().AddDate(0, 0, -1).Truncate(time.Second)
	l := read(t, yesterday.Format(time.Stamp)+" host kafka[1]: Stabilized group g generation 5")
	if notes := l.Notes(); len(notes) != 1 || !notes[0].Time.Equal(yesterday) || !l.YearAssumed {
		t.Errorf("got %s, want %v", render(notes), yesterday)
	}
}

func TestLinesNotUnderstood(t *testing.T) {
	l := read(t, `[2026-03-02 10:00:01,000] INFO Stabilized group g generation 5
[2026-03-02 10:00:01,000] INFO [GroupId g] Something new happened.
[2026-03-02 10:00:01,000] INFO Something new happened to group g.
[2026-03-02 10:00:01,000] INFO Something new happened to group g.2 and group g-3.
[2026-03-02 10:00:01,000] INFO [GroupId=g] Unloading group metadata for generation 5.
[2026-03-02 10:00:01,000] INFO Loaded member MemberMetadata(memberId=m) in group g with generation 5.
app | 2026-03-02 10:00:01 INFO [Consumer clientId=c, groupId=g] (Re-)joining group
10:00:02.000 INFO Stabilized group g generation 6
03/02/2026 10:00:03 INFO Stabilized group g generation 7`)
	if got := fmt.Sprintf("%d %d %s %d", l.Unclear, l.Undated, l.First, len(l.Notes())); got != "4 2 log:2 1" {
		t.Errorf("unclear, undated, first, notes: %s", got)
	}
}

func TestClientLogs(t *testing.T) {
	for _, line := range []string{
		"2026-03-02 10:00:04 INFO [Consumer clientId=c, groupId=other] Discovered group coordinator b:9092",
		"2017-03-02 10:00:04 INFO AbstractCoordinator:399 - Successfully joined group g with generation 5",
		`%7|1772445604.000|JOIN|rdkafka#consumer-1| [thrd:main]: Joining group "g"`,
		"[Sarama] 2026/03/02 10:00:04 Initializing new client",
		"2026/03/02 10:00:04 client/coordinator coordinator for consumergroup g is #1",
		`{"level":"INFO","logger":"kafkajs","message":"[ConsumerGroup] Consumer has joined the group","groupId":"g"}`,
		"INFO:kafka.coordinator.consumer:Setting newly assigned partitions",
		`{"level":"info","msg":"heartbeat errored","group":"g"}`,
		"[INFO] joined, balancing group; group: g, member_id: kgo-1",
	} {
		err := brokerlog.New("g", time.UTC).Read("app.log", strings.NewReader("starting\n"+line))
		if !errors.Is(err, brokerlog.ErrClientLog) || !strings.HasPrefix(err.Error(), "app.log:2: ") {
			t.Errorf("%s: %v", line, err)
		}
	}
	// Brokers run clients too, for example to report metrics.
	read(t, "[2026-03-02 10:00:01,000] INFO [Consumer clientId=c, groupId=m] Subscribed\n"+
		"[2026-03-02 10:00:02,000] INFO Rolled new log segment (kafka.log.LocalLog)")
}

func TestZoneAbbreviations(t *testing.T) {
	for _, test := range []struct{ time, zone, want string }{
		{"2026-03-02 10:00:01 PST", "UTC", "10 PST"},
		{"2026-03-02 10:00:01 CET", "America/Los_Angeles", "18 CET"},
		{"2026-03-02 10:00:01 GMT", "America/Los_Angeles", "10 "},
		{"2026-03-02 10:00:01", "America/Los_Angeles", "18 "},
		{"2026-11-01 01:30:00 PDT", "America/Los_Angeles", "8 "}, // this hour repeats when summer time ends
		{"2026-11-01 01:30:00 PST", "America/Los_Angeles", "9 "},
	} {
		zone, _ := time.LoadLocation(test.zone)
		l := brokerlog.New("g", zone)
		if err := l.Read("log", strings.NewReader(test.time+" INFO Stabilized group g generation 5")); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(l.Notes()[0].Time.UTC().Hour(), " ", l.UnknownZone); got != test.want {
			t.Errorf("%s in %s: got %q, want %q", test.time, test.zone, got, test.want)
		}
	}
}
