package kafkacli

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const (
	offsetsText = `GROUP   TOPIC  PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST      CLIENT-ID
billing orders 0         5              12             7   a-1         /10.0.0.1 a
billing orders 1         -              12             -   b-1         /10.0.0.2 b
billing orders 2         5              5              0   a-1         /10.0.0.1 a
`
	membersText = `GROUP   CONSUMER-ID GROUP-INSTANCE-ID HOST      CLIENT-ID #PARTITIONS
billing a-1                           /10.0.0.1 a         2
billing b-1         pod-b             /10.0.0.2 b         1
billing c-1                           /10.0.0.3 c         0
`
	stateText = `GROUP   COORDINATOR (ID)    ASSIGNMENT-STRATEGY STATE  #MEMBERS
billing 10.0.0.9:9092  (1)  roundrobin          Stable 3
`
	laterText = `GROUP   TOPIC  PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST      CLIENT-ID
billing orders 0         5              12             7   c-1         /10.0.0.3 c
`
	topicsText = "Topic: orders\tTopicId: Zq3x\tPartitionCount: 4\tReplicationFactor: 1\tConfigs: " +
		"segment.bytes=1073741824\n" +
		"\tTopic: orders\tPartition: 0\tLeader: 1\tReplicas: 1,2\tIsr: 1,2\n" +
		"Topic:__consumer_offsets\tPartitionCount:50\tReplicationFactor:1\tConfigs:\n"

	ordersLag  = "orders/3[7 -1 0]"
	twoMembers = " | a-1,,/10.0.0.1,a [{orders [0 2]}] | b-1,,/10.0.0.2,b [{orders [1]}]"
	lastLook   = "billing: orders/1[7] | c-1,,/10.0.0.3,c [{orders [0]}]"
	twoLooks   = "billing: orders/3[7 -1 -1] | c-1,,/10.0.0.3,c [{orders [0]}]"
)

