package kafkacli

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
)

const (
	offsetsHeader = "GROUP\tTOPIC\tPARTITION\tCURRENT-OFFSET\tLOG-END-OFFSET\tLAG\tCONSUMER-ID\tHOST\tCLIENT-ID\n"
	someUUID      = "-0f8fad5b-d9cb-469f-a165-70867728950e"
	otherUUID     = "-7c9e6679-7425-40de-944b-e07fc1f90ae7"
)

// align pads cells that are separated by tabs, as the tools do.
func align(text string) string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 1, ' ', 0)
	fmt.Fprint(w, text)
	_ = w.Flush()
	return out.String()
}

// offsetsTable returns Kafka's table of offsets, with a row for each member.
func offsetsTable(members []Member) string {
	var rows strings.Builder
	for i, m := range members {
		fmt.Fprintf(&rows, "g\tt\t%d\t5\t5\t0\t%s\t/10.0.0.%d\t%s\n", i, m.ID, i, m.ClientID)
	}
	return align(offsetsHeader + rows.String())
}

// classicMembers returns random members, with ids as a broker makes them.
func classicMembers(rng *rand.Rand, staticShare float64) []Member {
	clients := []string{"kgo", "consumer-g-N", "billing-service-N", "app@pod-N (github.com/segmentio/kafka-go)"}
	pattern := clients[rng.IntN(len(clients))]
	members := make([]Member, 1+rng.IntN(12))
	for i := range members {
		m := &members[i]
		m.ClientID = strings.ReplaceAll(pattern, "N", strconv.Itoa(i))
		m.ID = m.ClientID
		if rng.Float64() < staticShare {
			m.InstanceID = fmt.Sprint("pod-", i)
			m.ID = m.InstanceID
		}
		m.ID += fmt.Sprintf("-%08x-0b1d-4c3e-9f20-%012x", rng.Uint32(), i)
	}
	return members
}

func readOne(t *testing.T, text string) Group {
	t.Helper()
	groups, err := Read("f", strings.NewReader(text))
	if err != nil || len(groups) != 1 {
		t.Fatalf("Read = %v, %v, want one group from\n%s", groups, err, text)
	}
	return groups[0]
}

func instances(members []Member) string {
	var ids []string
	for _, m := range members {
		ids = append(ids, m.InstanceID)
	}
	return strings.Join(ids, ",")
}

func TestOffsetsShowStaticMembers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		members := classicMembers(rng, float64(rng.IntN(3))/2)
		text := offsetsTable(members)
		want := instances(members)
		static := strings.Trim(want, ",") != ""

		g := readOne(t, text)
		if got := instances(g.Members); got != want || g.StaticByID != static || !g.InstancesUnknown {
			t.Fatalf("instances = %q, StaticByID = %t, InstancesUnknown = %t, want %q, %t, true, for\n%s",
				got, g.StaticByID, g.InstancesUnknown, want, static, text)
		}
	}
}

func TestDamagedClientIDsMakeNoMemberStatic(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 12 {
		text := strings.TrimSpace(offsetsTable(classicMembers(rng, 0)))
		damaged := []string{text + "</pre>", text + "{code}", text + " me@host:~$ ", text + "."}
		for n := range 45 {
			cut := fmt.Sprintf(`(?m)^(.{%d}).+$`, strings.Index(text, "CLIENT-ID")+n)
			damaged = append(damaged, text[:len(text)-n])
			for _, marker := range []string{"", ">", "…"} {
				damaged = append(damaged, replaceAll(cut, "${1}"+marker)(text))
			}
		}

		for _, text := range damaged {
			groups, err := Read("f", strings.NewReader(text))
			if err == nil && groups[0].StaticByID {
				t.Fatalf("instances = %q, want none, for\n%s", instances(groups[0].Members), text)
			}
		}
	}
}

