package consume

import (
	"fmt"
	"strings"
	"testing"
)

func TestChoices(t *testing.T) {
	for _, test := range []struct {
		flags string // separated by spaces
		want  string // the result, or part of the error
	}{
		{"orders:3", "orders[3]"},
		{"orders orders payments:1", "orders payments[1]"},
		{"orders:0-3,7 payments orders:5", "orders[0 1 2 3 7 5] payments"},
		{"orders:2147483647", "orders[2147483647]"},
		{"orders:2147483646-2147483647", "orders[2147483646 2147483647]"},
		{"orders:2147483648", `"2147483648" is not a partition number`},
		{"orders:", "is not TOPIC or TOPIC:PARTITIONS"},
		{":3", "is not TOPIC or TOPIC:PARTITIONS"},
		{"orders:3,", `"" is not a partition number`},
		{"orders:-3", `"" is not a partition number`},
		{"orders:3-1", "3-1 ends before it begins"},
		{"orders:3,1-4", "partition 3 is listed twice"},
		{"orders:3 orders:3", "partition 3 is listed twice"},
		{"orders orders:3", "topic orders is given both as a whole and with partition numbers"},
		{"orders:3 orders", "topic orders is given both as a whole and with partition numbers"},
		{"orders:0-100000", "0-100000 brings the total to more than 100000 partitions"},
		{"orders:0-2147483647", "brings the total to more than 100000 partitions"},
		{"orders:0-99999 orders:100000", "100000 brings the total to more than 100000 partitions"},
	} {
		var c choices
		var err error
		for flag := range strings.SplitSeq(test.flags, " ") {
			err = c.Set(flag)
			if err != nil {
				break
			}
		}
		if err != nil {
			if !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s: got error %v, want %s", test.flags, err, test.want)
			}
			continue
		}
		var got []string
		for _, k := range c {
			text := k.topic
			if k.partitions != nil {
				text += fmt.Sprint(k.partitions)
			}
			got = append(got, text)
		}
		if text := strings.Join(got, " "); text != test.want {
			t.Errorf("%s: got %s, want %s", test.flags, text, test.want)
		}
	}
}
