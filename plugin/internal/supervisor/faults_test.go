//go:build unix

package supervisor

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/process"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A fault is a test case: a plugin, an optional injected failure and the
// expected result.
type fault struct {
	plugin string
	// between injects a failure after a first, successful call. If the field is
	// nil, the test makes no such first call.
	between func(t *testing.T, a *Assignor)

	// A timeout expires once the plugin hangs, not after some real time.
	// TestTimeouts checks the durations.
	expires timeoutKind
	hung    string // the output that shows that the plugin hangs
	memory  int64

	answers bool   // the plugin's assignment is used, possibly after a retry
	want    error  // the error that the failure must wrap; nil for the assignor's own errors
	cause   string // text that the log line must contain
	tail    string // plugin output that the log line must contain; defaults to "the cause"
	quiet   bool   // nothing is logged
}

type timeoutKind int

const (
	callTimeout timeoutKind = iota + 1
	startTimeout
)

var faultTable = map[string]fault{
	"crash at start": {
		plugin: "exits", want: pluginerr.ErrStart, cause: "it exited: exit status 3 before it was ready",
	},
	"panic at start": {plugin: "panics", want: pluginerr.ErrStart, cause: "it exited: exit status 2",
		tail: "panic: the cause"},
	"long stack at start": {plugin: "stack", want: pluginerr.ErrStart, cause: "it exited: exit status 2",
		tail: "panic: the cause"},
	"garbage instead of a handshake": {plugin: "garbage", want: pluginerr.ErrStart, cause: "it exited with status 0 " +
		"before it was ready", tail: "the cause"},
	"standard output closed": {plugin: "mute", want: pluginerr.ErrStart, cause: "closed its standard output"},
	"another version": {plugin: "version", want: pluginerr.ErrStart,
		cause: "it uses plugin protocol version 2, but this application uses version 1"},
	"another protocol": {
		plugin: "netrpc", want: pluginerr.ErrStart, cause: "unsupported plugin protocol", tail: "netrpc",
	},
	"listens elsewhere": {plugin: "elsewhere", want: pluginerr.ErrStart,
		cause: "it listens on unix /tmp/elsewhere, but must use"},
	"listens at TCP": {plugin: "tcp", want: pluginerr.ErrStart,
		cause: "it listens on tcp 127.0.0.1:1, but must use"},
	"listens nowhere": {plugin: "nothing", want: pluginerr.ErrStart, cause: "no such file"},
	"no certificate":  {plugin: "badcert", want: pluginerr.ErrStart, cause: "error parsing server cert"},
	"garbage on the socket": {
		plugin: "rawsocket", want: pluginerr.ErrStart, cause: "does not look like a TLS handshake",
	},
	"garbage instead of HTTP/2": {plugin: "rawtls", want: pluginerr.ErrStart, cause: "describe: "},
	"closed connections":        {plugin: "rawcloses", want: pluginerr.ErrStart, cause: "describe: "},
	"panic in Name": {plugin: "namepanics", want: pluginerr.ErrStart, cause: "describe: panic: the cause",
		tail: "the assignor panicked"},
	"other name": {plugin: "renamed", want: pluginerr.ErrChanged, cause: "the plugin reports",
		tail: "another"},
	"children that live on at start": {
		plugin: "forkearly", want: pluginerr.ErrStart, cause: "it exited: exit status 6",
	},
	"crash in a call": {
		plugin: "callexits", want: pluginerr.ErrCrashed, cause: "it exited: exit status 4",
	},
	"panic on another goroutine": {plugin: "callpanics", want: pluginerr.ErrCrashed, cause: "it exited: exit status 2",
		tail: "panic: the cause"},
	"long stack in a call": {plugin: "callstack", want: pluginerr.ErrCrashed, cause: "it exited: exit status 2",
		tail: "panic: the cause"},
	"panic in a call": {plugin: "recovered", cause: "panic: the cause", tail: "panic"},
	"stopped in a call": {plugin: "callstops", expires: callTimeout, hung: "the cause", want: pluginerr.ErrUnresponsive,
		cause: "did not respond in time"},
	"endless loop": {plugin: "loops", expires: callTimeout, hung: "the cause", want: pluginerr.ErrUnresponsive,
		cause: "did not respond in time"},
	"heeds its context": {plugin: "listens", expires: callTimeout, hung: "the cause", want: pluginerr.ErrUnresponsive,
		cause: "did not respond in time", tail: "assign"},
	"children that live on": {
		plugin: "forks", want: pluginerr.ErrCrashed, cause: "it exited: exit status 5",
	},
	"children in a session of their own": {
		plugin: "forkssid", want: pluginerr.ErrCrashed, cause: "it exited: exit status 5",
	},
	"garbage as an answer": {
		plugin: "rawgarbage", want: pluginerr.ErrAnswer, cause: "failed to unmarshal",
	},
	"truncated answer": {
		plugin: "rawtruncated", want: pluginerr.ErrAnswer, cause: "failed to unmarshal",
	},
	"empty answer": {plugin: "rawempty", want: pluginerr.ErrAnswer,
		cause: "the owner list has 0 partitions, but the group has 4"},
	"no answer":              {plugin: "rawnone", want: pluginerr.ErrAnswer, cause: "received no response message"},
	"answer that is cut off": {plugin: "rawhalf", want: pluginerr.ErrAnswer, cause: "unexpected EOF"},
	// 67108864 is wire.MaxMessage, 64 MiB.
	"1 GiB declared": {plugin: "rawdeclared", want: pluginerr.ErrTooLarge, cause: "1073741824 vs. 67108864"},
	"1 GiB streamed": {plugin: "rawstreamed", want: pluginerr.ErrTooLarge, cause: "1073741824 vs. 67108864"},
	"gzip bomb":      {plugin: "rawbomb", want: pluginerr.ErrTooLarge, cause: "larger than max"},
	"answer that does not end": {plugin: "rawslow", expires: callTimeout, hung: "responding",
		want:  pluginerr.ErrUnresponsive,
		cause: "did not respond in time"},
	"long error": {plugin: "rawstatus", cause: "(512000 bytes)", tail: "xxxx"},
	"killed between calls": {plugin: "sticky", between: killBetweenCalls, answers: true,
		cause: "it exited: signal: killed", tail: "plugin=sticky"},
	"crash between calls": {plugin: "between", between: letExit, answers: true,
		cause: "it exited: exit status 7"},
	"stopped before a call": {plugin: "sticky", between: suspend, expires: callTimeout,
		want: pluginerr.ErrUnresponsive, cause: "did not respond in time", tail: "sticky"},
	"prints before the handshake":      {plugin: "prints", answers: true, quiet: true},
	"prints much before the handshake": {plugin: "printslong", answers: true, quiet: true},
	"floods its output": {plugin: "floods", answers: true, cause: "plugin output exceeds the rate " +
		"limit; dropped lines", tail: "lines="},
	"no bound on memory": {plugin: "allocates", memory: 512 << 20, want: pluginerr.ErrCrashed,
		cause: "it exited: exit status 2; the application limits the plugin's memory to 512 MiB (plugin.Config.Memory)",
		tail:  "supervisor.allocate("},
	"stopped before the handshake": {
		plugin: "stops", expires: callTimeout, hung: "the cause", want: pluginerr.ErrUnresponsive,
		cause: "it was not ready yet",
	},
	"start too slow": {
		plugin: "sleeps", expires: startTimeout, hung: "the cause", want: pluginerr.ErrStart,
		cause: "it was not ready within 30s",
	},
	"silence on the socket": {
		plugin: "rawsilent", expires: startTimeout, hung: "accepted", want: pluginerr.ErrStart,
		cause: "it was not ready within 30s",
	},
}