// outputs lists sample tool outputs, each with the expected groups and a
// substring of the expected notes.
var outputs = []struct{ name, text, want, note string }{
	{"offsets", offsetsText, "billing: " + ordersLag + twoMembers, ""},
	{"Kafka 0.10.0", `GROUP   TOPIC  PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG     OWNER
billing orders 0         5              12             7       a_/10.0.0.1
billing orders 1         unknown        12             unknown none
`, "billing: orders/2[7 -1] | a_/10.0.0.1,,/10.0.0.1,a [{orders [0]}]", "no member ids"},
	{"Kafka 0.10.2", `Note: This will only show information about consumers that use the Java consumer API.

TOPIC  PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID
orders 0         5              12             7   a-0123456789ab/10.0.0.1 a
-      -         -              -              -   c-1         /10.0.0.3 c
`, ": orders/1[7] | a-0123456789ab,,/10.0.0.1,a [{orders [0]}] | c-1,,/10.0.0.3,c []", ""},
	{"Kafka 1.1", `CONSUMER-ID HOST      CLIENT-ID #PARTITIONS ASSIGNMENT
a-1         /10.0.0.1 a         3           audit(0), orders(0,1)

COORDINATOR (ID)   ASSIGNMENT-STRATEGY STATE  #MEMBERS
10.0.0.9:9092 (1)  range               Stable 1
`, " range: audit/1[] orders/2[] | a-1,,/10.0.0.1,a [{audit [0]} {orders [0 1]}]", ""},
	{"Kafka 3.8", "GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS ASSIGNMENT\nbilling a-1 /10.0.0.1 a 2 (0,1)\n",
		"billing: unnamed/2[] | a-1,,/10.0.0.1,a [{unnamed [0 1]}]", "do not name their topic"},
	{"Kafka 3.8 with offsets", offsetsText + `GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS ASSIGNMENT
billing a-1 /10.0.0.1 a 2 (0,2)
billing b-1 /10.0.0.2 b 1 (1)
`, "billing: " + ordersLag + twoMembers, ""},
	{"Kafka 4", "GROUP   CONSUMER-ID GROUP-INSTANCE-ID HOST      CLIENT-ID " +
		`#PARTITIONS CURRENT-EPOCH CURRENT-ASSIGNMENT TARGET-EPOCH TARGET-ASSIGNMENT
billing a-1                           /10.0.0.1 a         2           4             audit:0;orders:0   4            audit:0;orders:0
billing b-1         pod-b             /10.0.0.2 b         0           4             -                  4            -
`, "billing by the broker: audit/1[] orders/1[] | a-1,,/10.0.0.1,a [{audit [0]} {orders [0]}] | " +
		"b-1,pod-b,/10.0.0.2,b []", ""},
	{"Kafka 4 state", offsetsText +
		`GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE GROUP-EPOCH TARGET-ASSIGNMENT-EPOCH #MEMBERS
billing 10.0.0.9:9092  (1) range Stable 4 4 2
`, "billing range by the broker: " + ordersLag + twoMembers, ""},
	{"ids of KIP-848", strings.Replace(laterText, "c-1 ", "Zq3xW0aBTk2n_8Yh-LmPQw ", 1),
		"billing by the broker: orders/1[7] | Zq3xW0aBTk2n_8Yh-LmPQw,,/10.0.0.3,c [{orders [0]}]", ""},
	{"all three tables", stateText + membersText + offsetsText, "billing roundrobin: " + ordersLag +
		" | a-1,,/10.0.0.1,a [{orders [0 2]}] | b-1,pod-b,/10.0.0.2,b [{orders [1]}] | c-1,,/10.0.0.3,c []", ""},
	{"idle member", offsetsText + stateText, "billing roundrobin: " + ordersLag + twoMembers + " | idle-1,,, []",
		"idle-N"},
	{"two descriptions", membersText + offsetsText + laterText, twoLooks, "only the last description"},
	{"rebalance over", "Warning: Consumer group 'billing' is rebalancing.\n" + offsetsText + laterText, twoLooks,
		"only the last"},
	{"second try", "Error: Executing consumer group command failed due to a timeout\n" + laterText, lastLook,
		"a timeout"},
	{"one table for each topic",
		offsetsText + strings.NewReplacer("orders", "audit ", "c-1", "a-1", "3 c", "1 a").Replace(laterText),
		"billing: audit/1[7] " + ordersLag + strings.Replace(twoMembers, "[{", "[{audit [0]} {", 1), ""},
	{"omitted rows", strings.Replace(offsetsText, "billing orders 2", "...\nbilling orders 3", 1),
		"billing: orders/4[7 -1 -1 0]" + strings.Replace(twoMembers, "0 2", "0 3", 1), "no row shows 1 of the 4"},
	{"masked ids", strings.NewReplacer("a-1", "xxx", "b-1", "xxx").Replace(offsetsText),
		"billing: " + ordersLag + strings.NewReplacer("a-1", "xxx", "b-1", "xxx@10.0.0.2/b").Replace(twoMembers),
		"several hosts"},
	{"two groups without their column", `$ kafka-consumer-groups --describe --group one
TOPIC PARTITION LAG CONSUMER-ID
orders 0 1 a-1
$ kafka-consumer-groups --describe --group two
TOPIC PARTITION LAG CONSUMER-ID
orders 0 2 b-1
`, "one: orders/1[1] | a-1,,, [{orders [0]}]; two: orders/1[2] | b-1,,, [{orders [0]}]", ""},
	{"rpk", `GROUP                  billing
COORDINATOR-NODE       1
COORDINATOR-PARTITION  __consumer_offsets/7
STATE                  Stable
BALANCER               cooperative-sticky
MEMBERS                2
TOTAL-LAG              7

TOPIC   PARTITION  CURRENT-OFFSET  LOG-START-OFFSET  LOG-END-OFFSET  LAG  MEMBER-ID  INSTANCE-ID  CLIENT-ID  HOST
orders  0          5               0                 12              7    a-1                     a          10.0.0.1
orders  1          -               0                 0               -    b-1        pod-b        b          10.0.0.2
orders  2          5               0                 5               0
`, "billing cooperative-sticky: " + ordersLag +
		" | a-1,,10.0.0.1,a [{orders [0]}] | b-1,pod-b,10.0.0.2,b [{orders [1]}]", ""},
	{"kafkactl", `TOPIC   PARTITION  NEWEST_OFFSET  OLDEST_OFFSET  CONSUMER_OFFSET  LEAD  LAG
orders  0          12             0              5                5     7

CLIENT_HOST  CLIENT_ID  GROUP_INSTANCE_ID  TOPIC   ASSIGNED_PARTITIONS
/10.0.0.1    app                           audit   0
/10.0.0.1    app                           orders  0,2
/10.0.0.1    app                           orders  1
/10.0.0.2    app        pod-b              orders  3
`, ": audit/1[] orders/4[7 -1 -1 -1] | app@10.0.0.1,,/10.0.0.1,app [{audit [0]} {orders [0 2]}]" +
		" | app@10.0.0.1#2,,/10.0.0.1,app [{orders [1]}] | pod-b,pod-b,/10.0.0.2,app [{orders [3]}]", "no member ids"},
	{"kafkactl JSON", `{
  "Group": {"Name": "billing"}, "Protocol": "range", "State": "Stable",
  "Topics": [{"Name": "orders", "Partitions": [{"Partition": 0, "Lag": 7}], "totalLag": 7}],
  "Members": [{"clientHost": "/10.0.0.1", "clientId": "a",
	"assignedPartitions": [{"Name": "orders", "Partitions": [0]}]}]
}
`, "billing range: orders/1[7] | a@10.0.0.1,,/10.0.0.1,a [{orders [0]}]", "no member ids"},
	{"unknown topic", `{"group": "g", "unconsumed": {}, "members": [{"id": "a", "topics": ["T"]}]}` + "\n",
		"g: | a,,, []", `to "T"`},
	{"kafka-topics", topicsText, ": orders/4[]", "__consumer_offsets"},
	{"kafka-topics with offsets", offsetsText + topicsText, "billing: orders/4[7 -1 0 -1]" + twoMembers,
		"no row shows 1"},
	{"assignctl", `{"group": "billing", "type": "consumer", "strategy": "range", "state": "Stable",
  "members": [
    {"id": "a-1", "instance": "pod-a", "client_id": "a", "host": "10.0.0.1", "assignment": {"orders": [0, 1]}}],
  "topics": [{"topic": "old", "subscribed": false, "partitions": [{"partition": 0, "lag": 9}]},
    {"topic": "orders", "subscribed": true, "partitions": [{"partition": 0, "lag": 7}, {"partition": 1, "lag": null}]}]}
`, "billing range by the broker: orders/2[7 -1] | a-1,pod-a,10.0.0.1,a [{orders [0 1]}]", ""},
}

