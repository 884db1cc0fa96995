package input

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestObjects(t *testing.T) {
	for _, c := range []struct {
		name, in, want string
		interactive    bool
	}{
		{"lines", "{\"a\":1}\n\nnonsense\n{}", `1:{"a":1} 3:nonsense 4:{}`, true},
		{"array", `[{"a":"}\"{"}, {"b":{}}]`, `1:{"a":"}\"{"} 1:{"b":{}}`, true},
		{"indented array", "[\n {\n  \"a\": [\n {}]\n },\n {}\n]\n{}", `2:{"a": [{}]} 6:{} 8:{}`, true},
		{"indented objects", "{\n \"a\": 1\n}\n{\n}", `1:{"a": 1} 4:{}`, true},
		{"continued line", "{\"a\": [\n {\"b\": 1}]}", `1:{"a": [{"b": 1}]}`, false},
		{"cut line", "{\"a\": [\n{\"b\": 1}", `1:{"a": [ 2:{"b": 1}`, false},
		{"cut line in a pipe", "{\"a\": [\n {}", `1:{"a": [ 2:{}`, true},
		{"cut array", "[{},", `1:{} the array is not closed; the input may be cut off`, true},
		{"other array", "[1]", `1:[1]`, true},
		{"fence", "```json\n{}\n```", `2:{}`, true},
	} {
		objects := NewObjects(strings.NewReader(c.in), MaxLine)
		objects.Interactive = c.interactive
		var got []string
		for {
			object, err := objects.Next()
			if err != nil {
				if !errors.Is(err, io.EOF) {
					got = append(got, err.Error())
				}
				break
			}
			got = append(got, fmt.Sprintf("%d:%s", objects.Number, strings.ReplaceAll(string(object), "\n", "")))
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
