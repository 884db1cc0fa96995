package trace_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

const recorded = "testdata/rebalances.jsonl"

// history returns a trace of three generations. Member a is alone in the first.
// Member b joins in the second, and gets its partitions in the third.
func history(t *testing.T) []*trace.Rebalance {
	assignor := strategy.Cooperative(sticky.Assignor{})
	began := time.Date(2026, 1, 2, 3, 4, 5, 600, time.UTC)
	topics := []strategy.Topic{{Name: "orders", Partitions: 4, Racks: [][]string{{"r1"}, {"r2"}, {"r1"}, {"r2"}}}, {
		Name: "pay", Partitions: 1, Weights: []float64{2.5}, LeaderRacks: []string{"r1"}, Signals: map[string][]float64{"lag": {12}, "temperature": {-1.5}},
	}}
	members := []strategy.Member{
		{ID: "a", Topics: []string{"orders", "pay"}, Generation: strategy.NoGeneration, Labels: map[string]string{"tier": "gold"}, UserData: []byte("not recorded"), Uptime: 90 * time.Second, Signals: map[string]float64{"cpu": 0.5}},
		{ID: "b-1", InstanceID: "b", Rack: "r2", Capacity: 2, Topics: []string{"orders"}, Generation: strategy.NoGeneration},
	}
	var lines []*trace.Rebalance
	owned := map[string][]strategy.TopicPartitions{}
	for i, present := range []int{1, 2, 2} {
		generation := int32(i + 1)
		g := &strategy.Group{Name: "billing", Generation: generation, Leader: "a", Topics: topics, Members: slices.Clone(members[:present])}
		a, err := assignor.Assign(context.Background(), g)
		if err != nil {
			t.Fatal(err)
		}
		for k := present - 1; k >= 0; k-- {
			m := &members[k]
			r := &trace.Rebalance{
				Time: began.Add(time.Duration(i) * time.Second), Group: "billing", Generation: generation, Assignor: "cooperative-sticky", Mode: "cooperative",
				Reason: "a member <joined>", Member: m.ID, Instance: m.InstanceID, Leader: k == 0, LeaderID: "a", JoinedMS: 1.5, TookMS: 3,
				Assigned: a.Members[m.ID],
			}
			if k == 0 {
				r.SetPlan(g, &a, 1500*time.Microsecond)
				r.Spec, r.Failures = "sticky?cooperative", []trace.Failure{{Assignor: "mine", Cause: "panic", Error: "panic: \x1b[31m"}}
			}
			switch {
			case i == 1 && k == 0:
				r.Removed = trace.Partitions{{Topic: "orders", Partitions: []int32{1, 2, 3}}}
				r.Callbacks = []trace.Callback{{Callback: "revoke", Partitions: r.Removed, MS: 1}}
			case i == 2 && k == 0: // the member loses and regains all its partitions
				r.Added, r.Removed = r.Assigned, owned[m.ID]
				r.Callbacks = []trace.Callback{
					{Callback: "lost", Partitions: r.Removed, MS: 1.25, Error: "no time"},
					{Callback: "assign", Partitions: r.Added, MS: 0.25},
				}
			default:
				r.Added = r.Assigned
				r.Callbacks = []trace.Callback{{Callback: "assign", Partitions: r.Added, MS: 0.25}}
			}
			lines = append(lines, r)
		}
		for k := range members[:present] {
			m := &members[k]
			owned[m.ID] = a.Members[m.ID]
			m.Owned, m.Generation = a.Members[m.ID], generation
		}
	}
	return lines
}

func write(t *testing.T, lines []*trace.Rebalance) []byte {
	t.Helper()
	var b bytes.Buffer
	w := trace.NewWriter(&b)
	for _, r := range lines {
		if err := w.Write(r); err != nil {
			t.Fatal(err)
		}
	}
	return b.Bytes()
}

func read(text []byte) (lines []*trace.Rebalance, err error) {
	for r, err := range trace.Read("t", bytes.NewReader(text)) {
		if err != nil {
			return lines, err
		}
		lines = append(lines, r)
	}
	return lines, nil
}

// TestGolden pins the format, because other programs read it.
func TestGolden(t *testing.T) {
	golden.Check(t, recorded, write(t, history(t)))
}

