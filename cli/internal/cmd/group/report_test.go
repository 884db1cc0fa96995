package group

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/strategy"
)

// uneven returns an unbalanced group with an unowned partition, unknown offsets
// and an undecodable member.
func uneven() *live.Group {
	return &live.Group{
		Name: "billing", Type: live.Consumer, ProtocolType: "consumer", Protocol: "uniform", State: "Stable", Epoch: 7,
		Coordinator: live.Broker{ID: 2, Addr: "kafka-2:9092"},
		Members: []live.Member{
			{
				ID: "b-10", ClientID: "app", Host: "10.0.0.10", Topics: []string{"orders"}, Epoch: 7, Rack: "z1", Capacity: 2,
				Labels: map[string]string{"tier": "gold", "az": "1"}, Owned: []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{0, 1, 2, 4}}},
			},
			{ID: "b-2", InstanceID: "static-2", ClientID: "app", Host: "10.0.0.2", Pattern: "ord.*", Topics: []string{"orders"}, Epoch: 7, Owned: []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{5}}}},
			{ID: "b-3", Host: "10.0.0.3", Epoch: 6, SetAside: true,
				Problem: "subscription: topics at byte 2: unexpected end of data"},
			{ID: "b-4", Topics: []string{"orders"}, Epoch: 7, Draining: true},
		},
		Topics: []live.Topic{{
			Name: "orders", Subscribed: true, Owner: []int32{0, 0, 0, -1, 0, 1}, Committed: []int64{5, 5, -1, 5, 5, 5}, End: []int64{9, 5, 7, 8, -1, 4},
			Racks: [][]string{{"z1", "z2"}, {"z1"}, {"z1"}, nil, {"z1"}, {"z2"}},
		}},
		Remarks: []string{`member "b-3" is set aside: subscription: topics at byte 2: unexpected end of data`},
	}
}

