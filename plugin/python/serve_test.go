//go:build python

package python_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/pythontest"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// Output printed before serving must not corrupt the handshake.
func TestEarlyOutputKeepsHandshakeIntact(t *testing.T) {
	a, log := open(t, plugin.Config{}, toFirst)

	if a.Name() != "first" || a.Protocol() != strategy.ProtocolEager || a.Stats().Version != "1.2.3" {
		t.Errorf("Name, Version, Protocol = %s, %s, %v, want first, 1.2.3, eager",
			a.Name(), a.Stats().Version, a.Protocol())
	}
	for _, text := range []string{"printed before", "printed in between", "written past Python"} {
		eventually(t, text, func() bool { return strings.Contains(log.String(), text) })
	}
}

// TestContract checks the assignor contract on a small Python plugin.
func TestContract(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, `
from assignkit_plugin import serve

class RoundRobin:
    name = "python-roundrobin"

    def assign(self, group):
        plan = {m.id: {} for m in group.members}
        turn = 0
        for topic, readers in group.subscribers().items():
            for p in range(next(t.partitions for t in group.topics if t.name == topic) if readers else 0):
                plan[readers[turn % len(readers)].id].setdefault(topic, []).append(p)
                turn += 1
        return plan

serve(RoundRobin)
`)
	strategytest.Options{Patience: time.Minute}.Run(t,
		func() strategy.Assignor { return pythontest.Shared{Assignor: assignor} })
}

// A plugin's log records reach the host with their levels.
func TestLogRecordsKeepTheirLevels(t *testing.T) {
	assignor, log := open(t, plugin.Config{}, toFirst)

	say := `logging.debug("one"); logging.info("two", extra={"tenants": 3}); logging.warning("three\nlines"); ` +
		`logging.critical("four"); print("five")`
	if _, err := assignor.Assign(t.Context(), doing(say)); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		`level=DEBUG msg=one plugin=test`,
		`level=INFO msg=two plugin=test tenants=3`,
		`level=WARN msg="three\nlines" plugin=test`,
		`level=ERROR msg=four plugin=test`,
		`level=INFO msg=five plugin=test`,
	} {
		eventually(t, line+" in "+log.String(), func() bool { return strings.Contains(log.String(), line) })
	}

	long := `logging.error("x" * 100000 + "\u20ac", extra={"y": "\u20ac" * 100000}); logging.error("after")`
	if _, err := assignor.Assign(t.Context(), doing(long)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "what comes after a long line", func() bool { return strings.Contains(log.String(), "msg=after") })
	if !strings.Contains(log.String(), "level=ERROR msg=xxxx") {
		t.Error("the log has no \"level=ERROR msg=xxxx\", want the long line with its level")
	}
}

// An exception fails the call, but the process keeps running.
func TestExceptionFailsOnlyTheCall(t *testing.T) {
	assignor, log := open(t, plugin.Config{}, toFirst)

	tests := []struct{ todo, want string }{
		{todo: `raise ValueError("no such tenant: \u20ac")`, want: "ValueError: no such tenant: \u20ac"},
		{todo: `raise RuntimeError("long" * 10000)`, want: "RuntimeError: longlong"},
		{todo: `sys.exit("enough")`, want: "SystemExit: enough"},
		{todo: `raise KeyboardInterrupt()`, want: "KeyboardInterrupt: "},
		{todo: `(lambda f: f(f))(lambda f: f(f))`, want: "RecursionError: "},
	}

	for _, c := range tests {
		_, err := assignor.Assign(t.Context(), doing(c.todo))

		if err == nil || !strings.Contains(err.Error(), "plugin test: assign: "+c.want) {
			t.Errorf("Assign that runs %s = %v, want %q", c.todo, err, c.want)
		}
		if errors.Is(err, plugin.ErrCrashed) {
			t.Errorf("Assign that runs %s = %v, want no ErrCrashed", c.todo, err)
		}
	}

	if n := assignor.Stats().Starts; n != 1 {
		t.Errorf("Starts = %d, want 1", n)
	}
	eventually(t, "the traceback", func() bool {
		return strings.Contains(log.String(), "Traceback (most recent call last)") &&
			strings.Contains(log.String(), `level=ERROR msg="the assignor failed"`)
	})
}