func prefixLines(format string) func(string) string {
	return func(text string) string {
		lines := strings.Split(text, "\n")
		for i, line := range lines {
			lines[i] = strings.ReplaceAll(format, "N", strconv.Itoa(i*7)) + line
		}
		return strings.Join(lines, "\n")
	}
}

func replaceAll(pattern, by string) func(string) string {
	return func(text string) string { return regexp.MustCompile(pattern).ReplaceAllString(text, by) }
}

// changes lists ways in which text is mangled when it is pasted into a ticket.
var changes = map[string]func(string) string{
	"none":    func(s string) string { return s },
	"prompts": func(s string) string { return "ops@jump:~$ ./check.sh\n" + s + "ops@jump:~$ exit\nexit code 1\n" },
	"Markdown": func(s string) string {
		return "It is slow since 10:30:\n```text\n" + s + "```\n\nbilling is stuck. Why?"
	},
	"chat fence": func(s string) string { return "```" + strings.TrimSpace(s) + "```" },
	"messages": replaceAll(`(?m)^billing`,
		"[2026-01-05 10:00:00,000] WARN Node 1 (/10.0.0.9:9092) is gone\nbilling"),
	"kubectl": func(s string) string {
		return "Defaulted container \"kafka\"\n" + s + "pod \"tools\" " +
			"deleted\n"
	},
	"quote":            prefixLines("> "),
	"tight quote":      prefixLines(">"),
	"indented":         prefixLines("    "),
	"docker compose":   prefixLines("kafka-1  | "),
	"kubectl logs":     prefixLines("[pod/tools-0/kafka] 2026-01-05T10:00:00.NZ "),
	"CI log":           prefixLines("check\tDescribe the group\t2026-01-05T10:00:00.NZ "),
	"line numbers":     prefixLines("   N\t"),
	"collapsed spaces": replaceAll(`[ \t]+`, " "),
	"tabs":             replaceAll(` +`, "\t"),
	"double spacing":   replaceAll(`\n`, "\n\n"),
}

