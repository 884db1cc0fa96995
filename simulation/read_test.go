package simulation

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

func TestReadAcceptsTheLimitsOfPerPartitionLists(t *testing.T) {
	tests := map[string]struct {
		fields string
		want   strategy.Topic
	}{
		"least and greatest weight": {
			fields: "partitions: 2, weights: [0, 1e100]",
			want:   strategy.Topic{Name: "t", Partitions: 2, Weights: []float64{0, 1e100}},
		},
		"least and greatest signal": {
			fields: "partitions: 2, signals: {s: [-1e100, 1e100]}",
			want:   strategy.Topic{Name: "t", Partitions: 2, Signals: map[string][]float64{"s": {-1e100, 1e100}}},
		},
		"empty list":    {fields: "partitions: 2, weights: []", want: strategy.Topic{Name: "t", Partitions: 2}},
		"no partitions": {fields: "partitions: 0, weights: [1]", want: strategy.Topic{Name: "t"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			scenario := mustRead(t, "members: 1\ntopics: {t: {"+test.fields+"}}")

			if got := scenario.Group.Topics[0]; !reflect.DeepEqual(got, test.want) {
				t.Errorf("topic = %+v, want %+v", got, test.want)
			}
		})
	}
}

func TestReadUptime(t *testing.T) {
	for text, want := range map[string]time.Duration{"0.0": 0, "0s": 0, "1.5": 1500 * time.Millisecond} {
		scenario := mustRead(t, "topics: {t: 1}\nmembers: [{id: m, uptime: "+text+"}]")

		if got := scenario.Group.Members[0].Uptime; got != want {
			t.Errorf("uptime %s: Uptime = %v, want %v", text, got, want)
		}
	}
}

func TestStrategyErrorAddsThePositionInTheFile(t *testing.T) {
	cause := errors.New("unknown")
	tests := map[string]struct {
		text string
		want []string // by index; the last is beyond the file's strategies
	}{
		"one strategy": {text: "strategy: x\n", want: []string{"f:3:11: unknown", "unknown"}},
		"a list": {
			text: "strategy:\n  - x\n  - y\n",
			want: []string{"f:4:5: unknown", "f:5:5: unknown", "unknown"},
		},
		"no strategy": {want: []string{"unknown"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			scenario, err := Read("f", strings.NewReader("topics: {a: 3}\nmembers: 2\n"+test.text))
			if err != nil {
				t.Fatal(err)
			}

			for i, want := range test.want {
				err := scenario.StrategyError(i, cause)
				if err.Error() != want || !errors.Is(err, cause) {
					t.Errorf("StrategyError(%d) = %v, want %q, wrapping the cause", i, err, want)
				}
			}
		})
	}
}

func TestSyntaxErrorQuotesTheLineWithoutItsEnding(t *testing.T) {
	_, err := Read("x", strings.NewReader("topics: {a: 1}\r\nmemers: 1\r\n"))

	syntax, ok := errors.AsType[*SyntaxError](err)
	if !ok {
		t.Fatalf("Read = %v, want a *SyntaxError", err)
	}
	if want := "memers: 1"; syntax.Excerpt != want {
		t.Errorf("Excerpt = %q, want %q", syntax.Excerpt, want)
	}
	if syntax.Line != 2 || syntax.Column != 1 {
		t.Errorf("Line, Column = %d, %d, want 2, 1", syntax.Line, syntax.Column)
	}
}

// The errors of strconv quote their input, and say "out of range".
func TestNamesWithRangeAreNoNumbers(t *testing.T) {
	const text = "topics: {a: 1}\nmembers: [orange]\nevents:\n  - join: ranger-2\n  - leave: orange\n"
	if _, err := Read("x", strings.NewReader(text)); err != nil {
		t.Errorf("Read = %v, want no error", err)
	}
}

func TestReadSkipsAByteOrderMark(t *testing.T) {
	if _, err := Read("x", strings.NewReader("\uFEFFtopics: {a: 1}\r\nmembers: 2\r\n")); err != nil {
		t.Errorf("Read = %v, want no error", err)
	}
}

func TestReadStopsOnEndlessInput(t *testing.T) {
	_, err := Read("x", endless{})

	const want = "x: is larger than 16 MiB"
	if err == nil || err.Error() != want {
		t.Errorf("Read = %v, want %q", err, want)
	}
}

func TestReadRefusesTooManyDelimiters(t *testing.T) {
	_, err := Read("x", strings.NewReader(strings.Repeat(",", maxDelimiters+1)))

	const want = "x: has more than 2000000 lines, commas, colons, quotes and brackets"
	if err == nil || err.Error() != want {
		t.Errorf("Read = %v, want %q", err, want)
	}
}

// endless reads as a comment that never ends.
type endless struct{}

func (endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = '#'
	}
	return len(p), nil
}

func TestReadReturnsTheReadersError(t *testing.T) {
	if _, err := Read("x", iotest.ErrReader(io.ErrClosedPipe)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("Read = %v, want io.ErrClosedPipe", err)
	}
}

func FuzzRead(f *testing.F) {
	documents := []string{
		"a: 1\nb:\n- x\n- y: 2\n  z: 'q'\nc:\n  d: |\n    abc\n",
		"- - a\n  - b\n-\n- e: f\n",
		"--- \na: b\n...\n",
		"a: &x [*x]",
		"<<: {a: 1}",
		"? [a]\n: b",
		"a: !!int 1",
	}
	for _, text := range documents {
		f.Add(text)
	}

	assertions := []string{
		"skew <= 1",
		"'owner(\"a\", 0) == \"m\"'",
		"|\n  all(members,\n    .lod < 3)\n",
		"\"\\u0061ll(\"",
		"[a, >-\n  b == \n\n  c]",
	}
	for _, text := range assertions {
		f.Add("topics: {a: 1}\nmembers: 2\nassert: " + text)
	}

	const withEvents = "topics: {a: %d}\nmembers: [m-1, {id: m-2, instance: i}]\n" +
		"events: [{deploy: {members: '*', surge: 1}}, {join: 2}, {grow: {a: 9}}, {leave: 'm-*'}]\n"
	for partitions := range 8 {
		f.Add(fmt.Sprintf(withEvents, partitions))
	}

	f.Fuzz(func(t *testing.T, text string) {
		scenario, err := Read("x", strings.NewReader(text))

		if (scenario == nil) == (err == nil) {
			t.Errorf("Read(%q) = %v, %v, want either a scenario or an error", text, scenario, err)
		}
		if err != nil && strings.ContainsAny(err.Error(), "\n\r") {
			t.Errorf("Read(%q) = %q, want an error of one line", text, err)
		}
	})
}

// The file is in UTF-16, has CRLF line endings, and is indented with
// non-breaking spaces.
func TestReadWindowsFile(t *testing.T) {
	text := []byte("\xff\xfe")
	for _, b := range []byte("topics:\r\n\xa0\xa0a: 3\r\nmembers: 2\r\n") {
		text = append(text, b, 0)
	}

	scenario, err := Read("x", strings.NewReader(string(text)))
	if err != nil {
		t.Fatalf("Read = %v, want no error", err)
	}

	if topic := scenario.Group.Topics[0]; topic.Name != "a" || topic.Partitions != 3 {
		t.Errorf("topic = %+v, want a with 3 partitions", topic)
	}
	if got := len(scenario.Group.Members); got != 2 {
		t.Errorf("members = %d, want 2", got)
	}
}
