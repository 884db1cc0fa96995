package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// byData gives partitions only to members whose user data is "gold". Its name is
// its specification's, and its argument stands for a fact about the machine.
type byData struct{ name, tier string }

func (a *byData) Name() string                 { return a.name }
func (*byData) OnAssignment(strategy.Received) {}

func (a *byData) UserData([]string) ([]byte, error) {
	if a.tier == "none" {
		return nil, nil
	}
	return []byte(a.tier), nil
}

func (*byData) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	gold := func(t *strategy.Table) strategy.Constraints {
		eligible := func(m, _ int) bool { return string(t.Group.Members[m].UserData) == "gold" }
		return strategy.Constraints{Eligible: eligible}
	}
	return sticky.Assignor{Within: strategy.ConstraintsFunc(gold)}.Assign(ctx, g)
}

var registerByData = sync.OnceFunc(func() {
	for _, name := range []string{"by-data", "other-data"} {
		create := func(s strategy.Spec) (strategy.Assignor, error) { return &byData{name, s.Argument}, nil }
		strategy.Register(name, strategy.Definition{Argument: "TIER", New: create})
	}
})

// checkPreview runs a command once, and wants it to succeed and to print a text.
func checkPreview(t *testing.T, command, want string) {
	t.Helper()
	var out printed
	code := Main(t.Context(), strings.Fields(command), Streams{In: strings.NewReader(""), Out: &out, Err: &out})
	if code != exitOK || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("%s: want success and %q, got exit code %d and:\n%s", command, want, code, &out)
	}
}

func TestLivePreviewHasUserData(t *testing.T) {
	registerByData()
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
	live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
	for _, tier := range []string{"gold", "silver", "none"} {
		member(t, cluster, "--strategy by-data:"+tier)
	}
	awaitOutput(t, "group describe -o json"+live, `"Stable"`, `("client_id".*){3}`, `"partitions":4`)

	const still = " --assert moved.total+placed+unassigned==0"
	checkPreview(t, "simulate -s by-data:gold"+live+still, "")
	checkPreview(t, "simulate -s by-data:silver --join 1"+live+still, "New members get their user data from this")
	checkPreview(t, "simulate -s by-data:gold --what-if members=3..3 -o json"+live, `"idle":2`)
	checkPreview(t, "simulate -s other-data:gold"+live, "has no user data of the members")
}

func TestPreviewsHaveUptime(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
	live := " --group g --brokers " + strings.Join(cluster.Addrs(), ",")
	write := func(name, text string) string {
		file := filepath.Join(t.TempDir(), name)
		err := os.WriteFile(file, []byte(text), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	rules := " --strategy rules:" + write("oldest.yaml", "name: oldest\neligible: member.uptime == group.uptime\n")
	member(t, cluster, rules)
	awaitOutput(t, "group describe"+live, "orders:0-3")
	member(t, cluster, rules)
	described := awaitOutput(t, "group describe -o json"+live, `"Stable"`, `("client_id".*){2}`, `"partitions":4`)

	const still = " --assert moved.total+placed+unassigned==0"
	checkPreview(t, "simulate"+live+rules+still, "")
	checkPreview(t, "simulate --import "+write("g.json", described)+rules+still, "")
}
