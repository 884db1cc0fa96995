package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) {
	tune.Parallel(4)
	embeddedtest.Main(m)
}

// command parses args and returns the options.
func command(t *testing.T, streams *iostreams.Streams, args ...string) *options {
	t.Helper()
	var got *options
	cmd := NewCommand(streams, func(_ context.Context, o *options) error {
		got = o
		return nil
	})
	cmd.SetArgs(append([]string{}, args...)) // with nil args, Cobra would parse the test binary's arguments
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}
	got.cluster = embeddedtest.OnNetwork(t, got.cluster)
	return got
}

// A fake is a console that lets a test inspect the screen and send key presses.
type fake struct {
	typed  chan byte
	look   func(screen string) error
	opened int
	closed int
}

func size() (int, int) { return 80, 24 }

func newFake(look func(string) error) *fake { return &fake{typed: make(chan byte, 100), look: look} }

func (f *fake) open() error            { f.opened++; return nil }
func (f *fake) close() error           { f.closed++; return nil }
func (f *fake) keys() <-chan byte      { return f.typed }
func (f *fake) show(text []byte) error { return f.look(string(text)) }
func (f *fake) size() (int, int)       { return size() }

// The demo prints a JSON line for each change, and whenever a group becomes
// stable. The metrics in those lines must match the printed assignments.
func TestLinesAgree(t *testing.T) {
	t.Parallel()
	embeddedtest.Virtual(t, testLinesAgree)
}

func testLinesAgree(t *testing.T) {
	streams, out, _ := iostreams.Test("")
	page := filepath.Join(t.TempDir(), "page.html")
	o := command(t, streams, "--strategy", "sticky?cooperative,range", "--topics", "orders=5,payments=2", "--members", "2", "--pace", "100ms", "--duration", "1h", "-o", "json", "--html", page)
	o.seed = eventful(o.members)
	ctx, enough := context.WithCancel(t.Context())
	defer enough()
	s := watched(t, ctx, o, nil, func(s *show) {
		if s.sums[0].changes >= 3 && s.sums[1].changes >= 3 {
			enough()
		}
	})
	had := map[string]map[string]map[string][]int32{}
	moved := map[string]int{}
	changes := map[string]int{}
	for line := range strings.SplitSeq(strings.TrimSpace(out.String()), "\n") {
		var r record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		switch r.Event {
		case "rest":
			if before, ok := had[r.Strategy]; ok {
				n := movedBetween(before, r.Assignment)
				if r.Metrics.Voluntary+r.Metrics.Forced != n {
					t.Errorf("%s moves %d, by what members had %d: %s", r.Change, r.Metrics.Voluntary+r.Metrics.Forced, n, line)
				}
				moved[r.Strategy] += n
				changes[r.Strategy]++
			}
			if least, most := loads(r.Assignment); r.Metrics.Skew != float64(most-least) {
				t.Errorf("skew %v, and members have %d to %d", r.Metrics.Skew, least, most)
			}
			had[r.Strategy] = r.Assignment
		case "end":
			if *r.Voluntary+*r.Forced != moved[r.Strategy] || *r.Changes != changes[r.Strategy] || *r.Records == 0 {
				t.Errorf("at the end: %s", line)
			}
		}
	}
	if len(had) != 2 || changes["range"] < 3 {
		t.Fatalf("changes: %v", changes)
	}
	html, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{"sticky?cooperative", "join member-", "Until stable", s.steps[0][1].Event} {
		if !bytes.Contains(html, []byte(part)) {
			t.Errorf("the page lacks %q", part)
		}
	}
}

// eventful returns a seed whose first three changes include a join, a leave and
// a kill.
func eventful(members int) uint64 {
	for seed := uint64(1); ; seed++ {
		s := newScript(seed, members)
		now := []string{}
		kinds := map[string]bool{}
		for range members {
			now = append(now, free(now))
		}
		for range 3 {
			c := s.next(now)
			now = c.apply(now)
			kinds[c.kind] = true
		}
		if len(kinds) == 3 {
			return seed
		}
	}
}

// watched runs the demo. Whenever a group becomes stable or times out, it
// checks the reported assignment against the partitions that the consumers own.
// It then runs the callback on the demo's event loop.
func watched(t *testing.T, ctx context.Context, o *options, c console, look func(*show)) *show {
	t.Helper()
	s, err := newShow(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	s.onStable = func(i int) {
		own := holdings{}
		for _, m := range s.groups[i].members {
			own[m.name] = m.consumer.Owned()
		}
		same := func(a, b []strategy.TopicPartitions) bool {
			return slices.EqualFunc(a, b, strategy.TopicPartitions.Equal)
		}
		if !maps.EqualFunc(own, s.had[i], same) {
			t.Errorf("%s: members have %v, and %v is told", s.groups[i].spec, own, s.had[i])
		}
		look(s)
	}
	if err := s.play(ctx, c); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.report.end(s), s.writeHTML()); err != nil {
		t.Fatal(err)
	}
	return s
}

func movedBetween(before, after map[string]map[string][]int32) (n int) {
	owner := map[strategy.TopicPartition]string{}
	for m, topics := range after {
		for topic, list := range topics {
			for _, p := range list {
				owner[strategy.TopicPartition{Topic: topic, Partition: p}] = m
			}
		}
	}
	for m, topics := range before {
		for topic, list := range topics {
			for _, p := range list {
				if owner[strategy.TopicPartition{Topic: topic, Partition: p}] != m {
					n++
				}
			}
		}
	}
	return n
}

