package brokerlog_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/cli/internal/history/brokerlog"
)

// render formats notes as text.
func render(notes []*history.Note) string {
	var b strings.Builder
	for _, n := range notes {
		fmt.Fprintf(&b, "%d %s count %d", n.Generation, n.Time.UTC().Format("15:04:05.000"), n.Count)
		if !n.Held {
			b.WriteString(" unfinished")
		}
		if n.Assignor != "" {
			b.WriteString(" by " + n.Assignor)
		}
		if n.Reason != "" {
			b.WriteString(" because " + n.Reason)
		}
		for _, id := range n.Joined {
			b.WriteString(" +" + id)
		}
		for _, id := range slices.Sorted(maps.Keys(n.Exits)) {
			fmt.Fprintf(&b, " -%s %s (%s)", id, n.Exits[id].How, n.Exits[id].Why)
		}
		b.WriteString("\n")
	}
	return b.String()
}

func TestVersions(t *testing.T) {
	for _, test := range []struct{ name, group, log, want string }{
		{
			"2.4", "billing", `
[2020-01-02 10:00:00,001] INFO [GroupCoordinator 0]: Preparing to rebalance group billing in state Empty with old generation 0 (__consumer_offsets-9) (reason: Adding new member c1-aa with group instanceid None) (kafka.coordinator.group.GroupCoordinator)
[2020-01-02 10:00:03,002] INFO [GroupCoordinator 0]: Stabilized group billing generation 1 (__consumer_offsets-9) (kafka.coordinator.group.GroupCoordinator)
[2020-01-02 10:00:03,005] INFO [GroupCoordinator 0]: Assignment received from leader for group billing for generation 1 (kafka.coordinator.group.GroupCoordinator)
[2020-01-02 10:01:00,000] INFO [GroupCoordinator 0]: Member[group.instance.id None, member.id c1-aa] in group billing has left, removing it from the group (kafka.coordinator.group.GroupCoordinator)
[2020-01-02 10:01:00,001] INFO [GroupCoordinator 0]: Preparing to rebalance group billing in state PreparingRebalance with old generation 1 (__consumer_offsets-9) (reason: removing member c1-aa on LeaveGroup) (kafka.coordinator.group.GroupCoordinator)
[2020-01-02 10:01:00,002] INFO [GroupCoordinator 0]: Group billing with generation 2 is now empty (__consumer_offsets-9) (kafka.coordinator.group.GroupCoordinator)
`, `1 10:00:03.002 count -1 because Adding new member c1-aa with group instanceid None +c1-aa
2 10:01:00.002 count 0 because removing member c1-aa on LeaveGroup -c1-aa left ()
`,
		},
		{
			"3.5", "billing", `
[2023-01-02 10:00:00,001] INFO [GroupCoordinator 1]: Dynamic member with unknown member id joins group billing in Empty state. Created a new member id c1-aa and request the member to rejoin with this id. (kafka.coordinator.group.GroupCoordinator)
[2023-01-02 10:00:00,004] INFO [GroupCoordinator 1]: Preparing to rebalance group billing in state PreparingRebalance with old generation 7 (__consumer_offsets-9) (reason: Adding new member c1-aa with group instance id None; client reason: rebalance failed due to MemberIdRequiredException) (kafka.coordinator.group.GroupCoordinator)
[2023-01-02 10:00:03,002] INFO [GroupCoordinator 1]: Stabilized group billing generation 8 (__consumer_offsets-9) with 2 members (kafka.coordinator.group.GroupCoordinator)
[2023-01-02 10:01:00,000] INFO [GroupCoordinator 1]: Member MemberMetadata(memberId=c1-aa, groupInstanceId=None, clientId=c1, clientHost=/10.0.0.1) has left group billing through explicit ` + "`LeaveGroup`" + `; client reason: the consumer is being closed (kafka.coordinator.group.GroupCoordinator)
[2023-01-02 10:01:02,000] INFO [GroupCoordinator 1]: Member c2-bb in group billing has failed, removing it from the group (kafka.coordinator.group.GroupCoordinator)
[2023-01-02 10:01:02,001] INFO [GroupCoordinator 1]: Preparing to rebalance group billing in state PreparingRebalance with old generation 8 (__consumer_offsets-9) (reason: removing member c2-bb on heartbeat expiration) (kafka.coordinator.group.GroupCoordinator)
[2023-01-02 10:01:02,001] INFO [GroupCoordinator 1]: Preparing to rebalance group billing-2 in state PreparingRebalance with old generation 50 (__consumer_offsets-8) (reason: no) (kafka.coordinator.group.GroupCoordinator)
`, `8 10:00:03.002 count 2 because Adding new member c1-aa with group instance id None; client reason: rebalance failed due to MemberIdRequiredException +c1-aa
9 10:01:00.000 count -1 unfinished because removing member c2-bb on heartbeat expiration -c1-aa left (the consumer is being closed) -c2-bb lost (heartbeat expiration)
`,
		},
		{
			"4.3", "a group (odd)", `
[2026-01-02 10:00:00,001] INFO [GroupCoordinator id=0 topic=__consumer_offsets partition=2] Preparing to rebalance group a group (odd) in state PREPARING_REBALANCE with old generation 1 (reason: explicit ` + "`LeaveGroup`" + ` request for (c1-aa) members.). (org.apache.kafka.coordinator.group.GroupMetadataManager)
[2026-01-02 10:00:00,000] INFO [GroupCoordinator id=0 topic=__consumer_offsets partition=2] [Group a group (odd)] Dynamic member c1-aa has left group through explicit ` + "`LeaveGroup`" + ` request; client reason: the consumer is being closed (org.apache.kafka.coordinator.group.GroupMetadataManager)
2026-01-02T11:00:00.002+01:00 INFO [GroupCoordinator id=0] Stabilized group a group (odd) generation 2 with 1 members. (org.apache.kafka.coordinator.group.GroupMetadataManager) [group-coordinator-event-processor-0]
`, `2 10:00:00.002 count 1 because explicit ` + "`LeaveGroup`" + ` request for (c1-aa) members -c1-aa left (the consumer is being closed)
`,
		},
		{
			"consumer", "next", `
[2026-01-02 10:00:00,000] INFO [GroupCoordinator id=0] [GroupId next] Member m1 joins the consumer group using the consumer protocol. (org.apache.kafka.coordinator.group.GroupMetadataManager)
[2026-01-02 10:00:00,001] INFO [GroupCoordinator id=0] [GroupId next] Bumped group epoch to 1 with metadata hash 12. (org.apache.kafka.coordinator.group.GroupMetadataManager)
[2026-01-02 10:00:00,002] INFO [GroupCoordinator id=0] [GroupId next] Computed a new target assignment for epoch 1 with 'uniform' assignor in 3ms. (org.apache.kafka.coordinator.group.GroupMetadataManager)
[2026-01-02 10:00:00,003] INFO [GroupCoordinator id=0] [GroupId next] Member m1 new assignment state: epoch=1, previousEpoch=0, state=STABLE, assignedPartitions={}. (org.apache.kafka.coordinator.group.GroupMetadataManager)
[2026-01-02 10:05:00,000] INFO [GroupCoordinator id=0] [GroupId next] Member m1 updated its subscribed topics to: [a, b]. (org.apache.kafka.coordinator.group.GroupMetadataManager)
[2026-01-02 10:05:00,000] INFO [GroupCoordinator id=0] [GroupId next] Member m2 fenced from the group because the member session expired. (org.apache.kafka.coordinator.group.GroupMetadataManager)
[2026-01-02 10:05:00,001] INFO [GroupCoordinator id=0] [GroupId next] Bumped group epoch to 2. (org.apache.kafka.coordinator.group.GroupMetadataManager)
`, `1 10:00:00.001 count -1 by uniform +m1
2 10:05:00.001 count -1 because member m1 updated its subscribed topics to: [a, b] -m2 lost (the member session expired)
`,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			l := brokerlog.New(test.group, time.UTC)
			if err := l.Read("server.log", strings.NewReader(test.log)); err != nil {
				t.Fatal(err)
			}
			if got := render(l.Notes()); got != test.want {
				t.Errorf("got:\n%swant:\n%s", got, test.want)
			}
			if l.Unclear != 0 {
				t.Errorf("%d lines are not understood, the first %s", l.Unclear, l.First)
			}
		})
	}
}