func killBetweenCalls(t *testing.T, a *Assignor) {
	before := a.Stats()
	_ = syscall.Kill(pid(t, a), syscall.SIGKILL)
	awaitFailure(t, a, before)
}

func suspend(t *testing.T, a *Assignor) {
	_ = syscall.Kill(pid(t, a), syscall.SIGSTOP)
	waitStopped(t, strconv.Itoa(pid(t, a)))
}

// letExit lets the plugin exit, and waits until the host has detected the exit.
func letExit(t *testing.T, a *Assignor) {
	openGate(t, a)
	awaitFailure(t, a, Stats{})
}

func awaitFailure(t *testing.T, a *Assignor, before Stats) {
	plugintest.AwaitNone(t, "plugins without a new failure", func() []string {
		if a.Stats().Failures == before.Failures {
			return []string{"running"}
		}
		return nil
	})
}

func TestFaults(t *testing.T) {
	tune.Slow(t)
	plugintest.LinuxOnly(t)
	t.Parallel()

	for name, f := range faultTable {
		t.Run(name, func(t *testing.T) {
			if f.memory != 0 {
				tune.NoRace(t, "the detector maps more than any limit")
			}
			if plugintest.RanInSubprocess(t) {
				return
			}

			if strings.HasPrefix(f.cause, "it exited") {
				process.ExitTime = plugintest.Patience // a busy machine reports the exit status late
			}
			checkFault(t, f)
		})
	}
}