func loads(members map[string]map[string][]int32) (least, most int) {
	least = 1 << 30
	for _, topics := range members {
		n := 0
		for _, list := range topics {
			n += len(list)
		}
		least, most = min(least, n), max(most, n)
	}
	return least, most
}

// Keys select a strategy, pause, add and kill members, and quit.
func TestKeys(t *testing.T) {
	t.Parallel()
	embeddedtest.Virtual(t, testKeys)
}

func testKeys(t *testing.T) {
	streams, out, _ := iostreams.Test("")
	streams.Size = size
	o := command(t, streams, "--strategy", "sticky,range", "--topics", "orders=4", "--members", "2", "--pace", "1h")
	stage := 0
	var f *fake
	steps := []struct {
		until string
		press string
	}{
		{"stable", "2a"},
		{"range  ", "x"},
		{"member-3", " "},
		{"paused", "k"},
		{"killed", ""},
		{"paused", "l"},
		{"paused", "kkk"},
		{"cannot remove the last member", "q"},
	}
	f = newFake(func(screen string) error {
		if stage < len(steps) && strings.Contains(screen, steps[stage].until) {
			for _, k := range []byte(steps[stage].press) {
				f.typed <- k
			}
			stage++
		}
		return nil
	})
	if err := perform(t.Context(), o, f); err != nil {
		t.Fatal(err)
	}
	if stage < len(steps) {
		t.Errorf("it ends before %q is shown", steps[stage].until)
	}
	if f.opened != 1 || f.closed != 1 {
		t.Errorf("opened %d times, closed %d times", f.opened, f.closed)
	}
	if got := out.String(); !strings.Contains(got, "STRATEGY") || strings.Contains(got, "join member-3") {
		t.Errorf("printed behind the screen: %s", got)
	}
}

// The demo closes the console and stops after a write error, panic or
// interrupt.
func TestClosesOnTheWayOut(t *testing.T) {
	t.Parallel()
	full := errors.New("no space")
	for name, look := range map[string]func(string) error{
		"error":     func(string) error { return full },
		"panic":     func(string) error { panic("broken") },
		"interrupt": func(string) error { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			streams, _, _ := iostreams.Test("")
			streams.Size = size
			o := command(t, streams, "--strategy", "sticky", "--topics", "orders=4", "--members", "1")
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			f := newFake(look)
			if name == "interrupt" {
				f.look = func(string) error { cancel(); return nil }
			}
			var err error
			func() {
				defer func() {
					if r := recover(); r != nil {
						err = errors.New("panicked")
					}
				}()
				err = perform(ctx, o, f)
			}()
			if f.closed != 1 || (err == nil) != (name == "interrupt") || name == "error" && !errors.Is(err, full) {
				t.Errorf("closed %d times; %v", f.closed, err)
			}
		})
	}
}

func TestCommandLine(t *testing.T) {
	for line, want := range map[string]string{
		"--members 0":                    "--members 0: must be between 1 and 20",
		"--members 21":                   "--members 21: must be between 1 and 20",
		"--members many":                 "invalid argument",
		"--topics orders":                "is not TOPIC=PARTITIONS",
		"--topics orders=1001":           "the maximum for the demo is 1000",
		"--pace 1ms":                     "the minimum is 100ms",
		"--duration 0s":                  "must be positive",
		"--duration -1s":                 "must be positive",
		"--strategy nosuch":              "nosuch",
		"--strategy sticky,sticky":       "listed twice",
		"--strategy a,b,c,d,e,f,g,h,i,j": "the maximum is 9",
		"--html -":                       "needs a file name",
		"--html=":                        "--html is empty",
		"--seed -1":                      "invalid argument",
		"-o yaml":                        "must be one of table, json",
		"more":                           "unknown command",
	} {
		streams, _, _ := iostreams.Test("")
		cmd := NewCommand(streams, func(context.Context, *options) error { t.Errorf("%s runs", line); return nil })
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs(strings.Fields(line))
		if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// An unwritable --html path fails before the demo starts.
func TestPageCannotBeWritten(t *testing.T) {
	streams, _, _ := iostreams.Test("")
	for _, path := range []string{t.TempDir(), filepath.Join(t.TempDir(), "no", "page.html")} {
		err := perform(t.Context(), command(t, streams, "--html", path), nil)
		if err == nil || !strings.HasPrefix(err.Error(), "--html: ") || !strings.Contains(err.Error(), path) {
			t.Errorf("%v", err)
		}
	}
}

func TestDuration(t *testing.T) {
	streams, _, _ := iostreams.Test("")
	if o := command(t, streams); o.duration != defaultDuration {
		t.Errorf("off a terminal it runs for %v", o.duration)
	}
	streams.Size = size
	if o := command(t, streams); o.duration != 0 {
		t.Errorf("on a terminal it runs for %v", o.duration)
	}
	if o := command(t, streams, "-o", string(output.JSON)); o.duration != defaultDuration {
		t.Errorf("with JSON it runs for %v", o.duration)
	}
	var usage *cmdutil.UsageError
	if err := (&options{io: streams, members: 0}).check(false); !errors.As(err, &usage) {
		t.Errorf("%v is no usage error", err)
	}
}