func render(t *testing.T, g *live.Group, format output.Format, full bool) string {
	t.Helper()
	streams, _, _ := iostreams.Test("")
	text, err := (&describeOptions{io: streams, format: format, full: full}).render(g)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestReport(t *testing.T) {
	want := `GROUP                billing
COORDINATOR          kafka-2:9092 (2)
TYPE                 consumer
ASSIGNMENT-STRATEGY  uniform
STATE                Stable
GROUP-EPOCH          7
#MEMBERS             4

6 partitions of 1 topic, lag 7 (partitions with unknown lag: 2); loads 0..2;
  0..2 once every partition is consumed
NOBODY CONSUMES orders:3
remark: member "b-3" is set aside: subscription: topics at byte 2: unexpected
  end of data

CONSUMER-ID  GROUP-INSTANCE-ID  HOST       CLIENT-ID  CAPACITY  #PARTITIONS  LAG  ASSIGNMENT
b-2          static-2           10.0.0.2   app               1            1    0  orders:5
b-3          -                  10.0.0.3   -                 1            0    0  (set aside)
b-4          -                  -          -          draining            0    0  -
b-10         -                  10.0.0.10  app               2            4    4  orders:0-2,4

CAPACITY: the member's share of the load, relative to other members

TOPIC   PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG  CONSUMER-ID
orders          0               5               9    4  b-10
orders          1               5               5    0  b-10
orders          2               -               7    -  b-10
orders          3               5               8    3  NOBODY
orders          4               5               -    -  b-10
orders          5               5               4    0  b-2
`
	if got := render(t, uneven(), output.Table, false); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	got := render(t, uneven(), output.Wide, false)
	for _, want := range []string{"RACK  EPOCH  CAPACITY  LABELS          TOPICS", "z1        7         2  az=1,tier=gold ", "/ord.*/", "RACKS\n", "z1,z2\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
}

// Other programs rely on this JSON format, which docs/reference/formats.md
// documents.
func TestDocument(t *testing.T) {
	const want = `{"group":"billing","type":"consumer","protocol_type":"consumer","strategy":"uniform","state":"Stable","epoch":7,` +
		`"coordinator":{"id":2,"address":"kafka-2:9092"},"lag":7,"balance":{"max":2,"min":0,"best_max":2,"best_min":0,"moves":0},` +
		`"unconsumed":{"orders":[3]},"members":[` +
		`{"id":"b-10","client_id":"app","host":"10.0.0.10","rack":"z1","epoch":7,"topics":["orders"],"capacity":2,"labels":{"az":"1","tier":"gold"},"partitions":4,"lag":4,"assignment":{"orders":[0,1,2,4]}},` +
		`{"id":"b-2","instance":"static-2","client_id":"app","host":"10.0.0.2","epoch":7,"topics":["orders"],"pattern":"ord.*","partitions":1,"lag":0,"assignment":{"orders":[5]}},` +
		`{"id":"b-3","client_id":"","host":"10.0.0.3","epoch":6,"topics":[],"partitions":0,"lag":0,"assignment":{},` +
		`"set_aside":true,"problem":"subscription: topics at byte 2: unexpected end of data"},` +
		`{"id":"b-4","client_id":"","host":"","epoch":7,"topics":["orders"],"capacity":0,"partitions":0,"lag":0,"assignment":{}}],` +
		`"topics":[{"topic":"orders","subscribed":true,"partitions":[` +
		`{"partition":0,"member":"b-10","committed":5,"end":9,"lag":4,"racks":["z1","z2"]},` +
		`{"partition":1,"member":"b-10","committed":5,"end":5,"lag":0,"racks":["z1"]},` +
		`{"partition":2,"member":"b-10","committed":null,"end":7,"lag":null,"racks":["z1"]},` +
		`{"partition":3,"member":null,"committed":5,"end":8,"lag":3},` +
		`{"partition":4,"member":"b-10","committed":5,"end":null,"lag":null,"racks":["z1"]},` +
		`{"partition":5,"member":"b-2","committed":5,"end":4,"lag":0,"racks":["z2"]}]}],` +
		`"remarks":["member \"b-3\" is set aside: subscription: topics at byte 2: unexpected end of data"]}` + "\n"
	if got := render(t, uneven(), output.JSON, false); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	empty := render(t, &live.Group{Name: "e<>", Type: live.Classic, State: "Empty", Epoch: strategy.NoGeneration}, output.JSON, false)
	if want := `{"group":"e<>","type":"classic","protocol_type":"","strategy":"","state":"Empty","epoch":null,"coordinator":{"id":0,"address":""},"lag":0,` +
		`"balance":null,"unconsumed":{},"members":[],"topics":[],"remarks":[]}` + "\n"; empty != want || !json.Valid([]byte(empty)) {
		t.Errorf("got\n%s\nwant\n%s", empty, want)
	}
}

// large returns a group of n members, each with its own topic. The last
// partition of each topic has no owner.
func large(n int) *live.Group {
	g := &live.Group{Name: "large", Type: live.Classic, Protocol: "range", State: "Stable", Epoch: strategy.NoGeneration}
	for i := range n {
		name := fmt.Sprintf("topic-%d", i)
		g.Members = append(g.Members, live.Member{
			ID: fmt.Sprintf("m-%d", i), InstanceID: fmt.Sprintf("m-%d", i), ClientID: "m", Topics: []string{name}, Epoch: -1, Host: "10.0.0.1",
			Owned: []strategy.TopicPartitions{{Topic: name, Partitions: []int32{0}}},
		})
		g.Topics = append(g.Topics, live.Topic{Name: name, Subscribed: true, Owner: []int32{int32(i), -1}, Committed: []int64{0, 0}, End: []int64{int64(i), 0}})
		g.Remarks = append(g.Remarks, fmt.Sprintf("remark %d", i))
	}
	return g
}

// Large groups are summarised, unless --full is given.
func TestLargeReport(t *testing.T) {
	got := render(t, large(100), output.Table, false)
	for _, want := range []string{
		"NOBODY CONSUMES 100 partitions of 100 topics; --full lists them\n", "... and 90 more remarks; --full shows them\n",
		"m-99 ", "... and 90 more members with no higher lag; --full shows them\n",
		"topic-99            2      1   99  0: 99\n",
		"... and 90 more topics with no higher lag; --full shows each partition\n",
		"lag 4950; loads 1..1; 2..2 once every partition is\n  consumed",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
	if strings.Contains(got, "m-89 ") || strings.Contains(got, "CLIENT-ID") && len(slices.Collect(strings.Lines(got))) > 60 {
		t.Error(got)
	}
	if got := render(t, large(100), output.Table, true); strings.Contains(got, "--full") || !strings.Contains(got, "remark 99\n") || !strings.Contains(got, "m-3 ") {
		t.Error(got)
	}
}

func TestComparison(t *testing.T) {
	group := func(owners ...int32) *live.Group {
		g := &live.Group{Name: "g", Topics: []live.Topic{{Name: "t", Subscribed: true, Owner: owners, Committed: make([]int64, len(owners)), End: make([]int64, len(owners))}}}
		for i := range int32(3) {
			m := live.Member{ID: fmt.Sprintf("m-%d", i), Topics: []string{"t"}, Epoch: -1, Owned: []strategy.TopicPartitions{{Topic: "t"}}}
			for p, o := range owners {
				if o == i {
					m.Owned[0].Partitions = append(m.Owned[0].Partitions, int32(p))
				}
			}
			g.Members = append(g.Members, m)
		}
		return g
	}
	for _, c := range []struct {
		group *live.Group
		want  string
	}{
		{group(0, 0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2), "loads 3..5; 4..4 is possible with 1 move"},
		{group(0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 2, 2), "loads 2..6; 4..4 is possible with 2 moves"},
		{group(0, 0, 1, 1, 2, 2, 2), "loads 2..3, balanced"},
		{group(0, 1, -1), "loads 0..1; 1..1 once every partition is consumed"},
		{&live.Group{Name: "g"}, ""},
	} {
		got, err := c.group.Balance()
		if err != nil || balanceText(got, "range") != c.want {
			t.Errorf("got %v, %v, want %s", got, err, c.want)
		}
	}
}

func TestOnlyStickyMayBeEvenPerTopic(t *testing.T) {
	// Member b reads only topic t, and has its first few partitions.
	group := func(protocol string, few int) *live.Group {
		all := []int32{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}
		return &live.Group{Protocol: protocol, Topics: []live.Topic{
			{Name: "t", Subscribed: true, Owner: all, Committed: make([]int64, 12), End: make([]int64, 12)},
			{Name: "u", Subscribed: true, Owner: all[:6], Committed: make([]int64, 6), End: make([]int64, 6)},
		}, Members: []live.Member{
			{ID: "a", Topics: []string{"t", "u"}, Owned: []strategy.TopicPartitions{
				{Topic: "t", Partitions: all[few:]}, {Topic: "u", Partitions: all[:6]},
			}},
			{ID: "b", Topics: []string{"t"}, Owned: []strategy.TopicPartitions{{Topic: "t", Partitions: all[:few]}}},
		}}
	}
	for want, g := range map[string]*live.Group{
		"loads 6..12, balanced per topic":            group("sticky", 6),
		"loads 9..9, balanced":                       group("sticky", 9),
		"loads 7..11; 9..9 is possible with 2 moves": group("sticky", 7),
		"loads 6..12; 9..9 is possible with 3 moves": group("range", 6),
	} {
		b, err := g.Balance()
		if err != nil {
			t.Fatal(err)
		}
		if got := balanceText(b, g.Protocol); got != want {
			t.Errorf("balanceText = %q, want %q", got, want)
		}
	}
}

func TestAssertOwned(t *testing.T) {
	full := large(1)
	full.Topics[0].Owner[1] = 0
	for _, c := range []struct {
		group *live.Group
		want  string
	}{
		{full, ""},
		{uneven(), "group billing has 1 partition without an owner: orders:3"},
		{&live.Group{Name: "g"}, "group g has no members"},
		{&live.Group{Name: "g", Topics: []live.Topic{{Name: "t", Owner: []int32{-1, -1, -1}}}},
			"group g has no members; partitions without an owner: t:0-2"},
	} {
		err := assertOwned(c.group)
		var assertion *cmdutil.AssertionError
		if err == nil && c.want == "" {
			continue
		}
		if !errors.As(err, &assertion) || err.Error() != c.want {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}

func TestMemberRemarks(t *testing.T) {
	g := &live.Group{Members: []live.Member{
		{Topics: []string{"a", "b"}, Owned: []strategy.TopicPartitions{{Topic: "a", Partitions: []int32{0}}}},
		{Topics: []string{"a"}}, {Topics: []string{"a"}, Draining: true}, {SetAside: true},
	}}
	const want = "idle members, without partitions: 1 of 4\nsubscriptions differ: only some members read b"
	if got := strings.Join(memberRemarks(g), "\n"); got != want {
		t.Error(got)
	}
}

func TestAnUnknownStrategyGetsNoVerdict(t *testing.T) {
	g := uneven()
	g.Protocol = "gold"
	for format, want := range map[output.Format]string{output.Table: "not judged", output.JSON: `"unjudged":true`} {
		text := strings.Join(strings.Fields(render(t, g, format, false)), " ")
		if !strings.Contains(text, want) {
			t.Errorf("no %s in %s", want, text)
		}
	}
}

func TestAssertOwnedNeedsKnownPartitions(t *testing.T) {
	owned := live.Topic{Name: "t", Subscribed: true, Owner: []int32{0}}
	gone := live.Topic{Name: "u", Subscribed: true, Gone: true}
	for want, topics := range map[string][]live.Topic{
		"<nil>":                  {owned, gone, {Name: "old", Denied: true}},
		"no partitions to check": {gone},
	} {
		err := assertOwned(&live.Group{Name: "g", Members: []live.Member{{ID: "a"}}, Topics: topics})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("assertOwned = %v, want %s", err, want)
		}
	}
}

func TestReportNamesIdleHostsAndHotPartition(t *testing.T) {
	topics := []string{"t"}
	owned := func(partition int32) []strategy.TopicPartitions {
		return []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{partition}}}
	}
	group := &live.Group{
		Name: "g", Type: live.Classic, Protocol: "range", State: "Stable", Epoch: strategy.NoGeneration,
		Members: []live.Member{
			{ID: "a", Host: "192.0.2.1", Topics: topics, Owned: owned(0)},
			{ID: "b", Host: "192.0.2.1", Topics: topics, Owned: owned(1)},
			{ID: "c", Host: "192.0.2.2", Topics: topics},
			{ID: "d", Host: "192.0.2.2", Topics: topics},
		},
		Topics: []live.Topic{
			{Name: "t", Subscribed: true, Owner: []int32{0, 1}, Committed: []int64{0, 0}, End: []int64{7, 50000}},
		},
	}

	got := render(t, group, output.Table, false)

	for _, want := range []string{"1 of 2 hosts has no partition", "partition t:1 has nearly all the lag"} {
		if !strings.Contains(got, want) {
			t.Errorf("render() = %s, want %q in it", got, want)
		}
	}
}

func TestRemarksSayWhenOnlyMorePartitionsHelp(t *testing.T) {
	both := []string{"a", "b"}
	first := strategy.TopicPartitions{Topic: "a", Partitions: []int32{0}}
	second := strategy.TopicPartitions{Topic: "b", Partitions: []int32{0}}
	apart := [3][]strategy.TopicPartitions{{first}, {second}}
	for name, test := range map[string]struct {
		protocol string
		owned    [3][]strategy.TopicPartitions
		want     bool
	}{
		"each partition has a member of its own": {protocol: "sticky", owned: apart, want: true},
		"another strategy would help":            {protocol: "range", owned: [3][]strategy.TopicPartitions{{first, second}}},
		"a policy may want a standby":            {protocol: "failover", owned: apart},
	} {
		group := &live.Group{Protocol: test.protocol}
		for _, topic := range append(both, "no-longer-read") {
			group.Topics = append(group.Topics, live.Topic{
				Name: topic, Owner: []int32{0}, Committed: []int64{0}, End: []int64{0},
			})
		}
		for _, owned := range test.owned {
			group.Members = append(group.Members, live.Member{Topics: both, Owned: owned})
		}

		got := strings.Join(memberRemarks(group), "\n")

		if strings.Contains(got, "only more partitions") != test.want {
			t.Errorf("%s: memberRemarks() = %q, want the remark on partitions: %t", name, got, test.want)
		}
	}
}
