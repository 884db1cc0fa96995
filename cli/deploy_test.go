package cli

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// awaitOutput repeats a command until it succeeds with output that matches all
// patterns. It ignores line breaks and alignment.
func awaitOutput(t *testing.T, command string, patterns ...string) (text string) {
	t.Helper()
	defer func() { t.Logf("%s: %s", command, text) }()
	embeddedtest.Eventually(t, command, func() bool {
		var out printed
		code := Main(t.Context(), strings.Fields(command), Streams{In: strings.NewReader(""), Out: &out, Err: &out})
		text = strings.Join(strings.Fields(out.String()), " ")
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(text) {
				return false
			}
		}
		return code == exitOK
	})
	return text
}

func TestToolsDuringADeploy(t *testing.T) {
	tune.Slow(t)
	t.Setenv("ASSIGNKIT_REVISION", "v1")
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
	live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
	trace := filepath.Join(t.TempDir(), "trace.jsonl")
	old, stopOld := member(t, cluster, "--explain orders:0 --trace "+trace)
	awaitOutput(t, "group describe"+live, "REVISION", " v1 ", "orders:0-3")
	_, stopFirst := member(t, cluster, "--revision v2 --close-timeout 6s")
	awaitOutput(t, "group describe"+live, " v2 ", "orders:0,1 .*orders:2,3|orders:2,3 .*orders:0,1")
	member(t, cluster, "--revision v2 --close-timeout 5m")

	const waits = "waits for a member of another revision to stop"
	described := awaitOutput(t, "group describe"+live, " v2 ", waits, ", balanced")
	past := awaitOutput(t, "history --group g --trace "+trace, "[3-9] generations")
	if strings.Contains(described+past, "idle") {
		t.Error("a member that waits is called idle")
	}
	awaitOutput(t, "group describe -o json"+live, `"revision":"v2","deploy":{"role":"awaits_predecessor"}`)
	awaitOutput(t, "group check"+live, "a deploy is under way", waits)
	awaitOutput(t, "simulate"+live, "a deploy is under way")
	for _, from := range []string{live, " --trace " + trace, " --import " + trace} {
		awaitOutput(t, "explain --topic orders:0"+from, "keeps orders-0", "no: waiting", waits)
	}

	stopOld()
	if !strings.Contains(old.String(), "to its successor") {
		t.Errorf("the leader explains:\n%s", old)
	}
	awaitOutput(t, "explain --topic orders:0 --trace "+trace, "to its successor", "decided by: deploy", "hands over to")
	stopFirst() // beside another member, the last one would wait minutes for a successor
}

func TestConsumeSaysWhatItsRevisionDoes(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
	live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
	member(t, cluster, "--revision v1")
	awaitOutput(t, "group describe"+live, "orders:0-3")
	member(t, cluster, "--revision v2")
	awaitOutput(t, "group describe"+live, "orders:2,3")
	for _, c := range []struct{ flags, want string }{
		{"--close-timeout 5m", "this member waits for a member of another revision"},
		{"--group other --strategy sticky", "the revision has no effect"},
	} {
		var out printed
		ctx, interrupt := context.WithCancel(t.Context())
		args := strings.Fields("consume --topics orders --revision v2" + live + " " + c.flags)
		ended := make(chan int, 1)
		go func() { ended <- Main(ctx, args, Streams{In: strings.NewReader(""), Out: &out, Err: &out}) }()
		embeddedtest.Eventually(t, c.want, func() bool { return strings.Contains(out.String(), c.want) })
		interrupt()
		<-ended
	}
}
