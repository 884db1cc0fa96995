package kafkacli

import (
	"fmt"
	"strings"
	"testing"
)

func TestDropUnread(t *testing.T) {
	const (
		offsets = "TOPIC PARTITION LAG CONSUMER-ID HOST CLIENT-ID\n"
		stale   = "old 0 9 - - -\n"
		members = "CONSUMER-ID HOST CLIENT-ID #PARTITIONS CURRENT-ASSIGNMENT TARGET-ASSIGNMENT\n"
		own     = `{"group": "g", "members": [%s], "topics": [
{"topic": "old", "subscribed": false, "partitions": [{"partition": 0}]},
{"topic": "new", "subscribed": true, "partitions": [{"partition": 0}]},
{"topic": "t", "subscribed": true, "partitions": [{"partition": 0}]}]}`
	)
	for _, c := range []struct{ name, text, want string }{
		{"offsets", offsets + "t 0 1 a-1 /h a\nt 1 1 - - -\n" + stale, "[t] without [old]"},
		{"with kafka-topics", offsets + "t 0 1 a-1 /h a\n" + stale + "Topic: old\tPartitionCount: 4\n",
			"[t] without [old]"},
		{"Kafka 0.10.0", "GROUP TOPIC PARTITION LAG OWNER\ng t 0 1 a_/h\ng old 0 9 none\n", "[t] without [old]"},
		{"rpk", "TOPIC PARTITION LAG MEMBER-ID CLIENT-ID HOST\nt 0 1 a-1 a /h\nold 0 9\n", "[t] without [old]"},
		{"kafkactl", "TOPIC PARTITION LAG\nt 0 1\nold 0 9\n\n" +
			"CLIENT_HOST CLIENT_ID TOPIC ASSIGNED_PARTITIONS\n/h a t 0\n", "[t] without [old]"},
		{"kafkactl JSON", `{"Group": {"Name": "g"}, "Topics": [{"Name": "old", "Partitions": [{"Partition": 0}]}],
"Members": [{"clientId": "a", "assignedPartitions": [{"Name": "t", "Partitions": [0]}]}]}`, "[t] without [old]"},
		{"Confluent", confluentHeader + "c | g | 1 | 1 | 0 | a-1 | | a | t | 0\nc | g | 9 | 9 | 0 | | | | old | 0\n",
			"[t] without [old]"},
		{"assignctl", fmt.Sprintf(own, `{"id": "a", "assignment": {"t": [0]}}`), "[new t] without [old]"},
		{"assignctl, no members", fmt.Sprintf(own, ""), "[new old t] without []"},
		{"no members", offsets + "t 0 1 - - -\n" + stale, "[old t] without []"},
		{"only idle members", offsets + "- - - a-1 /h a\n" + stale, "[old] without []"},
		{"in transit", members + "a /h c 1 t:0 t:0\nb /h c 0 - u:0\n", "[t u] without []"},
	} {
		groups, err := Read("f", strings.NewReader(c.text))
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		dropped := groups[0].DropUnread()
		var kept []string
		for _, topic := range groups[0].Topics {
			kept = append(kept, topic.Name)
		}
		if got := fmt.Sprint(kept, " without ", dropped); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