func TestRoundTrip(t *testing.T) {
	lines := history(t)
	text := write(t, lines)
	if bytes.Contains(text, []byte("not recorded")) || bytes.Contains(text, []byte("bm90IHJlY29yZGVk")) {
		t.Error("user data is recorded")
	}
	got, err := read(text)
	if err != nil {
		t.Fatal(err)
	}
	if len(got) != len(lines) {
		t.Fatalf("%d lines, not %d", len(got), len(lines))
	}
	for i, r := range got {
		want := lines[i]
		if want.Leader != (r.Asked != nil) {
			t.Errorf("line %d: Asked = %v, want a group only if the leader wrote the line", i+1, r.Asked)
		}
		if r.Asked != nil {
			withoutUserData := want.Asked.Clone()
			withoutUserData.Members[0].UserData = nil
			if !reflect.DeepEqual(r.Asked, withoutUserData) {
				t.Errorf("line %d: the group is\n%+v, and was\n%+v", i+1, r.Asked, withoutUserData)
			}
			for j := range want.Answer.Unassigned {
				want.Answer.Unassigned[j].For = "" // traces do not record a withheld partition's next owner
			}
			if !reflect.DeepEqual(r.Answer.Unassigned, want.Answer.Unassigned) || !reflect.DeepEqual(r.Answer.Members["a"], want.Answer.Members["a"]) {
				t.Errorf("line %d: the answer is\n%+v, and was\n%+v", i+1, r.Answer, want.Answer)
			}
		}
		r.Asked = nil
		r.Answer = nil
		want.Asked = nil
		want.Answer = nil
		if a, b := write(t, []*trace.Rebalance{r}), write(t, []*trace.Rebalance{want}); !bytes.Equal(a, b) {
			t.Errorf("line %d is\n%s, and was\n%s", i+1, a, b)
		}
	}
	if kept := got[1].Kept; len(kept) != 0 {
		t.Errorf("who comes has kept %v", kept)
	}
	if kept := got[2].Kept; !reflect.DeepEqual(kept, got[2].Assigned) {
		t.Errorf("who stays has kept %v", kept)
	}
	if lost := got[4].Lost; len(got[4].Kept) != 0 || !reflect.DeepEqual(lost, got[4].Removed) {
		t.Errorf("who lost everything has lost %v and kept %v", lost, got[4].Kept)
	}
}

const start = `{"v":1,"kind":"rebalance","time":"2026-01-02T03:04:05Z","group":"g","generation":4,"member":"a"`

func TestReadRefuses(t *testing.T) {
	for _, test := range []struct{ text, says string }{
		{"{}", `t:1: invalid trace line: it has neither "v" nor "kind":"rebalance"`},
		{`{"kind":"case","topics":{}}`, `t:1: invalid trace line: it has neither "v" nor "kind":"rebalance"`},
		{"\n \n[1]\n", "t:3:1: invalid trace line: expected an object, not a list"},
		{"nonsense\n", "t:1:2: invalid trace line: invalid character"},
		{`{"v":"1","kind":"rebalance"}`, `t:1:6: invalid trace line: v: expected a whole number, not a string`},
		{`{"kind":"rebalance","x":[{"v":1}],"v":2}`,
			"t:1: unsupported trace version 2 (the latest supported is 1); use the release that wrote it, " +
				"or a later one"},
		{`{"kind":"rebalance","v":0}`, "t:1: unsupported trace version 0; versions start at 1"},
		{`{"v":1,"kind":"rebalance"}`, "t:1:1: time: is missing"},
		{`{"v":1,"kind":"rebalance","generation":"x"}`, "t:1:40: generation: expected a whole number, not a string"},
		{`{"v":1,"kind":"rebalance","generation":1.5}`, "t:1:40: generation: 1.5 is not a whole number"},
		{`{"v":1,"kind":"rebalance","time":"yesterday"}`, `t:1:34: time: "yesterday" is not a time`},
		{`{"v":1,"kind":"rebalance","leader":1}`, "t:1:36: leader: expected true or false, not a number"},
		{`{"v":1,"kind":"rebalance","joined_ms":1e999}`, "t:1:39: joined_ms: 1e999 is out of range for a number"},
		{start + `,"group":"h"}`, "t:1:97: group: appears twice"},
		{start + `,"assigned":{"t":[0, 3000000000]}}`, `t:1:117: assigned.t[1]: 3000000000 is not a whole number`},
		{start + `,"assigned":{"T 1":[-1]}}`, `t:1:116: assigned["T 1"][0]: invalid partition -1`},
		{start + `,"added":{"t":[0],"t":[1]}}`, "added.t: appears twice"},
		{start + `,"added":[]}`, "added: expected an object, not a list"},
		{start + `,"callbacks":[{"callback":"assign"},{"partitions":{"t":{}}}]}`,
			"callbacks[1].partitions.t: expected a list, not an object"},
		{start + `,"asked":{"topics":{"t":1}}}`, "t:1:105: asked: members: is missing"},
		{start + `,"asked":{"topics":{"t":1},"members":[{"id":"a","capacity":-1}]}}`, "asked: members[0].capacity: -1 is not within"},
		{start + `,"answer":{"assignment":{"a":{"t":["x"]}}}}`,
			"answer.assignment.a.t[0]: expected a whole number, not a string"},
	} {
		_, err := read([]byte(test.text))
		var e *trace.Error
		if !errors.As(err, &e) || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %v, and not %s", test.text, err, test.says)
		}
		if version := strings.Contains(test.says, "version"); errors.Is(err, trace.ErrVersion) != version {
			t.Errorf("%s: %v", test.text, err)
		}
	}
}

