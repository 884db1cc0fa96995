package kafkacli

import (
	"fmt"
	"strings"
	"testing"
)

func TestPastedTables(t *testing.T) {
	const id = "a-0f8fad5b-d9cb-469f-a165-70867728950e"
	table := func(id string) string {
		const row = "%-5s %-5s %-9s %-3s %-40s %-9s %s"
		return fmt.Sprintf(row+"\n"+row+"\n"+row, "GROUP", "TOPIC", "PARTITION", "LAG", "CONSUMER-ID", "HOST",
			"CLIENT-ID", "g", "t", "0", "1", id, "/10.0.0.1", "a", "g", "t", "1", "1", id, "/10.0.0.1", "a")
	}
	text, one := table(id), id+" [{t [0 1]}]"
	for _, test := range []struct{ text, want string }{
		{"<pre>" + text + "</pre>", one},
		{text + " me@host:~$ ", one},
		{table("Zq3xW0aBTk2n_8Yh-LmPQw") + "{code}", "Zq3xW0aBTk2n_8Yh-LmPQw [{t [0 1]}]"},
		{strings.ReplaceAll(text, "-", "\u2011"), one},
		{strings.ReplaceAll(text, "  ", "\xa0 "), one},
		{strings.ReplaceAll(text, " ", "&nbsp;"), one},
		{"GROUP TOPIC PARTITION LAG CONSUMER-\ng t 0 1 a-0f8fad5", "cut off"},
		{"GROUP TOPIC PARTITION LAG CONS>\ng t 0 1 a-0f>", "cut off"},
		{"GROUP TOPIC PARTITION END OFFSET LAG\ng t 0 1 1", "unknown columns (END OFFSET)"},
		{"TOPIC PARTITION OFFSET LAG CONSUMER\nt 0 1 1 a", "unknown columns"},
		{"CONSUMER-ID UPTIME\na 1h", "unknown columns (UPTIME)"},
		{fmt.Sprintf(`ok: [k1] => {"stdout": %q}`, text), `written as \n`},
		{"GROUP TOPIC PARTITION LAG CONSUMER-ID HOST CLIENT-ID\nmy group t 0 1 a-1 /10.0.0.1 a", "name with spaces"},
	} {
		groups, err := Read("f", strings.NewReader(test.text))
		got := fmt.Sprint(groups, err)
		if err == nil && len(groups[0].Members) == 1 {
			got = fmt.Sprint(groups[0].Members[0].ID, " ", groups[0].Members[0].Owned)
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%q: got %s, want %s", test.text, got, test.want)
		}
	}
}

func TestGroupNamedByCommand(t *testing.T) {
	const table = "\nTOPIC PARTITION LAG CONSUMER-ID HOST CLIENT-ID\nt 0 1 a-1 /h a\n- - - idle-1 /h b"
	for arg, want := range map[string]string{
		"app:reader": "app:reader", "a/b@c+d --verbose": "a/b@c+d", "'my app'": "my app", `"a:b"|less`: "a:b",
		"büro;": "büro", "g:": "g", `"$GROUP"`: "", "<name>": "",
	} {
		groups, err := Read("f", strings.NewReader("$ kafka-consumer-groups --describe --group "+arg+table))
		if err != nil || groups[0].Name != want || len(groups[0].Members) != 2 {
			t.Errorf("%s: %v, %v", arg, groups, err)
		}
	}
}

func TestMidRebalance(t *testing.T) {
	const header = "CONSUMER-ID HOST CLIENT-ID #PARTITIONS CURRENT-ASSIGNMENT TARGET-ASSIGNMENT\n"
	for _, test := range []struct{ rows, topics, note string }{
		{"a /h c 1 t:0 t:0\nb /h c 0 - t:1,2;u:0</pre>", "[{t 3 []} {u 1 []}]", "in transit"},
		{"a /h c 3 t:0,1,2 -\n" + header + "a /h c 1 t:0 -", "[{t 3 []}]", "2 of the 3"},
	} {
		groups, err := Read("f", strings.NewReader(header+test.rows))
		if err != nil || fmt.Sprint(groups[0].Topics) != test.topics ||
			!strings.Contains(fmt.Sprint(groups[0].Notes), test.note) {
			t.Errorf("%s: %v, %v", test.rows, groups, err)
		}
	}
}