func TestEvidenceOfInstances(t *testing.T) {
	pair := func(first, second, client string) string {
		return offsetsTable([]Member{
			{ID: first + someUUID, ClientID: client}, {ID: second + otherUUID, ClientID: client},
		})
	}
	const (
		members = "GROUP CONSUMER-ID HOST CLIENT-ID #PARTITIONS\n"
		rpk     = "TOPIC PARTITION LAG MEMBER-ID CLIENT-ID HOST\n"
	)
	for _, c := range []struct {
		name, text, want string
		byID, unknown    bool
	}{
		{"short client id begins the instance id", pair("app-0", "app-1", "app"), "app-0,app-1", true, true},
		{"long client id may be cut", pair("billing-app-0", "billing-app-1", "billing-app"), ",", false, true},
		{"instance id begins the client id", pair("a", "b", "a-reader"), "a,b", true, true},
		{"instance ids would repeat", pair("pod", "pod", "app"), ",", false, true},
		{"masked client id", pair("a", "b", "xxx"), ",", false, true},
		{"redacted client id", pair("a", "b", "<redacted>"), ",", false, true},
		{"no client column", "TOPIC PARTITION CONSUMER-ID\nt 0 pod" + someUUID, "", false, true},
		{"no header", "g t 0 5 5 0 pod" + someUUID + " /10.0.0.1 app", "pod", true, true},
		{"rpk", rpk + "t 0 1 billing-app-0" + someUUID + " billing-app 10.0.0.1", "billing-app-0", true, true},
		{
			"blank instance column",
			align("TOPIC\tPARTITION\tMEMBER-ID\tINSTANCE-ID\tCLIENT-ID\nt\t0\tpod" + someUUID + "\t\tapp\n"),
			"", false, false,
		},
		{
			"members table wins",
			pair("a", "b", "app") + members + "g a" + someUUID + " /h app 1\ng b" + otherUUID + " /h app 1\n",
			",", false, false,
		},
		{
			"members table of an earlier description",
			members + "g c /h app 2\n" + pair("c", "d", "app") + pair("a", "b", "app"), "a,b", true, true,
		},
		{"Confluent", confluentHeader + "c | g | 1 | 1 | 0 | pod" + someUUID + " | | app | t | 0\n", "", false, false},
		{"kafkactl", "CLIENT_HOST CLIENT_ID TOPIC ASSIGNED_PARTITIONS\n/h a t 0\n", "", false, true},
		{
			"kafkactl JSON",
			`{"Group": {"Name": "g"}, "Members": [{"groupInstanceId": "pod", "assignedPartitions": [{"Name": "t"}]}]}`,
			"pod", false, false,
		},
		{
			"assignctl",
			`{"group": "g", "unconsumed": {}, "members": [{"id": "pod` + someUUID + `", "client_id": "app"}]}`,
			"", false, false,
		},
		{"no members", "Consumer group 'g' has no active members.\n", "", false, false},
	} {
		g := readOne(t, c.text)
		if got := instances(g.Members); got != c.want || g.StaticByID != c.byID || g.InstancesUnknown != c.unknown {
			t.Errorf("%s: instances = %q, StaticByID = %t, InstancesUnknown = %t, want %q, %t, %t",
				c.name, got, g.StaticByID, g.InstancesUnknown, c.want, c.byID, c.unknown)
		}
	}
}

func TestIDsOfConsumerProtocol(t *testing.T) {
	rng := rand.NewChaCha8([32]byte{})
	for _, client := range []struct {
		id       string
		encoding *base64.Encoding
	}{
		{"consumer-g-1", base64.RawURLEncoding}, {"kgo", base64.URLEncoding}, {"rdkafka", base64.RawStdEncoding},
	} {
		for range 40 {
			members := make([]Member, 4)
			for i := range members {
				uuid := make([]byte, 16)
				_, _ = rng.Read(uuid)
				members[i] = Member{ID: client.encoding.EncodeToString(uuid), ClientID: client.id}
			}

			// The first member's second row has markup after its client id.
			table := offsetsTable(members) + "g t 4 5 5 0 " + members[0].ID + " /10.0.0.0 " + client.id + "</pre>"
			_, rows, _ := strings.Cut(table, "\n")
			for _, text := range []string{table, rows, changes["collapsed spaces"](table)} {
				g := readOne(t, text)
				if !g.BrokerAssigned || g.StaticByID || len(g.Members) != len(members) {
					t.Fatalf("Read = %+v, want 4 dynamic members that the broker assigns, for\n%s", g, text)
				}
				for i, m := range g.Members {
					if host := fmt.Sprint("/10.0.0.", i); m.ID != members[i].ID || m.Host != host {
						t.Fatalf("member = %s on %s, want %s on %s", m.ID, m.Host, members[i].ID, host)
					}
				}
			}
		}
	}
}

func TestSlashInIDIsNoHost(t *testing.T) {
	// This row has a leader epoch, and ends before the client id.
	groups, err := Read("f", strings.NewReader("g t 0 3 5 12 7 Qk3xT0aB/y+9a1aZx8LmNw /10.0.0.1\n"))
	if err == nil {
		t.Errorf("Read = %+v, want an error", groups)
	}
}

func TestCommentAfterHeaderKeepsIDsWithSpaces(t *testing.T) {
	const client = "app@billing-0 (github.com/segmentio/kafka-go)"
	members := []Member{{ID: client + someUUID, ClientID: client}, {ID: client + otherUUID, ClientID: client}}
	g := readOne(t, strings.Replace(offsetsTable(members), "\n", " from production\n", 1))
	if len(g.Members) != 2 || g.Members[0].ID != members[0].ID || g.Members[0].ClientID != client {
		t.Errorf("Members = %+v, want %+v", g.Members, members)
	}
}
