package kafkacli

import (
	"strings"
	"testing"
)

const (
	confluentHeader = "  Cluster | Consumer Group | Lag | Log End Offset | Current Offset | Consumer | Instance | " +
		"Client | Topic  | Partition  \n"
	confluentText = confluentHeader + `----------+----------------+-----+------
  lkc-1   | billing        |   7 |  12 |  5 | a-1 |       | a | orders |  0  
  lkc-1   | billing        |   0 |   5 |  5 | b-1 | pod-b |   | orders |  1  
  lkc-1   | billing        |   2 |   5 |  3 |     |       |   | orders |  2  
`
	confluentGroup = "billing: orders/3[7 0 2] | a-1,,,a [{orders [0]}] | b-1,pod-b,, [{orders [1]}]"
)

func TestConfluent(t *testing.T) {
	for name, change := range changes {
		checkRead(t, name, change(confluentText), confluentGroup, "")
	}
	checkRead(t, "Markdown table", replaceAll(`(?m)^.+$`, "| $0 |")(confluentText), confluentGroup, "")
	checkRead(t, "prompt before the header", "sh-5.1$ "+confluentText, confluentGroup, "")
	checkRead(t, "a pipeline below", confluentText+"$ history | tail\n", confluentGroup, "")
}

func TestDamagedConfluentTable(t *testing.T) {
	for text, want := range map[string]string{
		confluentText + "lkc-1 | billing | 2 | 5":                              "x:6: the row does not fit",
		confluentText + "lkc-1 | billing | 2 | 5 | 3 | a-1 | | a | orders |\n": `x:6: "" is not a partition`,
		confluentText + "lkc-1 | billing | 2 | 5 | 3 | a-1 | | a | | 3\n":      "x:6: the row does not fit",
		confluentText + "lkc-1 | billing | 2k | 5 | 3 | a-1 | | a | t | 3\n":   `x:6: the lag "2k"`,
		confluentText + "lkc-1 | bill":                                         "x:6: the row does not fit",
		confluentHeader[:70] + "\n":                                            "x:1: the header lacks",
	} {
		_, err := Read("x", strings.NewReader(text))
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s\ngot the error %v, want %s", text, err, want)
		}
	}
}