// Assignments that cannot be encoded are rejected with a reason.
func TestAssignmentsAreCheckedAndEncoded(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, `
from assignkit_plugin import serve, Answer
serve(lambda group: eval(group.name), name="evaluates")
`)

	tests := []struct{ answer, want string }{
		{answer: `{"m000": {"tenant000.topic": [0, 1, 2]}}`},
		{answer: `{"m009": {}}`, want: "invalid: member: it contains unknown member 'm009'"},
		{answer: `{"m000": {"nope": [0]}}`, want: "invalid: topic: it contains unknown topic 'nope'"},
		{
			answer: `{"m000": {"tenant000.topic": [3]}}`,
			want:   "invalid: partition: it contains partition 3 of topic 'tenant000.topic', which has 3 partitions",
		},
		{
			answer: `{"m000": {"tenant000.topic": [-1]}}`,
			want:   "invalid: partition: it contains partition -1 of topic 'tenant000.topic', which has 3 partitions",
		},
		{
			answer: `{"m000": {"tenant000.topic": [1]}, "m001": {"tenant000.topic": [1]}}`,
			want:   "the assignment is invalid: once: partition 1 of topic 'tenant000.topic' is assigned twice",
		},
		{
			answer: `Answer({}, unassigned={"tenant000.topic": {0: "whim"}})`,
			want:   "unknown reason 'whim'; valid reasons are ('withheld'",
		},
		{
			answer: `Answer({}, unassigned={"tenant000.topic": {7: "limit"}})`,
			want:   "invalid: partition: it contains partition 7",
		},
		{answer: `Answer({}, user_data={"m009": b""})`, want: "invalid: member: it contains unknown member 'm009'"},
		{answer: `None`, want: "'NoneType'"},
		{answer: `{"m000": {"tenant000.topic": ["0"]}}`, want: "TypeError"},
	}

	for _, c := range tests {
		g := groupOf(2, 1, 3)
		g.Name = c.answer
		_, err := assignor.Assign(t.Context(), g)

		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("Assign that returns %s = %v, want %q", c.answer, err, c.want)
		}
	}

	g := groupOf(2, 1, 3)
	g.Name = `Answer({"m001": {"tenant000.topic": [2]}}, {"tenant000.topic": {1: "ineligible", 0: "limit"}}, ` +
		`{"m001": b"\x00data"}, "budget")`
	got, err := assignor.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}

	want := []strategy.Unassigned{
		{Topic: "tenant000.topic", Partition: 0, Reason: strategy.ReasonLimit},
		{Topic: "tenant000.topic", Partition: 1, Reason: strategy.ReasonIneligible},
	}
	if !slices.Equal(got.Unassigned, want) {
		t.Errorf("Unassigned = %v, want %v", got.Unassigned, want)
	}
	if got.Stopped != "budget" {
		t.Errorf("Stopped = %q, want budget", got.Stopped)
	}
	if data := string(got.UserData["m001"]); data != "\x00data" {
		t.Errorf("UserData of m001 = %q, want %q", data, "\x00data")
	}
}

// The optional methods are called, and user data is delivered.
func TestOptionalMethodsAreCalled(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, `
from assignkit_plugin import Answer, serve

class Remembers:
    name = "remembers"
    cooperative = True
    given = None

    def assign(self, group):
        return Answer({m.id: m.owned for m in group.members}, user_data={m.id: m.user_data for m in group.members})

    def signals(self):
        return ["uptime", "lag", "lag"]

    def user_data(self, topics):
        return f"{topics} {self.given}".encode()

    def on_assignment(self, given):
        self.given = given

serve(Remembers())
`)

	if assignor.Protocol() != strategy.ProtocolCooperative {
		t.Errorf("Protocol = %v, want cooperative", assignor.Protocol())
	}
	names := strategy.SignalsOf(assignor)
	if !slices.Equal(names, []string{strategy.SignalLag, strategy.SignalUptime}) {
		t.Errorf("SignalsOf = %q, want lag and uptime", names)
	}

	data, err := assignor.UserData([]string{"a", "b"})
	if err != nil || string(data) != "['a', 'b'] None" {
		t.Errorf("UserData = %q, %v, want \"['a', 'b'] None\"", data, err)
	}

	assignor.OnAssignment(strategy.Received{
		Group:      "g",
		Generation: 7,
		Member:     "m",
		Partitions: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{1, 2}}},
		UserData:   []byte("x"),
	})
	data, err = assignor.UserData(nil)
	want := "[] Assignment(group='g', generation=7, member='m', partitions={'t': [1, 2]}, user_data=b'x')"
	if err != nil || string(data) != want {
		t.Errorf("UserData after OnAssignment = %q, %v, want %q", data, err, want)
	}

	large := bytes.Repeat([]byte("0123456789abcdef"), 5<<16) // 5 MiB, so the request and response are compressed
	g := groupOf(1, 1, 1)
	g.Members[0].Owned = []strategy.TopicPartitions{{Topic: "tenant000.topic", Partitions: []int32{0}}}
	g.Members[0].Generation = 1
	g.Members[0].UserData = large
	answer, err := assignor.Assign(context.Background(), g)
	if err != nil || !bytes.Equal(answer.UserData["m000"], large) {
		t.Errorf("Assign returned %d bytes of user data, %v, want the %d sent",
			len(answer.UserData["m000"]), err, len(large))
	}
}

func TestTooLargeResponseIsRefused(t *testing.T) {
	a, _ := open(t, plugin.Config{}, `
from assignkit_plugin import Answer, serve
serve(lambda group: Answer({}, user_data={"m000": bytes(64 << 20)}), name="large")
`)

	if _, err := a.Assign(t.Context(), groupOf(1, 1, 1)); !errors.Is(err, plugin.ErrTooLarge) ||
		!strings.Contains(err.Error(), "the limit is 67108864") {
		t.Errorf("Assign = %v, want ErrTooLarge with the limit", err)
	}
}