func TestReadPassesOver(t *testing.T) {
	text := "\r\n" + `{"v":1,"kind":"another","group":3}` + "\r\n\n" +
		start + `,"GROUP":"h","later":{"t":[1,{}]},"asked":null,"answer":null,"added":null}` + "\n"
	lines, err := read([]byte(text))
	if err != nil || len(lines) != 1 || lines[0].Group != "g" || lines[0].Asked != nil || lines[0].Answer != nil {
		t.Errorf("%v, %v", lines, err)
	}
}

// A line without a version is read as version 1.
func TestReadWithoutVersion(t *testing.T) {
	lines, err := read([]byte(`{"kind":"rebalance","source":"log","time":"2026-01-02T03:04:05Z","group":"g","generation":4,"member":""}` + "\n"))
	if err != nil || len(lines) != 1 || lines[0].Group != "g" || lines[0].Source != trace.SourceLog {
		t.Fatalf("%+v, %v", lines, err)
	}
	if text := write(t, lines); !bytes.HasPrefix(text, []byte(`{"v":1,"kind":"rebalance","source":"log","time":`)) || bytes.Contains(text, []byte("_ms")) {
		t.Errorf("written as %s", text)
	}
}

// TestCut truncates the last line at every byte, as if the writer were killed.
func TestCut(t *testing.T) {
	text := write(t, history(t)[:2])
	second := bytes.IndexByte(text, '\n') + 1
	for end := second + 1; end < len(text)-1; end++ {
		lines, err := read(text[:end])
		var e *trace.Error
		if len(lines) != 1 || !errors.Is(err, trace.ErrCut) || !errors.As(err, &e) || e.Line != 2 {
			t.Fatalf("up to %s: %d lines, %v", text[second:end], len(lines), err)
		}
	}
	if lines, err := read(text[:len(text)-1]); len(lines) != 2 || err != nil {
		t.Errorf("without the last line's end: %d lines, %v", len(lines), err)
	}
	if _, err := read(append(bytes.Clone(text[:second+9]), '\n')); err == nil || errors.Is(err, trace.ErrCut) {
		t.Errorf("a line that ended: %v", err)
	}
}

func TestLineIsCutInsideAnyToken(t *testing.T) {
	const line = start + `, "later" : ["é😀\n\u00e9\ud83d\ude00\ud800x", -1.5e+3, true, false, null, {}]}`
	for end := 1; end < len(line); end++ {
		_, err := read([]byte(line[:end]))

		e, ok := errors.AsType[*trace.Error](err)
		if !ok || !errors.Is(err, trace.ErrCut) || e.Column != end {
			t.Errorf("Read(%q) = %v, want ErrCut in column %d", line[:end], err, end)
		}
	}
}

func TestSyntaxErrorIsLocatedButNotQuoted(t *testing.T) {
	for _, test := range []struct{ name, text, want string }{
		{
			name: "last byte",
			text: `{"v":x`,
			want: "t:1:6: invalid trace line: invalid character at start of value",
		},
		{
			name: "typographic quote",
			text: `{"v":“1”}`,
			want: "t:1:6: invalid trace line: invalid character at start of value",
		},
		{
			name: "apostrophe",
			text: `{"v":'1'}`,
			want: "t:1:6: invalid trace line: invalid character at start of value",
		},
		{
			name: "punctuation",
			text: `{"v":]}`,
			want: "t:1:6: invalid trace line: invalid character ']' at start of value",
		},
		{
			name: "escape",
			text: `{"v":"\usecret"}`,
			want: "t:1:7: invalid trace line: invalid escape sequence in string",
		},
		{
			name: "truncated before a newline",
			text: `{"v":"\u00` + "\n",
			want: "t:1:10: invalid trace line: unexpected end of JSON input",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := read([]byte(test.text))

			if err == nil || err.Error() != test.want {
				t.Errorf("Read(%q) = %v, want %s", test.text, err, test.want)
			}
		})
	}
}