func summarize(groups []Group) (summary, notes string) {
	var list []string
	for _, g := range groups {
		s := strings.TrimRight(g.Name+" "+g.Protocol, " ")
		if g.BrokerAssigned {
			s += " by the broker"
		}
		if g.Rebalancing {
			s += " rebalancing"
		}
		parts := []string{s + ":"}
		for _, t := range g.Topics {
			parts = append(parts, fmt.Sprintf("%s/%d%v", t.Name, t.Partitions, t.Lag))
		}
		for _, m := range g.Members {
			parts = append(parts, fmt.Sprintf("| %s,%s,%s,%s %v", m.ID, m.InstanceID, m.Host, m.ClientID, m.Owned))
		}
		list, notes = append(list, strings.Join(parts, " ")), notes+strings.Join(g.Notes, "\n")
	}
	return strings.Join(list, "; "), notes
}

func checkRead(t *testing.T, name, text, want, note string) {
	t.Helper()
	groups, err := Read("x", strings.NewReader(text))
	got, notes := summarize(groups)
	if err != nil || got != want || !strings.Contains(notes, note) || note == "" && notes != "" {
		t.Errorf("%s: error %v\n got %s\nwant %s\nnotes %q, want %q", name, err, got, want, notes, note)
	}
}

func TestFormats(t *testing.T) {
	for _, c := range outputs {
		for name, change := range changes {
			checkRead(t, c.name+", "+name, change(c.text), c.want, c.note)
		}
	}
}

func TestEditedTables(t *testing.T) {
	header, rows, _ := strings.Cut(offsetsText, "\n")
	pipes := func(s string) string { return replaceAll(`(?m)^| +|$`, " | ")(strings.TrimSpace(s)) + "\n" }
	want := "billing: " + ordersLag + twoMembers
	checkRead(t, "pipe table", pipes(header)+"|---|:--|--:|\n"+pipes(rows), want, "")
	checkRead(t, "tight pipe table", strings.ReplaceAll(pipes(header)+pipes(rows), " ", ""), want, "")
	checkRead(t, "bold header", pipes(replaceAll(`\S+`, "**$0**")(header))+pipes(rows), want, "")
	checkRead(t, "prompt before the header", "sh-5.1$ "+offsetsText, want, "")
	checkRead(t, "comments", header+" (mine)\n"+strings.Replace(rows, "\n", "  <-- stuck\n", 1), want, "")
	checkRead(t, "no header", rows, want, "without a header")
	checkRead(t, "pipe in a name", strings.ReplaceAll(offsetsText, "billing", "bil|ing"),
		"bil|ing: "+ordersLag+twoMembers, "")
	checkRead(t, "elided columns", "GROUP TOPIC PARTITION ... CONSUMER-ID ...\ng t 0 ... a-1 ...\n",
		"g: t/1[] | a-1,,, [{t [0]}]", "")
}

func TestOwnJSONKeepsMetadata(t *testing.T) {
	groups, err := Read("x", strings.NewReader(`{"group": "g", "members": [
{"id": "a", "rack": "r1", "labels": {"tier": "gold"}, "capacity": 2, "topics": ["t"]}, {"id": "b", "capacity": 0}
], "topics": [{"topic": "t", "subscribed": true, "partitions": [{"partition": 0, "racks": ["r1", "r2"]}]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	g := groups[0].Strategy()
	a, b := g.Members[0], g.Members[1]
	got := fmt.Sprintln(a.Rack, a.Labels, a.Capacity, a.Topics, b.Draining, b.Topics, g.Topics[0].Racks)
	if want := "r1 map[tier:gold] 2 [t] true [] [[r1 r2]]\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
}