// A file that is not a log fails at its first line. In a log, lines that cannot
// be parsed are only counted.
func TestForeign(t *testing.T) {
	l := brokerlog.New("g", time.UTC)
	err := l.Read("access.log", strings.NewReader("\n127.0.0.1 - - GET /\nmore\n"))
	var wrong *brokerlog.Error
	if !errors.Is(err, brokerlog.ErrFormat) || !errors.As(err, &wrong) || wrong.Line != 2 ||
		!strings.HasPrefix(err.Error(), "access.log:2: not a broker log line") {
		t.Errorf("%v", err)
	}
	text := "java.lang.Exception\n\tat somewhere\n" +
		"[2026-01-02 10:00:00,000] INFO Preparing to rebalance group g in state X with old generation many (reason: r)\n" +
		"[2026-99-02 10:00:00,000] INFO Stabilized group g generation 4 with 1 members\n" +
		"[2026-01-02 10:00:00,000] INFO " + strings.Repeat("g", 1<<20) + "\n"
	if err := l.Read("server.log", strings.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	if l.Unclear != 2 || l.First != "server.log:3" || len(l.Notes()) != 0 || l.Lines != 3 {
		t.Errorf("%d, %s, %d lines: %s", l.Unclear, l.First, l.Lines, render(l.Notes()))
	}
	if err := l.Read("empty", strings.NewReader("")); err != nil {
		t.Error(err)
	}
}

func FuzzRead(f *testing.F) {
	f.Add("[2026-01-02 10:00:00,000] INFO Preparing to rebalance group g in state X with old generation 3 (reason: r).")
	f.Add("[2026-01-02 10:00:00,000] INFO [GroupId g] Member m left the consumer group.")
	f.Add("[2026-01-02 10:00:00,000] INFO [Group g] Member m has left group through explicit `LeaveGroup` request; client reason: r")
	f.Add("{\n \"ts\": 1772445601000,\n \"log\": \"Mar 2 10:00:01,\\\"Stabilized group g generation 4\\\"\"\n}")
	f.Fuzz(func(t *testing.T, text string) {
		l := brokerlog.New("g", time.UTC)
		err := l.Read("f", strings.NewReader(text))
		if err != nil && !errors.Is(err, brokerlog.ErrFormat) && !errors.Is(err, brokerlog.ErrClientLog) {
			t.Error(err)
		}
		l.Notes()
	})
}
