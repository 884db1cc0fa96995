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