// checkFault calls a plugin that has a fallback, and checks the result and
// cleanup.
func checkFault(t *testing.T, f fault) {
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{
		StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience, Memory: f.memory,
	}, f.plugin)
	var failures []strategy.Failure
	chain := &strategy.FallbackAssignor{
		First: assignor, Then: []strategy.Assignor{plugintest.AllToFirst{}}, Timeout: plugintest.Patience,
		Logger:    assignor.Supervisor.log,
		OnFailure: func(x strategy.Failure) { failures = append(failures, x) },
	}

	g := plugintest.SmallGroup()
	if f.expires == callTimeout && f.plugin != "stops" {
		startPlugin(t, assignor)
	}
	if f.between != nil {
		if _, err := chain.Assign(context.Background(), g); err != nil || len(failures) > 0 {
			t.Fatalf("first Assign = %v with the failures %v, want nil and none", err, failures)
		}
		f.between(t, assignor)
	}

	deadline := newManualDeadline()
	switch f.expires {
	case callTimeout:
		chain.First = withContext{assignor, deadline}
	case startTimeout:
		assignor.Supervisor.StartProcess = func(_ context.Context, l *process.Launch) (*process.Process, error) {
			return process.Start(deadline, l)
		}
	}

	var got strategy.Assignment
	var err error
	var calling sync.WaitGroup
	calling.Go(func() { got, err = chain.Assign(context.Background(), g) })
	if f.expires != 0 {
		plugintest.Until(t, "the plugin hangs", func() bool {
			return inFlight(assignor, 1) && strings.Contains(lastOutput(assignor), f.hung)
		})
		deadline.expire()
	}
	calling.Wait()
	if err != nil {
		t.Fatalf("Assign with a fallback = %v, want nil", err)
	}

	by := strategy.Assignor(plugintest.AllToFirst{})
	if f.answers {
		by = sticky.Assignor{}
	}
	if want, _ := by.Assign(context.Background(), g); !reflect.DeepEqual(got, want) {
		t.Errorf("Assign = %v, want %v, as from %T", got, want, by)
	}
	if f.want != nil && (len(failures) != 1 || !errors.Is(failures[0].Err, f.want)) {
		t.Errorf("failures = %v, want one that is %v", failures, f.want)
	}

	if err := assignor.Close(); err != nil {
		t.Errorf("Close = %v, want nil", err)
	}
	fixture.CheckNoLeaks(t)
	checkWarnings(t, f, fixture.Log)
}

// startPlugin starts a plugin, so that its startup does not count toward a
// call.
func startPlugin(t *testing.T, a *Assignor) {
	p, err := a.Supervisor.acquire(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	a.Supervisor.release(p)
}

// checkWarnings expects one log line with the cause and the plugin's last
// output.
func checkWarnings(t *testing.T, f fault, log *plugintest.Log) {
	t.Helper()
	f.tail = cmp.Or(f.tail, "the cause")
	warnings := log.Warnings()
	if f.expires == callTimeout { // a call cannot end ahead of a manual deadline
		warnings = slices.DeleteFunc(warnings, func(l string) bool {
			return strings.Contains(l, "the caller's deadline")
		})
	}
	if f.plugin == "floods" && len(warnings) > 1 {
		warnings = warnings[:1] // the warning repeats if the output lasts more than a second
	}

	want := 1
	if f.quiet {
		want = 0
	}
	if len(warnings) != want {
		t.Errorf("%d lines of level Warn and above, want %d:\n%s", len(warnings), want, strings.Join(warnings, "\n"))
		return
	}

	for _, l := range warnings {
		if !strings.Contains(l, f.cause) || !strings.Contains(l, f.tail) {
			t.Errorf("the log says %s\nwant %q and %q in it", l, f.cause, f.tail)
		}
		if len(l) > 4<<10 {
			t.Errorf("a log line has %d bytes, want at most 4 KiB", len(l))
		}
	}
}