func TestReadPassesErrorsOn(t *testing.T) {
	broken := errors.New("broken cable")
	text := write(t, history(t)[:1])
	for half := range 2 {
		in := io.MultiReader(bytes.NewReader(text), strings.NewReader(strings.Repeat(start, half)), iotest.ErrReader(broken))
		n := 0
		var last error
		for _, err := range trace.Read("t", in) {
			last = err
			if err == nil {
				n++
			}
		}
		if n != 1 || !errors.Is(last, broken) {
			t.Errorf("%d lines, %v", n, last)
		}
	}
	endless := trace.Read("t", io.MultiReader(strings.NewReader(`{"v":1,"x":"`), spaces{}))
	for _, err := range endless {
		if err == nil || !strings.Contains(err.Error(), "t:1: the line is longer than 67108864 bytes") {
			t.Errorf("an endless line: %v", err)
		}
	}
}

type spaces struct{}

func (spaces) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = ' '
	}
	return len(p), nil
}

// calls is a writer that counts Write calls. It fails the test unless each call
// writes exactly one line.
type calls struct {
	mu    sync.Mutex
	t     *testing.T
	lines int
}

func (c *calls) Write(p []byte) (int, error) {
	if !c.mu.TryLock() {
		c.t.Error("two calls at a time")
		return len(p), nil
	}
	defer c.mu.Unlock()
	c.lines++
	if bytes.IndexByte(p, '\n') != len(p)-1 {
		c.t.Errorf("a call with %q", p)
	}
	return len(p), nil
}

func TestWriterWritesLinesWholly(t *testing.T) {
	out := &calls{t: t}
	w := trace.NewWriter(out)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 20 {
				if err := w.Write(&trace.Rebalance{Group: "two\nlines", Member: strings.Repeat("m", 10_000)}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	if out.lines != 160 {
		t.Errorf("%d calls", out.lines)
	}
}

func TestWriterFails(t *testing.T) {
	full := errors.New("no space left")
	r, w := io.Pipe()
	r.CloseWithError(full)
	if err := trace.NewWriter(w).Write(&trace.Rebalance{Group: "g", Generation: 3}); !errors.Is(err, full) || !strings.Contains(err.Error(), `generation 3 of group "g"`) {
		t.Errorf("%v", err)
	}
	if err := trace.NewWriter(w).Write(&trace.Rebalance{Time: time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)}); err == nil || errors.Is(err, full) {
		t.Errorf("a time that cannot be written: %v", err)
	}
}

// FuzzRead checks that accepted lines survive a round trip.
func FuzzRead(f *testing.F) {
	text, err := os.ReadFile(recorded)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	for line := range bytes.Lines(text) {
		f.Add(line)
	}
	f.Add([]byte(start + `,"asked":{"topics":{"t":2},"members":[{"id":"a","owned":{"t":[7]}}]},"answer":{"assignment":{"b":{"u":[1,1]}},"unassigned":{"x":{"t":[0]}}}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		lines, _ := read(text)
		for _, r := range lines {
			if r.Asked != nil {
				if err := r.Asked.Check(); err != nil {
					t.Errorf("a group that makes no sense: %v", err)
				}
			}
		}
		once := write(t, lines)
		again, err := read(once)
		if err != nil {
			t.Fatalf("%v in\n%s", err, once)
		}
		if twice := write(t, again); !bytes.Equal(once, twice) {
			t.Errorf("written\n%s\nand read and written\n%s", once, twice)
		}
	})
}

func TestIntendedPartitionsAreRecorded(t *testing.T) {
	lines := history(t)
	leader := slices.IndexFunc(lines, func(r *trace.Rebalance) bool { return r.Answer != nil })
	want := []strategy.Unassigned{
		{Topic: "t", Partition: 0, Reason: strategy.ReasonIneligible},
		{Topic: "t", Partition: 1, Reason: strategy.ReasonIneligible, Intended: true},
	}
	lines[leader].Answer.Unassigned = want
	got, err := read(write(t, lines))
	if err != nil {
		t.Fatal(err)
	}
	if got := got[leader].Answer.Unassigned; !slices.Equal(got, want) {
		t.Errorf("Unassigned = %+v, want %+v", got, want)
	}
}
